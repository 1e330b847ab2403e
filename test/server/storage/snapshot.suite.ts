/** The contract tests for a store's snapshots: reading, staging and installing. */
import { expect, it } from 'vitest';
import type { Store } from '../../../src/core/replica/ports.js';
import type { SnapshotChunk } from '../../../src/core/replica/types.js';
import { decodeRecords } from '../../support/chunks.js';
import {
  B,
  snapshotAt,
  domainRecord,
  entries,
  hard,
  logWrite,
  meta,
  readChunks,
  type Reports,
  SUMMARY,
} from './fixtures.js';
import { type Directory, OpenStores } from './runs.js';

export function snapshotSuite(make: () => Promise<Directory>): void {
  const runs = new OpenStores();

  const fill = async (store: Store, reports: Reports, count: number) => {
    store.write(logWrite(1, 1, entries(1, count + 1, 1)));
    store.saveSnapshot(
      snapshotAt(count, 1, { put: Array.from({ length: count }, (_, i) => domainRecord(`d/${1000 + i}`, i + 1)) }),
    );
    await reports.until(`cut ${count}`);
  };

  it('reads a point-in-time snapshot in chunks of the requested size', async () => {
    const { store, reports } = await runs.start(await make());
    await fill(store, reports, 50);
    const before = store.loaded.records;
    const reader = store.openSnapshot();
    const unread = store.openSnapshot();
    const first = await reader.next(1_000);
    store.saveSnapshot(snapshotAt(51, 1, { put: [domainRecord('d/1049', 999), domainRecord('zz', 1000)] }));
    await reports.until('cut 51');
    const rest = await readChunks(reader, 1_000);
    const late = await readChunks(unread, 1_000);
    expect(late.flatMap((chunk) => chunk.records)).toHaveLength(50);
    expect(late.at(-1)?.meta.index).toBe(50);
    expect(before).toEqual([]);
    expect(first?.total).toBeUndefined();
    expect(rest.length).toBeGreaterThan(2);
    const parts = [decodeRecords(first?.records ?? []), ...rest.map((chunk) => chunk.records)];
    for (const records of parts) expect(JSON.stringify(records).length).toBeLessThan(8_000);
    expect(parts.flat()).toEqual(Array.from({ length: 50 }, (_, i) => domainRecord(`d/${1000 + i}`, i + 1)));
    expect(rest.map((chunk) => chunk.total?.count)).toEqual([...rest.slice(1).map(() => undefined), 50]);
    expect(rest.every((chunk) => chunk.meta.index === 50)).toBe(true);
  });

  it('reads an empty state table as one empty chunk', async () => {
    const { store } = await runs.start(await make());
    const chunks = await readChunks(store.openSnapshot(), 1_000);
    expect(chunks).toMatchObject([{ records: [], total: { count: 0, digest: '0000000000000000' } }]);
  });

  /** A follower with its own log and table, and the chunks of a snapshot that replaces them. */
  const follower = async () => {
    const source = await runs.start(await make());
    await fill(source.store, source.reports, 50);
    const chunks = await readChunks(source.store.openSnapshot(), 2_000);
    const directory = await make();
    const target = await runs.start(directory);
    target.store.write(logWrite(1, 1, entries(1, 5, 1)));
    target.store.saveSnapshot(snapshotAt(2, 1, { put: [domainRecord('old', 2)] }));
    await target.reports.until('cut 2');
    const stage = async (wanted: readonly SnapshotChunk[]) => {
      for (const chunk of wanted) target.store.stage(chunk);
      const last = wanted.at(-1);
      await target.reports.until(`staged ${last?.request ?? 0}/${last?.sequence ?? 0}`);
    };
    return { chunks, directory, stage, ...target };
  };
  const expected = Array.from({ length: 50 }, (_, i) => domainRecord(`d/${1000 + i}`, i + 1));

  it('stages chunks apart from the state table, and installs them in one write', async () => {
    const { chunks, directory, stage, store, reports } = await follower();
    await stage(chunks);
    store.write(logWrite(2, 6, entries(51, 52, 6), { install: meta(50, 1), hard: hard(6, B) }));
    await reports.until('written 2');
    const loaded = await runs.killed(directory, store);
    expect(loaded).toEqual({
      genesis: directory.genesis,
      hard: hard(6, B),
      compactionPoint: { index: 50, term: 1 },
      entries: entries(51, 52, 6),
      snapshot: meta(50, 1),
      summary: SUMMARY,
      records: expected,
    });
    const again = await runs.start(directory);
    again.store.saveSnapshot(snapshotAt(52, 6, { put: [domainRecord('d/1000', 52)] }));
    await again.reports.until('cut 52');
    expect((await runs.reopened(directory, again.store)).records).toEqual([
      domainRecord('d/1000', 52),
      ...expected.slice(1),
    ]);
  });

  it('keeps the old state if a staged snapshot is never installed', async () => {
    const { chunks, directory, stage, store } = await follower();
    await stage(chunks.slice(0, 2));
    const loaded = await runs.killed(directory, store);
    expect(loaded.records).toEqual([domainRecord('old', 2)]);
    expect(loaded.entries).toEqual(entries(1, 5, 1));
  });

  it('discards the staged chunks when a transfer restarts at chunk 0', async () => {
    const { chunks, directory, stage, store, reports } = await follower();
    await stage(
      chunks.slice(0, 2).map((chunk) => ({ ...chunk, records: [domainRecord('stray', 1), ...chunk.records] })),
    );
    await stage(chunks.map((chunk) => ({ ...chunk, request: 2 })));
    store.write(logWrite(2, 6, [], { install: meta(50, 1) }));
    await reports.until('written 2');
    expect((await runs.reopened(directory, store)).records).toEqual(expected);
  });

  it("fails an install if the records do not match the sender's digest", async () => {
    const { chunks, directory, stage, store, reports } = await follower();
    await stage(
      chunks.map((chunk, i) =>
        i === 1 ? { ...chunk, records: [domainRecord('d/1000', 77), ...chunk.records.slice(1)] } : chunk,
      ),
    );
    store.write(logWrite(2, 6, [], { install: meta(50, 1) }));
    await expect(reports.until('written 2')).rejects.toThrow(/sum/);
    expect((await runs.killed(directory, store)).records).toEqual([domainRecord('old', 2)]);
  });

  it('fails an install if a chunk is missing', async () => {
    const { chunks, stage, store, reports } = await follower();
    await stage(chunks.slice(0, -1));
    store.write(logWrite(2, 6, [], { install: meta(50, 1) }));
    await expect(reports.until('written 2')).rejects.toThrow(/snapshot at 50/);
  });

  it('fails on saving a snapshot that is older than the installed one', async () => {
    const { chunks, directory, stage, store, reports } = await follower();
    await stage(chunks);
    store.write(logWrite(2, 6, [], { install: meta(50, 1) }));
    store.saveSnapshot(snapshotAt(5, 1, { put: [domainRecord('old', 5)] }));
    await expect(reports.until('cut 5')).rejects.toThrow(/snapshot at 5 is older than the state table at 50/);
    const loaded = await runs.killed(directory, store);
    expect(loaded.snapshot).toEqual(meta(50, 1));
    expect(loaded.records).toEqual(expected);
  });
}
