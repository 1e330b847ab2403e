/**
 * Opens a member's data directory. All checks run before any data is used or removed, and a directory that fails a
 * check stays as it is. A power loss can leave MARK up to a second stale, so the checks cannot detect damage to the
 * writes of that second. See docs/internals/storage.md.
 */
import { join } from 'node:path';
import type { Store } from '../../core/replica/ports.js';
import type { Genesis, Loaded } from '../../core/replica/types.js';
import { CorruptBytes } from '../../wire/codec/corrupt.js';
import { plainBytes, required, withDirectoryErrors, type Database } from './database.js';
import {
  DATABASE,
  databaseIn,
  inspectDirectory,
  MARK_FILE,
  type ExpectedOwner,
  type MemberIdentity,
} from './directory.js';
import type { DiskState, OpenDirectory } from './disk-state.js';
import type { Files } from '../../base/os/files.js';
import { allTables, blockRange, GENESIS_KEY, HARD_KEY, otherPrefixes, prefixOf } from './format/keys.js';
import type { NumberedMark } from './format/mark.js';
import {
  decodeHardState,
  unsealGenesis,
  type ChainPosition,
  type TableMeta,
  type NumberedHardState,
} from './format/records.js';
import { loadLog, type LoadedLog } from './load-log.js';
import { loadTable, type LoadedTable } from './load-table.js';
import { MarkFile, readMark } from './mark.js';
import { nodeStorage, type StoragePorts } from './ports.js';
import { WriteQueue } from './queue.js';
import { DirectoryRefused, REPLACE_MEMBER } from './refused.js';
import { readRepairs } from './repairs-file.js';
import { retiredError } from './retired.js';
import { removeSpareDatabases } from './rewrite.js';
import { LevelStore } from './store.js';

interface DirectoryContents {
  readonly genesis: Genesis;
  readonly hard: NumberedHardState;
  readonly table: LoadedTable;
  readonly log: LoadedLog;
}

/**
 * Opens the store in `path`. Throws {@link DirectoryRefused} if the directory holds no member, belongs to another node
 * or cluster, is open in another process, or has lost acknowledged data.
 */
export async function openStore(
  path: string,
  expected: ExpectedOwner,
  ports: Omit<StoragePorts, 'newDirectoryId'> = nodeStorage,
): Promise<Store> {
  const { files, databases } = ports;
  const state = await inspectDirectory(path, expected, files);
  if (state.type !== 'member') {
    throw new DirectoryRefused(path, 'holds no member', 'Bootstrap the cluster or add this node to it first');
  }
  if (state.retired) throw await retiredError(path, files);
  const location = join(path, DATABASE);
  const stored = await databaseIn(path, files);
  if (stored !== location) await files.rename(stored, location);
  // A killed process may have left the rename of IDENTITY unsynced. A later power loss would then turn the directory
  // back into a `new` one, and the member would lose its votes and log.
  await files.syncDirectory(path);
  const mark = await requiredMark(path, files);
  const database = await databases.open(location, files, mark.write);
  try {
    const found = await withDirectoryErrors(location, () => load(database, mark, state.identity));
    const nextPrefix = await withDirectoryErrors(location, () => unusedPrefix(database));
    await withDirectoryErrors(location, () => removeObsoleteData(database, found));
    const directory = { path, identity: state.identity, ports };
    await removeSpareDatabases(directory);
    return await assemble(directory, database, { mark, nextPrefix, ...found });
  } catch (error) {
    await database.close();
    throw error;
  }
}

/**
 * Returns the contents of a stopped member's directory, after the checks of {@link openStore}. It writes and deletes no
 * record. LevelDB itself may move records between its files when it opens. Throws {@link DirectoryRefused}.
 */
export async function readMember(
  path: string,
  expected: ExpectedOwner,
  { files, databases }: Pick<StoragePorts, 'files' | 'databases'> = nodeStorage,
): Promise<Loaded> {
  const state = await inspectDirectory(path, expected, files);
  if (state.type !== 'member') {
    throw new DirectoryRefused(path, 'holds no member', 'Give the data directory of a node that has joined a cluster');
  }
  const location = await databaseIn(path, files);
  const database = await databases.open(location, files, (await requiredMark(path, files)).write);
  try {
    // MARK is read again, because a node may have run until the lock was taken.
    const mark = await requiredMark(path, files);
    return loadedFrom(await withDirectoryErrors(location, () => load(database, mark, state.identity)));
  } finally {
    await database.close();
  }
}

/** Returns the configuration with which a member would start. */
export function latestConfiguration({ snapshot, entries }: Loaded): Loaded['snapshot']['configuration'] {
  return entries.findLast(({ kind }) => kind === 'configuration')?.configuration ?? snapshot.configuration;
}

async function requiredMark(path: string, files: Files): Promise<NumberedMark> {
  const mark = await withDirectoryErrors(join(path, MARK_FILE), () => readMark(files, path));
  if (mark === undefined) throw new DirectoryRefused(join(path, MARK_FILE), 'is missing', REPLACE_MEMBER);
  return mark;
}

