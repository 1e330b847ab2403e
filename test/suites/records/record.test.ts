/** `npm run fix` records every change but the loss of a released part. `npm run check` fails on each, and writes nothing. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { temporaryFolder } from '../../support/cleanup.js';
import { draftPage } from '../../support/generated-docs.js';
import { draftFacts } from '../compat/api/facts.js';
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

describe("a client's declarations", () => {
  const declaring = (current: string[]) => (file: string) =>
    draftFacts(file, { released: ['old'], recorded: ['merged'], current });

  it.each([
    ['check passes without a change', false, ['old', 'merged'], true, 'merged\n', /^$/],
    ['check finds an addition', false, ['old', 'merged', 'new'], false, 'merged\n', /npm run fix.*added: new/s],
    ['fix records an addition', true, ['old', 'merged', 'new'], true, 'merged\nnew\n', /wrote/],
    ['check finds an addition that is taken back', false, ['old'], false, 'merged\n', /taken back: merged/],
    ['fix takes back an unreleased one', true, ['old', 'new'], true, 'new\n', /wrote/],
    [
      'fix refuses the removal of a released one',
      true,
      ['merged', 'new'],
      false,
      'merged\n',
      /removed or changed: old/,
    ],
  ])('%s', async (_, write, current, passed, text, said) => {
    const outcome = await outcomeOf('merged\n', write, declaring(current));
    expect(outcome).toMatchObject({ passed, text });
    expect(outcome.said).toMatch(said);
  });
});

describe('a reference', () => {
  const pageOf = (part: string): string => `Prose.\n\n<!-- flags: generated -->\n\n${part}\n<!-- /flags -->\n`;
  const section = (command: string, flag: string, meaning: string): string =>
    `### ${command}\n\n| Flag  | Use  |\n| ----- | ---- |\n| \`${flag}\` | ${meaning} |\n`;
  const [get, list] = [section('get', '--a', 'Old.'), section('list', '--a', 'Old.')];
  const released = `${get}\n${list}`;
  const recorded = `${released}\n${section('merged', '--a', 'New.')}`;

  it.each([
    ['new wording', `${section('get', '--a', 'New.')}\n${list}`, true],
    ['a new command', `${recorded}\n${section('put', '--b', 'New.')}`, true],
    ['an unreleased command that is taken back', released, true],
    ['a removed command', get, false],
    ['a flag that only another command keeps', `${section('get', '--b', 'Old.')}\n${list}`, false],
  ])('fix judges %s', async (_, flags, passed) => {
    const outcome = await outcomeOf(pageOf(recorded), true, (file) =>
      draftPage(file, { flags }, () => Promise.resolve(pageOf(released))),
    );
    expect(outcome).toMatchObject({ passed, text: pageOf(passed ? flags : recorded) });
  });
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
