/** The check for obsolete records after a start must find them, and must not report current data. */
import { describe, expect, it } from 'vitest';
import { blockKey, metaKey, POINTER_KEY, tableKey } from '../../../../src/server/storage/format/keys.js';
import { decodeTableMeta, encodeTableMeta, encodePointer } from '../../../../src/server/storage/format/records.js';
import { ByteDisk } from './byte-disk.js';
import { DirectoryNode } from './file-tree.js';
import { DiskWorld } from './fixtures.js';
import { leftOver } from './left-over.js';
import { textOf } from './records.js';
import { DatabaseNode } from './sim-database.js';
import { find } from './sim-files.js';

const VALUE = Uint8Array.of(1);

/** Returns a new member's database records, with the compaction point at the given index. */
async function currentRecords(compactionPoint: number): Promise<Map<string, Uint8Array>> {
  const world = new DiskWorld(ByteDisk, 1);
  await world.bootstrap();
  await world.open();
  const root = world.disk.copy();
  const database = root instanceof DirectoryNode ? find(root, '/data/database') : undefined;
  if (!(database instanceof DatabaseNode)) throw new Error('has no database');
  const view = new Map(database.records.view);
  const meta = decodeTableMeta(view.get(textOf(metaKey(1))) ?? VALUE);
  view.set(
    textOf(metaKey(1)),
    encodeTableMeta({ ...meta, compactionPoint: { ...meta.compactionPoint, index: compactionPoint } }),
  );
  return view;
}

describe('the check for obsolete records', () => {
  it('finds nothing if all records belong to the current table and log', async () => {
    const view = await currentRecords(5);
    view.set(textOf(tableKey(1, VALUE)), VALUE).set(textOf(blockKey(6)), VALUE);
    expect(leftOver(view)).toBeUndefined();
  });

  it.each([
    ['a record of an older table', tableKey(0, VALUE)],
    ['a record of a staged table', tableKey(2, VALUE)],
    ['a log block that begins at the compaction point', blockKey(5)],
  ])('finds %s', async (_, key) => {
    const view = await currentRecords(5);
    view.set(textOf(key), VALUE);
    expect(leftOver(view)).toMatch(/records of obsolete tables/);
  });

  it('reports a pointer to a missing table', async () => {
    const view = await currentRecords(5);
    view.set(textOf(POINTER_KEY), encodePointer(9));
    expect(leftOver(view)).toBe('the current table has no meta record');
  });
});