async function load(database: Database, mark: NumberedMark, identity: MemberIdentity): Promise<DirectoryContents> {
  const genesis = unsealGenesis(await required(database, GENESIS_KEY, 'the Genesis record'));
  if (genesis.incarnation !== identity.incarnation || genesis.cluster !== identity.cluster) {
    throw new CorruptBytes('the Genesis record', 'does not match IDENTITY');
  }
  const hard = decodeHardState(await required(database, HARD_KEY, 'the hard-state record'));
  checkHardState(hard, mark);
  const table = await loadTable(database);
  checkTableMeta(table.meta, genesis);
  const log = await loadLog(database, table.meta.compactionPoint);
  checkApplied(table.meta, log);
  checkMark(mark, table.meta.snapshot.index, log);
  const { last } = log.index;
  if (hard.term < last.term)
    throw new CorruptBytes('the hard-state record', `term ${hard.term} is below the log's last term ${last.term}`);
  return { genesis, hard, table, log };
}

/** Rejects a hard state that is older than MARK. A node that forgot its vote could vote twice in one term. */
function checkHardState(hard: NumberedHardState, mark: NumberedMark): void {
  const what = 'the hard-state record';
  if (hard.write < mark.write)
    throw new CorruptBytes(what, `is from write ${hard.write}, but MARK records write ${mark.write}`);
  if (hard.term < mark.term) throw new CorruptBytes(what, `has term ${hard.term}, but MARK records term ${mark.term}`);
  if (hard.write === mark.write && hard.term !== mark.term) {
    throw new CorruptBytes(what, `disagrees with MARK on the term of write ${hard.write}`);
  }
  const sameVote = hard.vote?.node === mark.vote?.node && hard.vote?.directory === mark.vote?.directory;
  if (!sameVote && hard.term === mark.term && (mark.vote !== undefined || hard.write === mark.write)) {
    throw new CorruptBytes(what, `disagrees with MARK on the vote in term ${hard.term}`);
  }
}

function checkTableMeta({ incarnation, numbering, snapshot, compactionPoint }: TableMeta, genesis: Genesis): void {
  const what = 'the snapshot meta record';
  const { base, start } = genesis.numbering;
  if (incarnation !== genesis.incarnation || numbering.base !== base || numbering.start !== start) {
    throw new CorruptBytes(what, 'has a different incarnation, base or start index than Genesis');
  }
  if (
    snapshot.index < start ||
    compactionPoint.index > snapshot.index ||
    snapshot.configurationIndex > snapshot.index
  ) {
    throw new CorruptBytes(what, 'has inconsistent log positions');
  }
}

/** A snapshot is written after the entries that it covers, so a table that is ahead of the log means lost entries. */
function checkApplied({ snapshot }: TableMeta, { index }: LoadedLog): void {
  const applied = index.at(snapshot.index);
  if (applied === undefined) {
    throw new CorruptBytes(
      'the log',
      `ends at ${index.last.index}, before the state table, which is at ${snapshot.index}`,
    );
  }
  if (applied.term !== snapshot.term)
    throw new CorruptBytes('the log', `disagrees with the state table on the term of entry ${snapshot.index}`);
}

/**
 * Checks that the log contains the exact entry in MARK, unless the snapshot covers it. The length is not enough: if the
 * block that truncated a tail is lost, the old tail reappears and may be longer than the acknowledged log.
 */
function checkMark(mark: NumberedMark, applied: number, { index }: LoadedLog): void {
  if (mark.index <= applied) return;
  const found: ChainPosition | undefined = index.at(mark.index);
  if (found === undefined) {
    throw new CorruptBytes('the log', `ends at ${index.last.index}, but MARK records entry ${mark.index} as durable`);
  }
  if (found.term !== mark.indexTerm || found.chain !== mark.chain) {
    throw new CorruptBytes('the log', `entry ${mark.index} differs from the one that MARK records`);
  }
}

/**
 * Returns a prefix above all tables on disk, including obsolete ones. Their deletion is not synced, so a power loss can
 * restore their records. With a reused prefix, those records would mix with a newly staged table.
 */
async function unusedPrefix(database: Database): Promise<number> {
  const [last] = await database.keys({ ...allTables(), limit: 1, reverse: true }).all();
  return last === undefined ? 0 : prefixOf(plainBytes(last)) + 1;
}

/** Deletes compacted blocks and unused tables. A crash can interrupt their deletion, and a power loss can undo it. */
async function removeObsoleteData(database: Database, { table }: DirectoryContents): Promise<void> {
  const { prefix, compactionPoint } = table.meta;
  for (const range of [blockRange(compactionPoint.index + 1), ...otherPrefixes(prefix)]) await database.clear(range);
}

async function assemble(
  directory: OpenDirectory,
  database: Database,
  found: DirectoryContents & { readonly mark: NumberedMark; readonly nextPrefix: number },
): Promise<Store> {
  const { path, ports } = directory;
  const repairs = await readRepairs(ports.files, path);
  const { mark, nextPrefix, genesis, hard, table, log } = found;
  const { prefix, snapshot } = table.meta;
  const disk: DiskState = {
    database,
    mark: await MarkFile.open(ports, path, mark, (error) => {
      queue.fail(error);
    }),
    genesis,
    log: log.index,
    hard: { term: hard.term, vote: hard.vote },
    write: hard.write,
    table: { prefix, sum: table.sum, snapshot },
    staging: undefined,
    nextPrefix,
  };
  const queue = new WriteQueue(disk);
  return new LevelStore(directory, disk, queue, { ...loadedFrom(found), ...(repairs.length > 0 && { repairs }) });
}

function loadedFrom({ genesis, hard, table, log }: DirectoryContents): Loaded {
  const { index, term } = log.index.compactionPoint;
  return {
    genesis,
    hard: { term: hard.term, vote: hard.vote },
    compactionPoint: { index, term },
    entries: log.entries,
    snapshot: table.meta.snapshot,
    summary: table.meta.summary,
    records: table.records,
  };
}
