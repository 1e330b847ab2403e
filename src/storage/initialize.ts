/**
 * Turns a `new` directory into a member's directory. It writes the database (Genesis and an empty table), then MARK,
 * then IDENTITY. The directory stays `new` until IDENTITY is renamed into place. After a crash before that point, the
 * next attempt discards the partial files, which hold no votes or entries.
 */
import { join } from 'node:path';
import { ZERO_DIGEST } from '../base/digest.js';
import { ZERO_REVISION } from '../base/revision.js';
import type { Member } from '../raft/types.js';
import type { Genesis } from '../replica/types.js';
import type { Databases, Operation } from './database.js';
import { DATABASE, IDENTITY_FILE, inspectDirectory, MARK_FILE } from './directory.js';
import { chainStart } from './disk-state.js';
import { replaceFile, type Files } from './files.js';
import { encodeIdentity } from './format/identity.js';
import { GENESIS_KEY, HARD_KEY, metaKey, POINTER_KEY } from './format/keys.js';
import { encodeTableMeta, encodeHardState, encodePointer, sealGenesis } from './format/records.js';
import { createMark } from './mark.js';
import { nodeStorage, type StoragePorts } from './ports.js';
import { DirectoryRefused } from './refused.js';

const FIRST_WRITE = 1;
const FIRST_PREFIX = 1;

/**
 * Stores `genesis` in the prepared directory of `self`. When the promise resolves, the directory is durable and can be
 * opened. Genesis does not list members that were added later, so bootstrap checks membership and this function does
 * not. Throws {@link DirectoryRefused} unless the directory is `new` and has the id in `self`.
 */
export async function storeGenesis(
  path: string,
  genesis: Genesis,
  self: Member,
  { files, databases }: Pick<StoragePorts, 'files' | 'databases'> = nodeStorage,
): Promise<void> {
  const { cluster, incarnation } = genesis;
  const { node, directory } = self;
  await checkNew(path, cluster, self, files);
  const database = join(path, DATABASE);
  await files.remove(database);
  await files.remove(join(path, MARK_FILE));
  await files.syncDirectory(path);
  await writeFirstState(databases, database, genesis);
  await files.syncDirectory(database);
  await files.syncDirectory(path);
  const compactionPoint = initialCompactionPoint(genesis);
  await createMark(files, path, {
    write: FIRST_WRITE,
    term: genesis.startTerm,
    vote: undefined,
    index: compactionPoint.index,
    indexTerm: compactionPoint.term,
    chain: compactionPoint.chain,
  });
  await replaceFile(
    files,
    path,
    IDENTITY_FILE,
    encodeIdentity({ type: 'member', cluster, node, directory, incarnation }),
  );
}

async function checkNew(path: string, cluster: string, { node, directory }: Member, files: Files): Promise<void> {
  const found = await inspectDirectory(path, { cluster, node }, files);
  if (found.type === 'new' && found.directory === directory) return;
  throw new DirectoryRefused(
    path,
    found.type === 'member' ? 'already holds a Genesis record' : `is not the prepared directory ${directory}`,
    'A directory accepts only one Genesis record. Check that no other process uses it, then restart the node',
  );
}

async function writeFirstState(databases: Databases, location: string, genesis: Genesis): Promise<void> {
  const { incarnation, history, startTerm } = genesis;
  const configuration = { voters: genesis.members, outgoing: [], learners: [], addresses: [] };
  const meta = {
    prefix: FIRST_PREFIX,
    snapshot: { index: history.start, term: startTerm, configuration, configurationIndex: history.start },
    incarnation,
    history,
    compactionPoint: initialCompactionPoint(genesis),
    count: 0,
    sum: ZERO_DIGEST,
    summary: { forgotten: ZERO_REVISION, holding: genesis.holdMs > 0, limits: genesis.limits },
  };
  const operations: Operation[] = [
    { type: 'put', key: GENESIS_KEY, value: sealGenesis(genesis) },
    { type: 'put', key: HARD_KEY, value: encodeHardState({ write: FIRST_WRITE, term: startTerm, vote: undefined }) },
    { type: 'put', key: POINTER_KEY, value: encodePointer(FIRST_PREFIX) },
    { type: 'put', key: metaKey(FIRST_PREFIX), value: encodeTableMeta(meta) },
  ];
  const database = await databases.create(location);
  try {
    await database.batch(operations, { sync: true });
  } finally {
    await database.close();
  }
}

function initialCompactionPoint(genesis: Genesis): ReturnType<typeof chainStart> {
  return chainStart(genesis, genesis.history.start, genesis.startTerm);
}
