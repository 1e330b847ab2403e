import { cpSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, vi } from 'vitest';
import type { TenureView } from '../../../src/base/history.js';
import type { Block } from '../../../src/server/history/block.js';
import { HistoryStore } from '../../../src/server/history/store.js';
import { temporaryFolder } from '../../support/cleanup.js';

const SAME = { sharedToken: 0, holder: 'h', principal: 'p', reason: 'released', by: '', note: '' };

async function open(dataDir = temporaryFolder()) {
  writeFileSync(join(dataDir, 'IDENTITY'), '');
  const store = new HistoryStore(dataDir, 0, (_, error) => expect.unreachable(error));
  await store.load();
  return { store, dataDir, folder: join(dataDir, 'history') };
}

/** Appends a block with `count` tenures, whose end revisions continue those of the store. */
function append(store: HistoryStore, count: number): Promise<void> {
  const after = store.through;
  const tenures = Array.from({ length: count }, (_, at) => {
    const end = after + at + 1;
    return { ...SAME, domain: 'd', token: end - 1, endedRevision: end, grantedAtUnixMs: 1, endedAtUnixMs: 2 };
  }) as unknown as TenureView[];
  const times = { fromUnixMs: 1, toUnixMs: 2, firstGrantUnixMs: 1 };
  const block: Block = { span: { after, through: after + count, lowestToken: after, pruned: [], ...times }, tenures };
  return store.append(block);
}

async function revisionsIn(store: HistoryStore): Promise<number[]> {
  const revisions = [];
  for (const summary of store.blocks)
    revisions.push(...((await store.read(summary))?.tenures ?? []).map(({ endedRevision }) => endedRevision));
  return revisions;
}

const upTo = (last: number): number[] => Array.from({ length: last }, (_, at) => at + 1);

it('rewrites each tenure of a quiet cluster only a few times, and keeps few files', async () => {
  const { store, folder } = await open();
  const read = vi.spyOn(store, 'read');
  for (let second = 0; second < 100; second++) await append(store, 5);
  const rewritten = read.mock.calls.reduce((sum, [{ span }]) => sum + span.through - span.after, 0);
  expect(rewritten / 500).toBeLessThan(7);
  expect(readdirSync(folder).length).toBeLessThan(7);
  expect(await revisionsIn(store)).toEqual(upTo(500));
});

it('leaves no small files behind a burst', async () => {
  const { store, folder } = await open();
  for (const count of [100, 30, 10, 3]) await append(store, count);
  expect(readdirSync(folder)).toHaveLength(4);
  await append(store, 2_000);
  expect(readdirSync(folder)).toHaveLength(2);
  expect(await revisionsIn(store)).toEqual(upTo(2_143));
});

it('has each tenure once if a crash leaves the parts of a merge', async () => {
  const { store, dataDir, folder } = await open();
  for (const count of [30, 10, 3]) await append(store, count);
  const parts = temporaryFolder();
  cpSync(folder, parts, { recursive: true });
  await append(store, 20);
  expect(readdirSync(folder)).toHaveLength(1);
  cpSync(parts, folder, { recursive: true, force: false });
  expect(await revisionsIn((await open(dataDir)).store)).toEqual(upTo(63));
  expect(readdirSync(folder)).toHaveLength(1);
});
