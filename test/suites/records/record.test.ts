/** `npm run fix` rewrites an outdated record. `npm run check` fails on it, and writes nothing. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { temporaryFolder } from '../../support/cleanup.js';
import { draftPage } from '../../../scripts/docs/references/page.js';
import { newParts } from './formats.js';
import { type Draft, settle } from './record.js';

/** Settles the draft of a file that holds `recorded`. */
async function outcomeOf(recorded: string, write: boolean, draft: (file: string) => Draft | Promise<Draft>) {
  const file = join(temporaryFolder(), 'record');
  writeFileSync(file, recorded);
  const said: string[] = [];
  const passed = settle(await draft(file), { write, forbidSkips: false }, (line) => said.push(line));
  return { passed, text: readFileSync(file, 'utf8'), said: said.join('\n') };
}

describe('a reference', () => {
  const pageOf = (part: string): string => `Prose.\n\n<!-- flags: generated -->\n\n${part}\n\n<!-- /flags -->\n`;

  it.each([
    ['check passes without a change', false, 'Old.', true, 'Old.', /^$/],
    ['check finds a change', false, 'New.', false, 'Old.', /npm run fix.*and becomes: New/s],
    ['fix records a change', true, 'New.', true, 'New.', /wrote/],
  ])('%s', async (_, write, flags, passed, part, said) => {
    const outcome = await outcomeOf(pageOf('Old.'), write, (file) => draftPage(file, { flags }));
    expect(outcome).toMatchObject({ passed, text: pageOf(part) });
    expect(outcome.said).toMatch(said);
  });
});

it('fix writes nothing if the draft has an objection', async () => {
  const outcome = await outcomeOf('old', true, (file) => ({ file, text: 'new', objections: ['a trace has changed'] }));
  expect(outcome).toMatchObject({ passed: false, text: 'old' });
  expect(outcome.said).toContain('a trace has changed');
});

it.each([false, true])('a missing toolchain is reported, and fails if skips are forbidden: %s', (forbidSkips) => {
  const said: string[] = [];
  expect(settle({ missing: 'no Go' }, { write: false, forbidSkips }, (line) => said.push(line))).toBe(!forbidSkips);
  expect(said[0]).toBe('not checked: no Go');
});

describe('a new format', () => {
  const RECORDS = 'proto/fencepost/internal/v1/record.proto';
  const message = (name: string, field: string): string => `message ${name} {\n  ${field};\n}\n`;
  const recorded = message('A', 'optional uint32 rank = 1');

  it.each([
    ['a comment', `// About A.\n${recorded}`, []],
    ['a field', recorded + message('B', 'string note = 1'), ['string note = 1']],
    ['an equal field in another message', recorded + recorded.replace('A', 'B'), ['optional uint32 rank = 1']],
  ])('is judged for %s', (_, current, parts) => {
    expect(newParts(RECORDS, recorded, current)).toEqual(parts);
  });

  it('is not missed in silence after a file has been rewritten', () => {
    expect(() => newParts('src/base/cluster-version.ts', 'LATEST_CLUSTER_VERSION = 8', 'NEWEST = 9')).toThrow(
      'formats.ts',
    );
  });
});
