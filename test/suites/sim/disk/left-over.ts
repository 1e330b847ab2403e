import {
  blockRange,
  metaKey,
  otherPrefixes,
  POINTER_KEY,
  type KeyRange,
} from '../../../../src/server/storage/format/keys.js';
import { decodeTableMeta, decodePointer } from '../../../../src/server/storage/format/records.js';
import { textOf, type View } from './records.js';

/**
 * The LEAK check for a disk. A start must delete every table except the current one, and every log block that begins at
 * or below the compaction point. `view` is the database after a successful start. Returns a description of the records
 * that remain, or undefined if there are none.
 */
export function leftOver(view: View): string | undefined {
  const pointer = view.get(textOf(POINTER_KEY));
  const prefix = pointer === undefined ? 0 : decodePointer(pointer);
  const meta = view.get(textOf(metaKey(prefix)));
  if (meta === undefined) return 'the current table has no meta record';
  const { compactionPoint } = decodeTableMeta(meta);
  const tables = otherPrefixes(prefix).reduce((sum, range) => sum + countIn(view, range), 0);
  const blocks = countIn(view, blockRange(compactionPoint.index + 1));
  if (tables + blocks === 0) return undefined;
  return `${tables} records of obsolete tables and ${blocks} compacted log blocks were not deleted`;
}

function countIn(view: View, { gte, lt }: KeyRange): number {
  const [from, to] = [textOf(gte), textOf(lt)];
  let count = 0;
  for (const key of view.keys()) if (key >= from && key < to) count++;
  return count;
}
