/** Builds responses from this node's own state. The leader also uses them for linearizable reads. */
import {
  type DomainView,
  type GetAnswer,
  type GetStatusAnswer,
  type MemberView,
  type ListAnswer,
  type ListCall,
  SHOWN_WAITERS,
} from '../../../base/api.js';
import type { Domain } from '../../../base/ids.js';
import { MAX_PAGE_SIZE } from '../../../base/limits.js';
import type { ListSemaphoresAnswer, ListSemaphoresCall } from '../../../base/semaphores.js';
import { leaseOf, listNames, listSemaphores, queueOf } from '../../lease/lookup.js';
import { asPresented, firstShare, sharesOf } from '../../lease/shares.js';
import { commitIndex, isMember, lastIndex, leaderOf, roleName, stableIndex } from '../../raft/view.js';
import { accessAlarm } from '../access/alarm.js';
import { grantFreezeAlarm, leaseLeftMs } from '../expiry/tracking.js';
import { lostEntryAlarms, raisedAlarms } from '../health/alarms.js';
import { evidenceSince } from '../health/disk-test.js';
import { impairedMembers, verdictOn } from '../health/verdicts.js';
import { slowDiskAlarm } from '../health/watchdog.js';
import { coolDownLeftMs } from '../holds/cool-down.js';
import { explainedLeaseView } from '../lifelines/status.js';
import { limitsAlarm, sharedLimits } from '../limits.js';
import { memberViews } from '../membership/current.js';
import { directoryAlarms } from '../peers/failure-detector.js';
import { loggedRevisionOf, revisionOf } from '../revisions/mapping.js';
import type { Context } from '../state.js';
import { domainBytes } from './sizes.js';
import { waiterView } from './views.js';

/** One domain with its waiters. */
export function getResponse(context: Context, domain: Domain): GetAnswer {
  const waiters = queueOf(context.lease, domain).slice(0, SHOWN_WAITERS).map(waiterView);
  return { type: 'get', ...domainView(context, domain), waiters };
}

/** A page of domains. It ends at `pageSize` domains or at the byte budget, but never before its first domain. */
export function listResponse(context: Context, { prefix, after, pageSize }: ListCall): ListAnswer {
  const names = listNames(context.lease, prefix, after, pageSize + 1);
  const domains: DomainView[] = [];
  let bytes = 0;
  for (const name of names.slice(0, pageSize)) {
    const view = domainView(context, name);
    bytes += domainBytes(view);
    if (bytes > context.options.maxPageBytes && domains.length > 0) break;
    domains.push(view);
  }
  return { type: 'list', domains, next: names.length > domains.length ? (domains.at(-1)?.domain ?? '') : '' };
}

/** A page of semaphores. */
export function semaphoresResponse({ lease }: Context, { prefix, after }: ListSemaphoresCall): ListSemaphoresAnswer {
  const found = listSemaphores(lease, prefix, after, MAX_PAGE_SIZE + 1);
  const semaphores = found.slice(0, MAX_PAGE_SIZE);
  return {
    type: 'listSemaphores',
    semaphores,
    next: found.length > MAX_PAGE_SIZE ? (semaphores.at(-1)?.name ?? '') : '',
  };
}

/**
 * Returns the state of one domain, semaphore or slot. Only the leader has timers; other nodes report 0 ms remaining.
 */
export function domainView(context: Context, domain: Domain): DomainView {
  const lease = leaseOf(context.lease, domain);
  // A client that knows no shared leases must not take the domain for free.
  const share = firstShare(context.lease, domain);
  const shown = share === undefined ? lease : asPresented(share);
  const held = lease === undefined ? sharesOf(context.lease, domain) : [lease];
  return {
    domain,
    lease: shown && explainedLeaseView(context, shown),
    leftMs: Math.max(0, ...held.map((each) => leaseLeftMs(context, each))),
    queueLength: queueOf(context.lease, domain).length,
    coolDownLeftMs: coolDownLeftMs(context, domain),
  };
}

/** This node's response to GetStatus. */
export function statusResponse(context: Context): GetStatusAnswer {
  const { raft, options, genesis } = context;
  return {
    type: 'getStatus',
    node: options.self.node,
    leader: leaderOf(raft)?.node,
    role: roleName(raft),
    term: raft.hard.term,
    base: genesis.numbering.base,
    lastRevision: loggedRevisionOf(context, lastIndex(raft)),
    durableRevision: loggedRevisionOf(context, stableIndex(raft)),
    committedRevision: revisionOf(context, commitIndex(raft)),
    appliedRevision: context.lease.revision,
    members: memberViews(context).map((view) => withVerdict(context, view)),
    alarms: [
      ...raisedAlarms(context),
      slowDiskAlarm(context),
      ...lostEntryAlarms(context),
      ...impairedMembers(context).map(({ reason }) => reason),
      notMemberAlarm(context),
      ...directoryAlarms(context),
      grantFreezeAlarm(context),
      limitsAlarm(options.limits, context.lease.limits),
      accessAlarm(context),
    ].filter((alarm) => alarm !== undefined),
    limits: sharedLimits(context.lease.limits),
    clusterVersion: { current: context.lease.clusterVersion, max: options.maxClusterVersion },
  };
}

/** The age that a status shows for a member without evidence. */
const MAX_AGE_MS = 2 ** 31 - 1;

function withVerdict(context: Context, view: MemberView): MemberView {
  const { node, directory } = view;
  const verdict = directory && verdictOn(context, { node, directory });
  if (directory === undefined || verdict === undefined) return view;
  const since = context.leadership && evidenceSince(context, { node, directory });
  if (since === undefined) return { ...view, verdict };
  const evidenceAgeMs = Math.min(MAX_AGE_MS, Math.max(0, Math.ceil(context.time.nowMs - since)));
  return { ...view, verdict, evidenceAgeMs };
}

/** Tells the operator what to do if this node has the cluster's Genesis but is not a member, as far as it knows. */
function notMemberAlarm({ raft, options }: Context): string | undefined {
  const { node, directory } = options.self;
  if (isMember(raft)) return undefined;
  return (
    `${node} is not a member with this data directory (${directory}): it does not vote and will stop serving. If it was ` +
    `removed, stop it and delete the directory, and likewise if another host replaced it; if its disk is new, run fencepost member replace ${node}; ` +
    'if it was just added, it is waiting for the leader'
  );
}
