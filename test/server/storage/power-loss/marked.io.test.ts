/** The same bytes in a write-ahead log are damage if MARK covers their write, and a torn tail if it does not. */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { DATABASE, MARK_FILE, prepareDirectory } from '../../../../src/server/storage/directory.js';
import { storeGenesis } from '../../../../src/server/storage/initialize.js';
import { fileName } from '../../../../src/server/storage/leveldb/manifest.js';
import { BLOCK_BYTES } from '../../../../src/server/storage/leveldb/record-file.js';
import { openStore } from '../../../../src/server/storage/open.js';
import { DirectoryRefused } from '../../../../src/server/storage/refused.js';
import { entry, EXPECTED, freshPath, genesisFor, logWrite, memberA, removePaths, Reports } from '../fixtures.js';

afterAll(removePaths);

/** Returns a stopped member whose fresh write-ahead log has one record for each of `sizes`. */
async function stoppedAfter(sizes: readonly number[]) {
  const path = await freshPath();
  const directory = await prepareDirectory(path, EXPECTED);
  await storeGenesis(path, genesisFor(directory), memberA(directory));
  const store = await openStore(path, EXPECTED);
  const reports = new Reports();
  store.listen(reports);
  const database = join(path, DATABASE);
  const name = readdirSync(database).find((each) => each.endsWith('.log')) ?? '';
  const log = join(database, name);
  const entries = sizes.map((size, offset) => entry(offset + 1, 1, size));
  /** The end of each record, and MARK after each write. */
  const ends: number[] = [];
  const marks: Buffer[] = [];
  for (const one of entries) {
    store.write(logWrite(one.index, 1, [one]));
    await reports.until(`written ${one.index}`);
    ends.push(readFileSync(log).length);
    marks.push(readFileSync(join(path, MARK_FILE)));
  }
  await store.close();
  const newerLog = join(database, fileName(Number.parseInt(name, 10) + 10, 'log'));
  return { path, log, newerLog, bytes: readFileSync(log), entries, ends, marks };
}

async function entriesAtStart(path: string) {
  const store = await openStore(path, EXPECTED);
  await store.close();
  return store.loaded.entries;
}

async function expectRefusedTwice(path: string): Promise<void> {
  await expect(entriesAtStart(path)).rejects.toThrow(DirectoryRefused);
  await expect(entriesAtStart(path)).rejects.toThrow(DirectoryRefused);
}

const DAMAGES: Record<string, (record: Buffer) => unknown> = {
  'a wrong byte': (record) => record.writeUint8(record.readUint8(100) ^ 1, 100),
  'a zeroed second half': (record) => record.fill(0, record.length >> 1),
  'only zeros': (record) => record.fill(0),
};

describe.each(Object.entries(DAMAGES))('a write that MARK covers is refused with %s', (_, damage) => {
  it.each([
    { place: 'the only record of a fresh write-ahead log', sizes: [1_000], record: 0 },
    { place: 'the first record of a fresh write-ahead log', sizes: [1_000, 1_000], record: 0 },
    { place: 'the last record', sizes: [1_000, 1_000], record: 1 },
  ])('in $place', async ({ sizes, record }) => {
    const { path, log, bytes, ends } = await stoppedAfter(sizes);
    damage(bytes.subarray(ends[record - 1] ?? 0, ends[record]));
    writeFileSync(log, bytes);
    await expectRefusedTwice(path);
  });

  it('at the end of an older write-ahead log, while a newer one exists', async () => {
    const withTwoLogs = async (change: (record: Buffer) => unknown) => {
      const { path, log, newerLog, bytes, ends } = await stoppedAfter([1_000, 1_000, 1_000]);
      change(bytes.subarray(ends[0], ends[1]));
      writeFileSync(log, bytes.subarray(0, ends[1]));
      writeFileSync(newerLog, bytes.subarray(ends[1]));
      return path;
    };
    expect(await entriesAtStart(await withTwoLogs(() => undefined))).toHaveLength(3);
    await expectRefusedTwice(await withTwoLogs(damage));
  });
});

describe.each([
  { shape: 'its second half', size: 2_000, zerosFrom: 2_048 },
  { shape: 'all blocks but its first', size: 3 * BLOCK_BYTES, zerosFrom: BLOCK_BYTES },
])('a record with zeros in $shape', ({ size, zerosFrom }) => {
  const torn = async () => {
    const stopped = await stoppedAfter([1_000, size]);
    writeFileSync(stopped.log, stopped.bytes.fill(0, zerosFrom));
    return stopped;
  };

  it("is dropped if it follows MARK's write, and the second start succeeds too", async () => {
    const { path, entries, marks } = await torn();
    writeFileSync(join(path, MARK_FILE), marks[0] ?? '');
    expect(await entriesAtStart(path)).toEqual(entries.slice(0, 1));
    expect(await entriesAtStart(path)).toEqual(entries.slice(0, 1));
  });

  it('is refused if MARK covers it', async () => {
    await expectRefusedTwice((await torn()).path);
  });
});
