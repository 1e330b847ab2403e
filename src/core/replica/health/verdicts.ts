/** Turns the evidence about each member into one verdict. `base/verdict.ts` lists the conditions. */
import type { NodeId } from '../../../base/ids.js';
import { CAUGHT_UP_ENTRIES } from '../../../base/limits.js';
import {
  type Ailment,
  type Condition,
  EVIDENCE_MS,
  EVIDENCE_WAIT_MS,
  failsHalfway,
  type Verdict,
} from '../../../base/verdict.js';
import { KEPT_GAPS } from '../../raft/evidence.js';
import { sameMember } from '../../raft/member.js';
import type { Member, Message } from '../../raft/types.js';
import { type FollowerView, followers, isLeader, lastIndex } from '../../raft/view.js';
import { peerView } from '../peers/state.js';
import { hasBadDisk } from '../repair/state.js';
import type { Context } from '../state.js';
import { hasAlarm } from './alarms.js';
import { DESCRIPTORS_ALARM } from './descriptors.js';
import { diskIsLow } from './disk-space.js';
import { diskReportOf } from './disk-test.js';
import { slowDiskAlarm } from './watchdog.js';

/** Adds this node's ailment to a heartbeat reply. */
export function withAilment(context: Context, message: Message): Message {
  if (message.type !== 'heartbeatReply') return message;
  const ailment = ownAilment(context);
  return ailment === undefined ? message : { ...message, ailment };
}

function ownAilment(context: Context): Ailment | undefined {
  if (hasAlarm(context, DESCRIPTORS_ALARM)) return 'no_descriptors';
  if (hasBadDisk(context.repair)) return 'damaged_disk';
  return context.health.watchdog.stalled || slowDiskAlarm(context) !== undefined ? 'slow_disk' : undefined;
}

/**
 * Returns this node's verdict on `member`. A leader has one for every member. A follower has one only for a member to which
 * its own path has failed, because that path is needed once the leader is gone.
 */
export function verdictOn(context: Context, member: Member): Verdict | undefined {
  const { raft, options } = context;
  const { node } = member;
  if (!isLeader(raft)) {
    if (latePathMs(context, node) < EVIDENCE_MS)
      return peerView(context.peers, node)?.path === 'late'
        ? { condition: 'unproven', reason: reasonOf('unproven', node) }
        : undefined;
    const reason = `${options.self.node} and ${node} exchange no large messages: check the network and the MTU between them`;
    return { condition: 'no_large_messages', reason };
  }
  const follower = followers(raft).find((each) => sameMember(each.member, member));
  const found = follower === undefined ? (ownAilment(context) ?? 'working') : conditionOf(context, follower);
  const isFull = (follower ?? raft).diskLow && diskIsLow(context);
  const condition = found === 'working' && isFull ? 'full_disk' : found;
  return { condition, reason: reasonOf(condition, node) };
}

/** Returns the verdict on each member, or nothing if this node does not lead. */
export function leaderVerdicts(context: Context): (Verdict & { readonly node: NodeId })[] {
  if (!isLeader(context.raft)) return [];
  const members = [context.options.self, ...followers(context.raft).map(({ member }) => member)];
  return members.flatMap((member) => {
    const verdict = verdictOn(context, member);
    return verdict === undefined ? [] : [{ node: member.node, ...verdict }];
  });
}

/** Returns the followers of this leader that fail halfway. Each reason is an alarm. */
export function impairedMembers(context: Context): { readonly member: Member; readonly reason: string }[] {
  return followers(context.raft).flatMap(({ member }) => {
    const verdict = verdictOn(context, member);
    return verdict !== undefined && failsHalfway(verdict) ? [{ member, reason: verdict.reason }] : [];
  });
}

