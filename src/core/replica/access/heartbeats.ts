/**
 * Heartbeats tell the leader each follower's access file, and tell each follower whether its rules are current. The
 * response names a time on the follower's own clock, so a heartbeat that was delayed confirms nothing newer.
 */
import { ACCESS_RULES_VERSION } from '../../../base/cluster-version.js';
import type { AccessReport, AccessResponse } from '../../../base/generated/internal.js';
import { ZERO_REVISION } from '../../../base/revision.js';
import { keyOf } from '../../raft/member.js';
import type { Heartbeat, HeartbeatReply, Message } from '../../raft/types.js';
import { peerView } from '../peers/state.js';
import type { Context, Leadership } from '../state.js';
import { isReplicating } from './adoption.js';
import { enforcedRules } from './state.js';

/** What a reply without a report means. */
const WITHOUT_RULES: AccessReport = { digest: '', since: ZERO_REVISION, sentAt: 0, rules: undefined, isEdited: false };

/** Adds a follower's report to a heartbeat reply, or the leader's response to a heartbeat. */
export function withAccess(context: Context, message: Message): Message {
  if (message.type === 'heartbeatReply' && enforcedRules(context.access) !== undefined)
    return { ...message, access: takeReport(context) };
  if (message.type !== 'heartbeat') return message;
  const access = takeResponse(context, message);
  return access === undefined ? message : { ...message, access };
}

function takeReport({ access, lease, time }: Context): AccessReport {
  const rules = access.owesRules ? access.file?.stored : undefined;
  access.owesRules = false;
  const since = lease.access?.since ?? ZERO_REVISION;
  return {
    digest: access.file?.stored.digest ?? '',
    since,
    sentAt: Math.floor(time.nowMs),
    rules,
    isEdited: access.isEdited,
  };
}

function takeResponse(context: Context, { to }: Heartbeat): AccessResponse | undefined {
  const { leadership, access, lease, time } = context;
  if (leadership === undefined || leadership.access.reports.size === 0) return undefined;
  const key = keyOf(to);
  const report = leadership.access.reports.get(key);
  if (report === undefined) return undefined;
  const wantsRules = leadership.access.asks === key;
  if (wantsRules) leadership.access.asks = undefined;
  // The report was sent before now, so the difference is not later than the leader's own confirmation.
  const currentAt = Math.floor(report.sentAt - (time.nowMs - access.currentAt));
  const isKnown = leadership.access.isSettled && currentAt >= 0 && !enforcesOtherFile(context, leadership, report);
  return { since: lease.access?.since ?? ZERO_REVISION, currentAt: isKnown ? currentAt : undefined, wantsRules };
}

/** Until the cluster has rules, a follower enforces its own file, for which the leader can vouch only if it has the same. */
function enforcesOtherFile(context: Context, leadership: Leadership, { digest }: AccessReport): boolean {
  const { file, cluster } = context.access;
  return (
    cluster === undefined && file !== undefined && file.stored.digest !== digest && isReplicating(context, leadership)
  );
}

/** Records the report in a reply of the current term. */
export function noteAccessReport(context: Context, { from, term, access: sent }: HeartbeatReply): void {
  const { leadership, time } = context;
  if (leadership?.term !== term || (sent ?? enforcedRules(context.access)) === undefined) return;
  const access = sent ?? WITHOUT_RULES;
  const { reports } = leadership.access;
  const key = keyOf(from);
  const last = reports.get(key);
  reports.set(key, { ...access, rules: undefined, receivedAt: time.nowMs });
  leadership.access.fetched = access.rules ?? leadership.access.fetched;
  if (last?.digest !== access.digest || last.since !== access.since || access.rules !== undefined)
    leadership.access.hasNews = true;
}

/** Records what a heartbeat says about this member's rules. Call it after the Raft core has seen the heartbeat. */
export function noteAccessResponse(context: Context, { from, term, access: response }: Heartbeat): void {
  const { access, lease, peers, raft, time } = context;
  if (term !== raft.hard.term) return;
  if (response === undefined) {
    // Such a leader, of 0.8.0 for example, replicates no rules.
    const isOlder = (peerView(peers, from.node)?.maxClusterVersion ?? Infinity) < ACCESS_RULES_VERSION;
    if (isOlder && lease.clusterVersion < ACCESS_RULES_VERSION) access.currentAt = time.nowMs;
    return;
  }
  access.owesRules ||= response.wantsRules;
  const { since, currentAt = Infinity } = response;
  // A time in the future is from the clock of this node's previous process.
  if (since === (lease.access?.since ?? ZERO_REVISION) && currentAt <= time.nowMs)
    access.currentAt = Math.max(access.currentAt, currentAt);
}
