/** Loads the log, and verifies that its blocks form an unbroken chain from the compaction point. */
import type { Entry } from '../../core/raft/types.js';
import { CorruptBytes } from '../../wire/codec/corrupt.js';
import { plainBytes, type Database, type DatabaseView } from './database.js';
import { blockRange, firstOfBlockKey } from './format/keys.js';
import { decodeBlock, type DecodedBlock } from './format/log-block.js';
import type { ChainPosition } from './format/records.js';
import { LogIndex } from './log-index.js';
import type { Pace } from '../../base/os/read-from-disk.js';

/** The log found on disk. */
export interface LoadedLog {
  readonly index: LogIndex;
  readonly entries: readonly Entry[];
}

/**
 * Loads the entries after `compactionPoint`. A power loss can restore deleted blocks at or below that point, so they
 * are ignored. A running node reads in the `background`. Throws `CorruptBytes`.
 */
export async function loadLog(
  database: Database,
  compactionPoint: ChainPosition,
  background?: { readonly view: DatabaseView; readonly pace: Pace },
): Promise<LoadedLog> {
  const index = new LogIndex(compactionPoint);
  const entries: Entry[] = [];
  for await (const [key, value] of database.iterator({
    ...blockRange(),
    ...(background && { snapshot: background.view }),
  })) {
    if (background !== undefined) await background.pace(value.length);
    const first = firstOfBlockKey(plainBytes(key));
    if (first === undefined) throw new CorruptBytes('the log', 'has a malformed block key');
    if (first <= compactionPoint.index) continue;
    const block = decodeBlock(plainBytes(value), `log block ${first}`);
    checkContinuity(block, first, index);
    // A truncated tail stays on disk in the previous block. This block replaces it, and no reader may see it.
    index.truncate(first);
    entries.length = first - compactionPoint.index - 1;
    index.append({ first, terms: block.entries.map((entry) => entry.term), chains: block.chains });
    for (const entry of block.entries) entries.push(entry);
  }
  return { index, entries };
}

function checkContinuity({ first, before, entries }: DecodedBlock, key: number, index: LogIndex): void {
  const what = `log block ${key}`;
  if (first !== key) throw new CorruptBytes(what, `has first index ${first} in its header`);
  const previous = index.at(first - 1);
  if (previous === undefined)
    throw new CorruptBytes('the log', `entries ${index.last.index + 1} to ${first - 1} are missing`);
  if (previous.chain !== before)
    throw new CorruptBytes(what, 'does not continue the checksum chain of the previous entry');
  let { term } = previous;
  for (const entry of entries) {
    if (entry.term < term) throw new CorruptBytes(what, `entry ${entry.index} has a lower term than the one before it`);
    term = entry.term;
  }
}