function conditionOf(context: Context, follower: FollowerView): Condition {
  const { raft, options, peers } = context;
  const { node } = follower.member;
  const lasts = (ticks: number): boolean => ticks * options.tickMs >= EVIDENCE_MS;
  // A long election timeout allows long gaps between heartbeats.
  if (!follower.active && lasts(follower.silentTicks)) return 'silent';
  const view = peerView(peers, node);
  if (view?.ailment === 'no_descriptors' && follower.active) return view.ailment;
  if (isUnsteady(context, follower)) return 'unsteady';
  if (!follower.active || !lasts(follower.contactTicks)) return 'unproven';
  if (latePathMs(context, node) >= EVIDENCE_MS) return 'no_large_messages';
  if (lasts(follower.stalledTicks) || failsDiskTest(context, follower)) return 'stuck';
  if (follower.needsSnapshot || lastIndex(raft) - follower.match > CAUGHT_UP_ENTRIES) return 'catching_up';
  const isShaky = view?.path === 'late' || view?.path === 'recovering';
  // A very slow disk never keeps up for long. Unlike one that hangs, it has moments at which no write is overdue.
  const writesSlowly = view?.ailment === 'slow_disk' && follower.stalledTicks < raft.options.electionMaxTicks;
  const keepsUp = lasts(follower.keptUpTicks) || writesSlowly;
  return isShaky || !keepsUp ? 'unproven' : (view?.ailment ?? 'working');
}

/** Whether a member in steady contact has left a test of its disk unanswered for as long as a verdict needs. */
function failsDiskTest(context: Context, { member, contactTicks, keptUpTicks }: FollowerView): boolean {
  const { options, time } = context;
  const passed = diskReportOf(context, member)?.passed ?? time.nowMs;
  const unprovenMs = Math.min(time.nowMs - passed, Math.min(contactTicks, keptUpTicks) * options.tickMs);
  return unprovenMs >= (options.diskTestMs ?? Infinity) + EVIDENCE_MS;
}

/**
 * Whether the member has had three gaps in quick succession, and no long contact since. A lossy link often works for a few
 * seconds by chance, so such a member needs more evidence than one that has had a hiccup or a restart.
 */
function isUnsteady({ options, peers, time }: Context, follower: FollowerView): boolean {
  const processAgeMs = time.nowMs - (peerView(peers, follower.member.node)?.bootSeenAt ?? -Infinity);
  // A gap that began before the member's process did was a restart, or concerned an earlier process.
  const gaps = follower.gaps.filter(({ ticksAgo }) => ticksAgo * options.tickMs < processAgeMs);
  const [first] = gaps;
  if (first === undefined || gaps.length < KEPT_GAPS) return false;
  const sinceGapsTicks = follower.contactTicks + follower.silentTicks;
  const betweenGapsTicks = first.ticksAgo - sinceGapsTicks - gaps.reduce((sum, { ticks }) => sum + ticks, 0);
  return Math.max(betweenGapsTicks, sinceGapsTicks) * options.tickMs < EVIDENCE_WAIT_MS;
}

/** Returns for how long the path to `node` has not been steady, if its latest echo is late. Otherwise returns 0. */
function latePathMs({ peers, time }: Context, node: NodeId): number {
  const view = peerView(peers, node);
  return view?.path === 'late' ? time.nowMs - (view.pathShakySince ?? time.nowMs) : 0;
}

function reasonOf(condition: Condition, node: NodeId): string {
  switch (condition) {
    case 'working':
      return '';
    case 'unproven':
      return `${node} has not yet worked for ${EVIDENCE_MS / 1_000} s without a gap: wait, or check its load and its network`;
    case 'catching_up':
      return `${node} is still catching up: wait until fencepost member list shows no lag`;
    case 'silent':
      return `${node} is down: the leader does not hear from it; check its log and its peer address`;
    case 'unsteady':
      return `${node} keeps losing contact with the leader: check for packet loss, a flapping link and pauses of either process`;
    case 'no_large_messages':
      return `${node} receives heartbeats, but no large messages: check the MTU and the bandwidth of its link`;
    case 'stuck':
      return `${node} receives heartbeats, but stores no entries: check its log, its disk and its connections`;
    case 'full_disk':
      return `${node} is below the free-disk limit, so the cluster grants no new leases: free some space`;
    case 'slow_disk':
      return `${node} has a slow disk: use a faster one`;
    case 'damaged_disk':
      return `${node} has found damage on its disk: see its alarm`;
    case 'no_descriptors':
      return `${node} has no file descriptors left: raise its limit of open files`;
  }
}
