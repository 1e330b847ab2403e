/**
 * Rewrites a stopped member's directory for new peer addresses. The member keeps its id, vote, log and state, so to Raft
 * the move is a restart. It gets a new incarnation, because the old addresses may still lead to the directories that
 * were copied. Peers of every release reject another incarnation, so the two can never exchange votes or entries.
 */
import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { Incarnation, NodeId } from '../../base/ids.js';
import type { Configuration, Entry, MemberAddress } from '../../core/raft/types.js';
import type { Loaded } from '../../core/replica/types.js';
import { encodeConfiguration } from '../../wire/record/cluster.js';
import { encodeStateRecord } from '../../wire/record/state.js';
import { databaseIn, IDENTITY_FILE, inspectDirectory, MARK_FILE, type MemberIdentity, ownerOf } from './directory.js';
import { type Files, replaceFile } from '../../base/os/files.js';
import { encodeIdentity } from './format/identity.js';
import { type Contents, writeContents } from './initialize.js';
import { createMark } from './mark.js';
import { latestConfiguration, readMember } from './open.js';
import { nodeStorage, type StoragePorts } from './ports.js';
import { DirectoryRefused } from './refused.js';
import { retireDirectory, retiredError } from './retired.js';

const PROCEDURE = 'see "Move a whole cluster" in docs/operations/by-hand.md';

/**
 * Writes the member in `from` into the empty directory `to`, retires `from`, and returns the new identity. After a
 * crash, a node can start as this member on at most one of them. Throws {@link DirectoryRefused}.
 */
export async function moveMember(
  from: string,
  to: string,
  addresses: readonly MemberAddress[],
  ports: Pick<StoragePorts, 'files' | 'databases'> = nodeStorage,
): Promise<MemberIdentity> {
  const { files, databases } = ports;
  const old = await movableIdentity(from, files);
  if ((await files.list(to))?.some((name) => name !== 'lost+found') === true)
    throw new DirectoryRefused(to, 'is not empty, and a move never replaces data', 'Give an empty directory');
  const mark = await files.read(join(from, MARK_FILE));
  const loaded = await readMember(from, old, ports);
  const missing = nodesOf(latestConfiguration(loaded)).filter((node) => !addresses.some((each) => each.node === node));
  if (missing.length > 0) {
    const next = 'List every member in --members, even one that keeps its address or is down';
    throw new DirectoryRefused(from, `lists members that have no new address: ${missing.join(', ')}`, next);
  }
  const sorted = addresses.toSorted((left, right) => (left.node < right.node ? -1 : 1));
  const identity = { ...old, incarnation: movedIncarnation(old.incarnation, sorted) };
  await files.makeDirectory(to);
  await files.makePrivate(to);
  await createMark(files, to, await writeContents(to, movedContents(loaded, identity.incarnation, sorted), ports));
  // A supervisor may have started the node meanwhile. The new directory would then lack its latest votes and entries.
  const locked = await databases.reopen(await databaseIn(from, files));
  try {
    if (!isDeepStrictEqual(mark, await files.read(join(from, MARK_FILE))))
      throw new DirectoryRefused(
        from,
        'changed during the move',
        `Keep its node stopped, empty ${to}, and move it again`,
      );
    await retireDirectory(from, { reason: `it was moved to ${to}; ${PROCEDURE}` }, files);
  } finally {
    await locked.close();
  }
  await replaceFile(files, to, IDENTITY_FILE, encodeIdentity(identity));
  return identity;
}

/** A second move of one directory would clone the member, and that of a damaged one would bring it back. */
async function movableIdentity(path: string, files: Files): Promise<MemberIdentity> {
  const found = await inspectDirectory(path, await ownerOf(path, files), files);
  if (found.type !== 'member')
    throw new DirectoryRefused(path, 'holds no member', 'Give the data directory of a node that has joined a cluster');
  if (found.retired) throw await retiredError(path, files);
  return found.identity;
}

/** Only members that got the same addresses share an incarnation. Their rewritten entries are therefore equal. */
function movedIncarnation(old: Incarnation, addresses: readonly MemberAddress[]): Incarnation {
  const text = [old, ...addresses.map(({ node, peerAddress }) => `${node}=${peerAddress}`)].join(' ');
  return createHash('sha256').update(text).digest('hex').slice(0, old.length) as Incarnation;
}

/** Every configuration gets the addresses, because a truncation of the log can bring an earlier one back. */
function movedContents(loaded: Loaded, incarnation: Incarnation, addresses: readonly MemberAddress[]): Contents {
  const moved = (configuration: Configuration): Configuration => ({
    ...configuration,
    addresses: addresses.filter(({ node }) => nodesOf(configuration).includes(node)),
  });
  const movedEntry = (entry: Entry): Entry => {
    if (entry.configuration === undefined) return entry;
    const configuration = moved(entry.configuration);
    return { ...entry, configuration, payload: encodeConfiguration(configuration) };
  };
  return {
    ...loaded,
    genesis: { ...loaded.genesis, incarnation },
    snapshot: { ...loaded.snapshot, configuration: moved(loaded.snapshot.configuration) },
    entries: loaded.entries.map(movedEntry),
    records: loaded.records.map(encodeStateRecord),
  };
}

function nodesOf({ voters, outgoing, learners }: Configuration): NodeId[] {
  return [...new Set([...voters, ...outgoing, ...learners].map(({ node }) => node))];
}
