/** The in-memory state of an open data directory, and the function that writes every durable batch. */
import { crc32c } from '../../base/digest.js';
import { encodeUtf8 } from '../../base/utf8.js';
import type { StateSummary } from '../../core/lease/types.js';
import type { HardState, SnapshotMeta } from '../../core/raft/types.js';
import type { Genesis } from '../../core/replica/types.js';
import type { Database, Operation } from './database.js';
import type { MemberIdentity } from './directory.js';
import { HARD_KEY } from './format/keys.js';
import type { Mark } from './format/mark.js';
import { encodeHardState, type ChainPosition } from './format/records.js';
import type { LogIndex } from './log-index.js';
import type { MarkFile } from './mark.js';
import type { StoragePorts } from './ports.js';
import type { TableSum } from './table-sum.js';

/** The current state table. */
export interface Table {
  readonly prefix: number;
  readonly sum: TableSum;
  /** The position of the latest snapshot. */
  readonly snapshot: SnapshotMeta;
}

/** A snapshot that is being received. */
export interface Staging {
  readonly prefix: number;
  readonly term: number;
  readonly request: number;
  readonly meta: SnapshotMeta;
  readonly sum: TableSum;
  readonly summary: StateSummary;
  readonly nextSequence: number;
  /** The sender's record count and digest sum. Set when the last chunk arrives. */
  readonly total: { readonly count: number; readonly digest: string } | undefined;
}

/** The place and the owner of an open directory. */
export interface OpenDirectory {
  readonly path: string;
  readonly identity: MemberIdentity;
  readonly ports: Omit<StoragePorts, 'newDirectoryId'>;
}

/** The state of an open directory. Only the running job of the write queue changes it. */
export interface DiskState {
  database: Database;
  readonly mark: Pick<MarkFile, 'write' | 'lower' | 'recreate' | 'close'>;
  readonly genesis: Genesis;
  log: LogIndex;
  /** The hard state that the last batch wrote. */
  hard: HardState;
  /** The write number of the last batch. */
  write: number;
  table: Table;
  staging: Staging | undefined;
  /** The next table prefix. It is higher than every prefix on disk. */
  nextPrefix: number;
}

/**
 * Writes one synced batch that includes the hard-state record, and then updates MARK. MARK is written second so that it
 * never names a write that a crash could lose.
 */
export async function commit(disk: DiskState, operations: readonly Operation[], hard = disk.hard): Promise<void> {
  const write = disk.write + 1;
  const record: Operation = {
    type: 'put',
    key: HARD_KEY,
    value: encodeHardState({ term: hard.term, vote: hard.vote, write }),
  };
  await disk.database.batch([...operations, record], { sync: true });
  disk.write = write;
  disk.hard = hard;
  await disk.mark.write(markAt(disk, disk.log.last));
}

/** Builds the mark of the last write, with `position` as the end of the log. */
export function markAt(disk: DiskState, position: ChainPosition): Mark {
  const { term, vote } = disk.hard;
  return { write: disk.write, term, vote, index: position.index, indexTerm: position.term, chain: position.chain };
}

/** Returns the position at which a new checksum chain starts: at Genesis, or at an installed snapshot. */
export function chainStart(genesis: Pick<Genesis, 'incarnation'>, index: number, term: number): ChainPosition {
  return { index, term, chain: crc32c(encodeUtf8(`${genesis.incarnation} ${index} ${term}`)) };
}
