/** What `npm run check:breaking` asks of the public API: that changes which break a built client are found, by `buf.yaml`. */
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

async function breaks(before: string, after: string): Promise<boolean> {
  expect(text.split(before)).toHaveLength(2);
  await writeFile(file(), text.replace(before, after));
  return (await buf('breaking', home, '--against', 'proto/baseline/proto-v1.binpb')).code !== 0;
}

describe('a client that was built from proto-v1', () => {
  it.each([
    ['a field has another number', 'uint32 wait_ms = 5;', 'uint32 wait_ms = 15;'],
    ['a field has another name in JSON', 'uint32 wait_ms = 5;', 'uint32 waiting_ms = 5;'],
    ['an enum value has another name', 'NOT_GRANTED_REASON_HELD = 1;', 'NOT_GRANTED_REASON_TAKEN = 1;'],
    ['a method is gone', 'rpc Verify(', 'rpc Check('],
    ['a service is gone', 'service LeaseService {', 'service LeasesService {'],
  ])('breaks when %s', async (_what, before, after) => {
    expect(await breaks(before, after)).toBe(true);
  });

  it('does not when a field is added', async () => {
    expect(await breaks('uint32 wait_ms = 5;', 'uint32 wait_ms = 5; uint32 more = 15;')).toBe(false);
  });
});
