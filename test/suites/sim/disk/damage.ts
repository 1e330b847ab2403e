/**
 * Damages a disk at rest: a byte changes, a write never reached the medium, or another block replaces the one that was
 * written. LevelDB detects most real damage. These functions model the rest, which the startup checks must detect (see
 * also `test/server/storage/tamper.io.test.ts`).
 */
import { nextInt, type Random } from '../../../../src/base/random.js';
import type { Loaded } from '../../../../src/core/replica/types.js';
import { DATABASE, IDENTITY_FILE, MARK_FILE } from '../../../../src/server/storage/directory.js';
import { firstOfBlockKey, POINTER_KEY, tableKey } from '../../../../src/server/storage/format/keys.js';
import { decodeBlock, encodeBlock } from '../../../../src/server/storage/format/log-block.js';
import { decodePointer } from '../../../../src/server/storage/format/records.js';
import { chance, pick } from '../random.js';
import { FileNode, type DirectoryNode } from './file-tree.js';
import { bytesOf, type Change, type KeyText, type Records, textOf } from './records.js';
import { DatabaseNode } from './sim-database.js';

/** A member's data directory that no process has open. */
export interface DataDirectory {
  readonly directory: DirectoryNode;
  readonly records: Records;
}

/** The first bytes of database keys (`src/server/storage/format/keys.ts`). */
const [HARD, LOG, TABLE] = ['\x01', '\x03', '\x05'] as const;
/** The offset of the byte in a table key that is 0 for the meta record and non-zero for all other records. */
const PART_OFFSET = 9;
/** The maximum number of writes that are lost together. */
const MAX_LOST = 3;

/** Returns `directory` with its database records, or undefined if it does not hold a member's data. */
export function dataDirectoryOf(directory: DirectoryNode | undefined): DataDirectory | undefined {
  const database = directory?.names.get(DATABASE);
  if (directory === undefined || !(database instanceof DatabaseNode)) return undefined;
  const complete = [IDENTITY_FILE, MARK_FILE].every((name) => directory.names.get(name) instanceof FileNode);
  return complete ? { directory, records: database.records } : undefined;
}

/**
 * Changes one byte. Every file and every kind of record is equally likely to be hit. Returns a description of the
 * position, or undefined if the chosen file or record is empty.
 */
export function flipByte({ directory, records }: DataDirectory, random: Random): string | undefined {
  const keys = [...records.view.keys()].sort();
  const area = pick(random, [IDENTITY_FILE, MARK_FILE, ...new Set(keys.map((key) => key.charAt(0)))]);
  const file = directory.names.get(area);
  const among = keys.filter((key) => key.startsWith(area));
  // The last record of a kind is favoured, because it is the newest and is read next.
  const key = file !== undefined ? '' : chance(random, 500) ? (among.at(-1) ?? '') : pick(random, among);
  const bytes = (file instanceof FileNode ? file.bytes : records.get(key))?.slice();
  if (bytes === undefined || bytes.length === 0) return undefined;
  const at = nextInt(random, 0, bytes.length - 1);
  bytes[at] = (bytes[at] ?? 0) ^ nextInt(random, 1, 255);
  if (file instanceof FileNode) file.replace(bytes);
  else records.damage([{ key, value: bytes }]);
  return `byte ${at} of ${file === undefined ? `record ${hex(key)}` : area}`;
}

/** Adds a record that the meta record of the current table does not count. */
export function plantRecord(records: Records): void {
  const prefix = decodePointer(records.get(textOf(POINTER_KEY)) ?? new Uint8Array(0));
  records.damage([{ key: textOf(tableKey(prefix, Uint8Array.of(0xff))), value: Uint8Array.of(0) }]);
}

/**
 * Undoes the last writes, reverts one record, or replaces a log block. The MARK must be up to date, because a start
 * cannot detect the loss of a write that the MARK does not cover. `loaded` is the result of a start without damage.
 * Returns a description of the damage, or undefined if there was nothing to lose.
 */
export function loseWrites(dataDirectory: DataDirectory, loaded: Loaded, random: Random): string | undefined {
  switch (nextInt(random, 0, 2)) {
    case 0: {
      const count = nextInt(random, 1, MAX_LOST);
      dataDirectory.records.undo(count);
      return `the last ${count} writes lost`;
    }
    case 1:
      return loseOne(dataDirectory.records, random);
    default:
      return replaceBlock(dataDirectory.records, loaded, random);
  }
}

/** Reverts one record to its value before the last write. */
function loseOne(records: Records, random: Random): string | undefined {
  const older = [...records.previousValues()]
    .filter(([key, value]) => mustBeDetected(key, value, records.get(key)))
    .sort();
  if (older.length === 0) return undefined;
  const [key, value] = pick(random, older);
  records.damage([{ key, value }]);
  return `the last write of record ${hex(key)} lost`;
}

/**
 * Whether a start must detect that `newer` was lost. Two losses are exempt. A snapshot that changed no record may lose
 * its meta record, which leaves the same state at an earlier index. An empty block that only truncated the log holds
 * nothing that was acknowledged.
 */
function mustBeDetected(key: KeyText, older: Uint8Array | undefined, newer: Uint8Array | undefined): boolean {
  if (older !== undefined && newer !== undefined && Buffer.compare(older, newer) === 0) return false;
  if (key === HARD) return true;
  if (key.startsWith(LOG)) return newer === undefined || decodeBlock(newer, 'a block').entries.length > 0;
  return key.startsWith(TABLE) && key.charCodeAt(PART_OFFSET) !== 0;
}

/** Replaces a log block with a valid one that follows the same entry but holds another term's entries. */
function replaceBlock(
  records: Records,
  { compactionPoint, entries, hard }: Loaded,
  random: Random,
): string | undefined {
  const termAt = (index: number): number | undefined =>
    index === compactionPoint.index ? compactionPoint.term : entries[index - compactionPoint.index - 1]?.term;
  const others: Change[] = [];
  for (const [key, value] of records.view) {
    const first = firstOfBlockKey(bytesOf(key));
    if (first === undefined || first <= compactionPoint.index) continue;
    const block = decodeBlock(value, 'a block');
    const own = block.entries.map(({ term }) => term);
    const minTerm = termAt(first - 1) ?? 0;
    // A term above that of the next entry would be detected from the terms alone, without checking the contents.
    const maxTerm = entries.find(({ index }) => index >= first + own.length)?.term ?? hard.term;
    for (let term = minTerm; own.length > 0 && term <= maxTerm; term++) {
      if (own.includes(term)) continue;
      const { value: other } = encodeBlock(
        first,
        block.before,
        block.entries.map((entry) => ({ ...entry, term })),
      );
      others.push({ key, value: other });
    }
  }
  if (others.length === 0) return undefined;
  const other = pick(
    random,
    others.sort((a, b) => (a.key < b.key ? -1 : 1)),
  );
  records.damage([other]);
  return `another block in the place of record ${hex(other.key)}`;
}

function hex(key: KeyText): string {
  return Buffer.from(key, 'latin1').toString('hex');
}
