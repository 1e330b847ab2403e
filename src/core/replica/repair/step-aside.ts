/**
 * A node with a bad disk gives up what the others can do without. It transfers its leadership, because it may be unable to
 * grant, or to send a snapshot. If its disk is failing, it also stops, but only when its leader says that it can be spared.
 */
import { CAUGHT_UP_ENTRIES } from '../../../base/limits.js';
import { sameMember } from '../../raft/member.js';
import { step } from '../../raft/raft.js';
import type { Heartbeat, Member, Message } from '../../raft/types.js';
import { followers, lastIndex, leaderOf, membershipOf } from '../../raft/view.js';
import { checkpointBefore } from '../expiry/before-transfer.js';
import { verdictOn } from '../health/verdicts.js';
import { peerView } from '../peers/state.js';
import type { Context, Leadership } from '../state.js';
import { hasBadDisk } from './state.js';

/** A transfer delays grants, so one that fails is repeated only after this many maximum election timeouts. */
const RESIGN_TIMEOUTS = 5;

/** Whether this node, as a leader, could not do all that its clients and its followers need. */
export function isUnfitToLead({ repair, raft }: Context): boolean {
  return hasBadDisk(repair) || raft.diskLow;
}

/** Transfers the leadership of a node that is unfit to lead, if some voter would do better. */
export function resignIfUnfit(context: Context, leadership: Leadership): void {
  const { options, time, raft } = context;
  if (!isUnfitToLead(context) || time.nowMs < leadership.repair.resignAt) return;
  const to = successor(context, leadership.repair.triedLast);
  if (to === undefined) return;
  // A leader without space grants nothing, so a failed transfer costs nothing.
  leadership.repair.resignAt = time.nowMs + (raft.diskLow ? 1 : RESIGN_TIMEOUTS) * options.electionMaxMs;
  leadership.repair.triedLast = to;
  checkpointBefore(context, leadership, () => {
    step(raft, { type: 'transfer', to });
  });
}

/** If all disks are as bad, there is no successor, and the leadership stays where it is. */
function successor({ raft, peers, options }: Context, triedLast: Member | undefined): Member | undefined {
  const able = followers(raft).filter(({ member, voter, active, diskLow, match, needsSnapshot, contactTicks }) => {
    const view = peerView(peers, member.node);
    // A new leader learns of an ailment only from the reply to a heartbeat.
    const isKnown = active && contactTicks * options.tickMs > options.heartbeatMs;
    const isCaughtUp = match > 0 && !needsSnapshot && lastIndex(raft) - match <= CAUGHT_UP_ENTRIES;
    return voter && isKnown && isCaughtUp && !diskLow && view?.ailment === undefined && view?.path !== 'late';
  });
  const ranked = able.sort((left, right) => right.match - left.match).map(({ member }) => member);
  return ranked.find((member) => !sameMember(triedLast, member)) ?? ranked[0];
}

/**
 * Marks the heartbeat to a follower with a bad disk if a majority works without it. A member with a bad disk never counts as
 * working, so two of them cannot each be spared because of the other.
 */
export function withSpared(context: Context, message: Message): Message {
  if (message.type !== 'heartbeat' || peerView(context.peers, message.to.node)?.ailment !== 'damaged_disk')
    return message;
  const { configuration, settled } = membershipOf(context.raft);
  const others = configuration.voters.filter((voter) => !sameMember(voter, message.to));
  const working = others.filter((voter) => verdictOn(context, voter)?.condition === 'working');
  return settled && 2 * working.length > configuration.voters.length ? { ...message, spared: true } : message;
}

/** Retires a member whose disk is failing, if the heartbeat allows that. Call it after the Raft core has seen the heartbeat. */
export function stopIfSpared(context: Context, { spared, from, term }: Heartbeat): void {
  const { repair, raft } = context;
  if (spared !== true || repair.failing === undefined) return;
  if (term !== raft.hard.term || !sameMember(leaderOf(raft), from)) return;
  context.out.push({ type: 'retire', need: { cause: 'damaged', detail: repair.failing } });
}
