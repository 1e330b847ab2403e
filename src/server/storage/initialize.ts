/**
 * Turns a `new` directory into a member's directory. It writes the database (Genesis and the first table), then MARK,
 * then IDENTITY. The directory stays `new` until IDENTITY is renamed into place. After a crash before that point, the
 * next attempt discards the partial files, which hold no votes or entries.
 */
import { join } from 'node:path';
import type { Member } from '../../core/raft/types.js';
import type { EncodedRecord, Genesis, Loaded } from '../../core/replica/types.js';
import type { Databases, Operation } from './database.js';
import { DATABASE, IDENTITY_FILE, inspectDirectory, MARK_FILE } from './directory.js';
import { chainStart } from './disk-state.js';
import { replaceFile, type Files } from '../../base/os/files.js';
import { emptyState, restoredState, type FirstState } from './first-state.js';
import { encodeIdentity } from './format/identity.js';
import { blockKey, GENESIS_KEY, HARD_KEY, metaKey, POINTER_KEY, tableKeys } from './format/keys.js';
import { encodeBlock } from './format/log-block.js';
import type { Mark } from './format/mark.js';
import { type ChainPosition, encodeTableMeta, encodeHardState, encodePointer, sealGenesis } from './format/records.js';
import { stateDigest } from './format/restore.js';
import { createMark } from './mark.js';
import { nodeStorage, type StoragePorts } from './ports.js';
import { DirectoryRefused } from './refused.js';
import { readRestore, RESTORE_AGAIN, RESTORE_FILE } from './restore.js';
import { TableSum } from './table-sum.js';

const FIRST_WRITE = 1;
const FIRST_PREFIX = 1;

/** Everything that a member's database holds. */
export type Contents = Omit<Loaded, 'records'> & { readonly records: readonly EncodedRecord[] };

/**
 * Stores `genesis` in the prepared directory of `self`. When the promise resolves, the directory is durable and can be
 * opened. Genesis does not list members that were added later, so bootstrap checks membership and this function does
 * not. Throws {@link DirectoryRefused} unless the directory is `new` and has the id in `self`, or if it belongs
 * to an initial member and does not hold the state that `genesis` names.
 */
export async function storeGenesis(
  path: string,
  genesis: Genesis,
  self: Member,
  { files, databases }: Pick<StoragePorts, 'files' | 'databases'> = nodeStorage,
): Promise<void> {
  const { cluster, incarnation } = genesis;
  const { node, directory } = self;
  const isRestored = await checkNew(path, cluster, self, files);
  const first = await firstState(path, genesis, self, isRestored, files);
  const { position, summary, records } = first;
  const configuration = { voters: genesis.members, outgoing: [], learners: [], addresses: [] };
  const contents = {
    genesis,
    hard: { term: position.term, vote: undefined },
    compactionPoint: position,
    entries: [],
    snapshot: { ...position, configuration, configurationIndex: genesis.numbering.start },
    summary,
    records,
  };
  const mark = await writeContents(path, contents, { files, databases });
  await createMark(files, path, mark);
  await replaceFile(
    files,
    path,
    IDENTITY_FILE,
    encodeIdentity({ type: 'member', cluster, node, directory, incarnation }),
  );
  // A member's directory ignores this file, so it does no harm if a crash leaves it behind.
  if (isRestored) await files.remove(join(path, RESTORE_FILE));
}

/** Returns whether the directory holds a restored state. */
async function checkNew(path: string, cluster: string, { node, directory }: Member, files: Files): Promise<boolean> {
  const found = await inspectDirectory(path, { cluster, node }, files);
  if (found.type === 'new' && found.directory === directory) return found.restored !== undefined;
  throw new DirectoryRefused(
    path,
    found.type === 'member' ? 'already holds a Genesis record' : `is not the prepared directory ${directory}`,
    'A directory accepts only one Genesis record. Check that no other process uses it, then restart the node',
  );
}

/** A member that is added later starts empty, whatever its directory holds. It gets its state from the leader. */
async function firstState(
  path: string,
  genesis: Genesis,
  self: Member,
  isRestored: boolean,
  files: Files,
): Promise<FirstState> {
  if (!genesis.members.some(({ directory }) => directory === self.directory)) return emptyState(genesis);
  const restored = isRestored ? await readRestore(path, files) : undefined;
  if ((restored === undefined ? '' : stateDigest(restored)) !== genesis.stateDigest)
    throw new DirectoryRefused(path, 'does not hold the state that the other members start from', RESTORE_AGAIN);
  return restored === undefined ? emptyState(genesis) : restoredState(genesis, restored);
}

/** Durably replaces the database of a directory that holds no member yet. Returns the mark that must be written next. */
export async function writeContents(
  path: string,
  contents: Contents,
  { files, databases }: Pick<StoragePorts, 'files' | 'databases'>,
): Promise<Mark> {
  const database = join(path, DATABASE);
  await files.remove(database);
  await files.remove(join(path, MARK_FILE));
  await files.syncDirectory(path);
  const { index, term: indexTerm, chain } = await writeDatabase(databases, database, contents);
  await files.syncDirectory(database);
  await files.syncDirectory(path);
  return { write: FIRST_WRITE, ...contents.hard, index, indexTerm, chain };
}

/** Returns the end of the log. */
async function writeDatabase(databases: Databases, location: string, contents: Contents): Promise<ChainPosition> {
  const { genesis, hard, entries, snapshot, summary, records } = contents;
  const { incarnation, numbering } = genesis;
  const table = new TableSum();
  for (const { key, value } of records) table.put(key, value);
  const compactionPoint = chainStart(genesis, contents.compactionPoint.index, contents.compactionPoint.term);
  const { count, sum } = table;
  const meta = { prefix: FIRST_PREFIX, snapshot, incarnation, numbering, compactionPoint, count, sum, summary };
  const keyOf = tableKeys(FIRST_PREFIX);
  const operations: Operation[] = [
    { type: 'put', key: GENESIS_KEY, value: sealGenesis(genesis) },
    { type: 'put', key: HARD_KEY, value: encodeHardState({ write: FIRST_WRITE, ...hard }) },
    { type: 'put', key: POINTER_KEY, value: encodePointer(FIRST_PREFIX) },
    { type: 'put', key: metaKey(FIRST_PREFIX), value: encodeTableMeta(meta) },
    ...records.map(({ key, value }): Operation => ({ type: 'put', key: keyOf(key), value })),
  ];
  const { value, chains } = encodeBlock(compactionPoint.index + 1, compactionPoint.chain, entries);
  if (entries.length > 0) operations.push({ type: 'put', key: blockKey(compactionPoint.index + 1), value });
  const database = await databases.create(location);
  try {
    await database.batch(operations, { sync: true });
  } finally {
    await database.close();
  }
  const { index, term } = entries.at(-1) ?? compactionPoint;
  return { index, term, chain: chains.at(-1) ?? compactionPoint.chain };
}
