/**
 * The leader's part in the repair of another node. It keeps asking the recorded address of each silent member who runs
 * there. If that process has a new directory and asks for a repair, the leader takes the steps of `member replace`. Each
 * step is a configuration entry, so only a working majority of the present voters can take it.
 *
 * A node never tells the leader where it runs. A process at any other address, and one whose node is no longer listed, is
 * therefore never asked, and takes nobody's place.
 */
import type { NodeId } from '../../../base/ids.js';
import { followers, membershipOf } from '../../raft/view.js';
import { isChanging, plannedStep, proposeChange } from '../membership/change.js';
import { listedMembers, otherNodes } from '../membership/current.js';
import { noteRepairs } from '../peers/evidence.js';
import { peerView } from '../peers/state.js';
import { type Context, type Leadership, log } from '../state.js';
import type { Event, ListedMember } from '../types.js';

/** A repair runs alone for this many maximum election timeouts. One that takes longer may never end. */
export const REPAIR_TURN_TIMEOUTS = 10;

/** Asks for the identity of each node that may need a repair. */
export function lookForRepairs(context: Context, { repair }: Leadership): void {
  const { options, time, raft } = context;
  if (options.autoRepair !== true || time.nowMs < repair.lookAt) return;
  repair.lookAt = time.nowMs + options.electionMaxMs;
  // A repair may have begun earlier in this step.
  updateRepairTurns(context);
  for (const { node, peerAddress } of suspects(context)) {
    if (repair.asked.has(node) || peerAddress === '') continue;
    repair.asked.set(node, { peerAddress, since: membershipOf(raft).index });
    context.out.push({ type: 'identify', node, peerAddress });
  }
}

/**
 * Begins and ends the turns after a change of the members. Followers count them too, because frequent elections would
 * otherwise give a stuck repair one turn after another.
 */
export function updateRepairTurns(context: Context): void {
  const { options, time, repair } = context;
  const { turnEnds } = repair;
  const nodes = listedMembers(context).map(({ node }) => node);
  const unfinished = nodes.filter((node, at) => nodes.indexOf(node) !== at);
  for (const node of turnEnds.keys()) if (!unfinished.includes(node)) turnEnds.delete(node);
  for (const node of unfinished)
    if (!turnEnds.has(node)) turnEnds.set(node, time.nowMs + REPAIR_TURN_TIMEOUTS * options.electionMaxMs);
}

/** Returns the nodes that are being replaced. Unless one of them has its turn, also returns the silent nodes. */
function suspects(context: Context): readonly ListedMember[] {
  const { time, raft, repair } = context;
  const { turnEnds } = repair;
  const others = otherNodes(context);
  const unfinished = others.filter(({ node }) => turnEnds.has(node));
  if (turnEnds.values().some((endsAt) => time.nowMs < endsAt)) return unfinished;
  const silent = followers(raft).filter(({ active }) => !active);
  return others.filter(({ node }) => turnEnds.has(node) || silent.some(({ member }) => member.node === node));
}

/** Takes the next step of a repair, if the process that has responded needs one. */
export function continueRepair(context: Context, event: Extract<Event, { type: 'identified' }>): void {
  const { leadership } = context;
  const { node, peerAddress, outcome: found } = event;
  const asked = leadership?.repair.asked.get(node);
  if (leadership === undefined || asked?.peerAddress !== peerAddress) return;
  leadership.repair.asked.delete(node);
  // Another change may have begun meanwhile, or have given the node a newer directory than the one in the response.
  if (found.type === 'failed' || asked.since !== membershipOf(context.raft).index || isChanging(leadership)) return;
  const { repairCause: cause } = found;
  const isListed = listedMembers(context).some((each) => each.node === node && each.directory === found.directory);
  // An unlisted directory that does not ask may be that of a replaced host.
  if (cause === undefined && !isListed) return;
  // Nobody waits for a repair's response, so the regular tests of the disks are its evidence.
  const testedSince = context.time.nowMs - 2 * (context.options.diskTestMs ?? 0);
  const next = plannedStep(
    context,
    { change: { type: 'replace', node, peerAddress }, force: false },
    found,
    testedSince,
  );
  if (next.type === 'refuse') logObstacle(context, leadership, node, next.progress);
  if (next.type !== 'reconfigure') return;
  if (cause !== undefined) noteRepairs(context, node);
  const unable = nodesWithoutRepairs(context).join(', ');
  if (unable === '')
    proposeChange(context, leadership, next.to, { by: 'repair', change: `replace ${node}`, ...(cause && { cause }) });
  else
    logObstacle(context, leadership, node, `autoRepair is not on at ${unable}: run fencepost member replace ${node}`);
}

/**
 * Returns the other nodes that lack the setting. One that has never connected to this process is not among them, or one dead
 * node would block all repairs.
 */
export function nodesWithoutRepairs(context: Readonly<Context>): NodeId[] {
  return otherNodes(context).flatMap(({ node }) => (peerView(context.peers, node)?.repairs === false ? [node] : []));
}

function logObstacle(context: Context, { repair }: Leadership, node: NodeId, reason: string): void {
  if (repair.obstacle === reason) return;
  repair.obstacle = reason;
  log(context, 'warn', 'a node cannot be repaired', { peer: node, reason });
}
