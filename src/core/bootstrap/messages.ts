/** The messages of a node that bootstraps or waits to be added. Each states the problem and the next step. */
import type { Incarnation, NodeId } from '../../base/ids.js';
import { MAX_BOOTSTRAP_CLOCK_SPREAD_MS } from '../../base/limits.js';
import { describeCause, type RepairNeed } from '../replica/repair/types.js';
import type { Member, MemberAddress } from '../raft/types.js';
import type { FormRequest, Genesis, Hello } from '../replica/types.js';

const ALLOW_BOOTSTRAP =
  'start all members with --form, or run "fencepost allow-bootstrap DATA-DIR" for each service or container';

/** The settings of the waiting node. */
export interface WaitingNode {
  readonly self: Member;
  readonly cluster: string;
  /** The `members` setting of the configuration file. */
  readonly members: readonly MemberAddress[];
  /** Set if the node asks the leader for a repair. */
  readonly replacement?: RepairNeed | undefined;
}

/** Explains the wait of a node that repairs itself. */
export function waitsForRepair(waiting: WaitingNode, { cause, detail }: RepairNeed): string {
  const finding = detail === '' ? describeCause(cause) : `${describeCause(cause)} (${detail})`;
  return (
    `the data directory ${finding}, so this node waits for the leader to repair it. That needs a working majority of the other nodes, autoRepair on all nodes, and this node at its recorded peer address. ` +
    `If fencepost health warns that a node lacks autoRepair, or if this node has a new address, run "${replaceCommand(waiting)}" against any running member. Without a majority, see docs/operations/recovery.md`
  );
}

/** Reports wall clocks that are too far apart for bootstrap. `whose` names their nodes, as in "n1 and this node". */
export function clocksApart(whose: string, apartMs: number): string {
  return (
    `the wall clocks of ${whose} are ${Math.round(apartMs / 1_000)} s apart, but bootstrap allows at most ${MAX_BOOTSTRAP_CLOCK_SPREAD_MS / 1_000} s ` +
    'because tokens start at the clock: set the clocks, then start again'
  );
}

/** Reports a peer whose initial state differs from this node's. A digest is '' for an empty state. */
export function statesDiffer(peer: NodeId, peerDigest: string, ownDigest: string): string {
  const state = (digest: string): string =>
    digest === '' ? 'an empty data directory' : `the restored state ${digest.slice(0, 16)}`;
  return (
    `${peer} starts from ${state(peerDigest)}, but this node starts from ${state(ownDigest)}: ` +
    'stop all members, empty their data directories, restore the same backup file into each, and start all with this version'
  );
}

/** Explains the wait of a restored node that has found a member of a running cluster with its name. */
export function oldClusterAlive({ hello: { node, cluster, incarnation } }: Pick<FormRequest, 'hello'>): string {
  return (
    `this node holds a restored backup, but ${node} still runs cluster "${cluster}" (incarnation ${incarnation}), and two clusters would grant the same domains. ` +
    'Stop every member of that cluster for good. Restart this node if it then keeps waiting'
  );
}

/** Explains the wait of an empty node that a running cluster still takes for its member. */
export function dialledByMember(waiting: WaitingNode, { node, cluster, incarnation }: Hello): string {
  if (waiting.replacement !== undefined) return waitsForRepair(waiting, waiting.replacement);
  return (
    `the data directory is empty, but ${node} runs cluster "${cluster}" (incarnation ${incarnation}) and dials this node. ` +
    `This node waits to replace the lost member: run "${replaceCommand(waiting)}" against any running member, or put the old disk back`
  );
}

/** Explains the wait of an empty node whose peer port gets TLS handshakes that fail. */
export function dialledByStranger(): string {
  return "bootstrap is waiting, because a process with other certificates dials this node, and may be a member of its cluster: install this node's current certificates, or stop that process";
}

/** Explains the wait of a restored node that was started without `--form`. */
export function restoredWithoutForm(): string {
  return `the data directory holds a restored backup, but this node has no permission to bootstrap: ${ALLOW_BOOTSTRAP}`;
}

