/** The rules in `buf.yaml`, which `npm run check -- breaking` applies, detect the changes that break a client. */
import { cp, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { buf, ROOT } from './stock-client.js';

let home = '';
let text = '';
beforeAll(async () => {
  home = await mkdtemp(join(tmpdir(), 'fencepost-breaking-'));
  for (const name of ['buf.yaml', 'proto']) await cp(join(ROOT, name), join(home, name), { recursive: true });
  text = await readFile(file(), 'utf8');
});
afterAll(() => rm(home, { recursive: true, force: true }));

const file = (): string => join(home, 'proto/fencepost/v1/lease.proto');

/** The exit code of `buf` for a broken rule or a file that does not compile. */
const FINDINGS = 100;

async function breaks(before: string, after: string): Promise<boolean> {
  expect(text.split(before)).toHaveLength(2);
  await writeFile(file(), text.replace(before, after));
  const against = ['--against', 'proto/baseline/last-release.binpb', '--error-format', 'json'];
  const { code, stdout, stderr } = await buf('breaking', home, ...against);
  expect([0, FINDINGS], stderr).toContain(code);
  expect(stdout).not.toContain('"COMPILE"');
  return code === FINDINGS;
}

describe('a client that was built from the last release', () => {
  it.each([
    ['a field has another number', 'uint32 wait_ms = 5;', 'uint32 wait_ms = 1500;'],
    ['a field has another name in JSON', 'uint32 wait_ms = 5;', 'uint32 waiting_ms = 5;'],
    ['an enum value has another name', 'NOT_GRANTED_REASON_HELD = 1;', 'NOT_GRANTED_REASON_TAKEN = 1;'],
    ['a field has another type', 'uint32 wait_ms = 5;', 'uint64 wait_ms = 5;'],
    ['a field is deleted and reserved', 'uint32 wait_ms = 5;', 'reserved 5; reserved "wait_ms";'],
    [
      'an enum value is deleted and reserved',
      'NOT_GRANTED_REASON_HELD = 1;',
      'reserved 1; reserved "NOT_GRANTED_REASON_HELD";',
    ],
    ['a method is removed', 'rpc Verify(', 'rpc Check('],
    ['a service is removed', 'service LeaseService {', 'service LeasesService {'],
  ])('breaks when %s', async (_what, before, after) => {
    expect(await breaks(before, after)).toBe(true);
  });

  it('does not break when a field is added', async () => {
    expect(await breaks('uint32 wait_ms = 5;', 'uint32 wait_ms = 5; uint32 more = 1500;')).toBe(false);
  });
});