/**
 * Explains why an empty directory cannot join the existing cluster of which `holder` is a member. `responses` has the
 * latest response of each peer.
 */
export function notAdmitted(waiting: WaitingNode, holder: FormRequest, responses: readonly FormRequest[]): string {
  const { self, cluster } = waiting;
  const { genesis, listedDirectory } = holder;
  const { incarnation } = holder.hello;
  const known = listedDirectory === '' ? genesis?.members.find(({ node }) => node === self.node) : undefined;
  const directory = known?.directory ?? listedDirectory;
  if (directory === '') {
    return `cluster "${cluster}" already exists (incarnation ${incarnation}) and has no member ${self.node}. This node waits to be added: run "${addCommand(waiting)}" against any running member. To bootstrap a separate cluster, use another cluster name`;
  }
  const what = `cluster "${cluster}" lists ${self.node} with data directory ${directory}, but this directory is ${self.directory}: the disk was wiped or replaced, or this is another node's directory`;
  // A member that joined later proves that the bootstrap was complete, and that the founders are not the whole cluster.
  const isFounder = genesis?.members.some(({ node }) => node === holder.hello.node) === true;
  const few = isFounder ? fewHolders(genesis, incarnation, responses) : undefined;
  if (few !== undefined) return `${what}. ${few}`;
  if (waiting.replacement !== undefined) return waitsForRepair(waiting, waiting.replacement);
  return (
    `${what}. A wiped member has lost its votes and cannot rejoin as the same member. The other members continue without it. ` +
    `This node waits to replace it: run "${replaceCommand(waiting)}" against any running member, or put the old disk back`
  );
}

/** Explains the wait of an empty node that was started without `--form` and has found no cluster. */
export function notAddedYet(waiting: WaitingNode): string {
  return (
    `the data directory is empty and this node has no permission to bootstrap, so it waits to be added to a cluster: run "${addCommand(waiting)}" against any running member. ` +
    'If all members have lost their disks, the old holders may still run: see docs/operations/recovery.md. ' +
    `For the first start of a new cluster, ${ALLOW_BOOTSTRAP}`
  );
}

function addCommand(waiting: WaitingNode): string {
  return `fencepost member add ${waiting.self.node} ${ownAddress(waiting)}`;
}

/** Without the address, the command would wait at the member's old host, which may be gone. */
function replaceCommand(waiting: WaitingNode): string {
  return `fencepost member replace ${waiting.self.node} ${ownAddress(waiting)}`;
}

function ownAddress({ self, members }: WaitingNode): string {
  return members.find(({ node }) => node === self.node)?.peerAddress ?? 'HOST:PORT';
}

/**
 * Returns advice for the case that only a minority holds the record. A minority cannot have granted a lease on its own,
 * so only then may the advice include emptying all directories.
 */
function fewHolders(
  { members, stateDigest }: Genesis,
  incarnation: Incarnation | '',
  responses: readonly FormRequest[],
): string | undefined {
  const holders = responses.filter(({ hello }) => hello.incarnation === incarnation).length;
  const majority = Math.floor(members.length / 2) + 1;
  if (responses.length < members.length - 1 || holders >= majority) return undefined;
  const restore = stateDigest === '' ? '' : ', restore the backup into each,';
  return (
    `Only ${holders} of ${members.length} members hold its bootstrap record. If the cluster has ever run, leases may still be live: keep the surviving directory, and put the old disks back or run fencepost recover on it. ` +
    `Only if its first bootstrap was interrupted, so that nothing was granted, empty the data directories of all members${restore} and bootstrap again`
  );
}

/** Names the peers that bootstrap is waiting for. Returns '' if there are none. */
export function waitingForPeers(unresponsive: readonly NodeId[], notBootstrapping: readonly NodeId[]): string {
  const waits = [
    ...(unresponsive.length > 0 ? [`for ${unresponsive.join(', ')} to respond`] : []),
    ...(notBootstrapping.length > 0
      ? [`for ${notBootstrapping.join(', ')} to get --form or a permit, and to find no running cluster`]
      : []),
  ];
  return waits.length === 0 ? '' : `bootstrap is waiting ${waits.join(' and ')}`;
}
