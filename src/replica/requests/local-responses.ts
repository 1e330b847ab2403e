/** Builds responses from this node's own state. The leader also uses them for linearizable reads. */
import {
  type Answer,
  type Call,
  type DomainView,
  type GetAnswer,
  type GetStatusAnswer,
  type ListAnswer,
  type ListCall,
  type MemberView,
  SHOWN_WAITERS,
} from '../../base/api.js';
import type { Domain } from '../../base/ids.js';
import { MAX_PAGE_SIZE } from '../../base/limits.js';
import type { ListSemaphoresAnswer, ListSemaphoresCall } from '../../base/semaphores.js';
import { leaseOf, listNames, listSemaphores, queueOf } from '../../lease/lookup.js';
import { sameMember } from '../../raft/member.js';
import { commitIndex, followers, isMember, lastIndex, leaderOf, roleName, stableIndex } from '../../raft/view.js';
import { deadlineOf } from '../expiry/clock.js';
import { coolDownLeftMs } from '../expiry/cool-down.js';
import { freezeLeftMs } from '../expiry/holds.js';
import { historyAlarms } from '../health/alarms.js';
import { directoryAlarms } from '../health/failure-detector.js';
import { slowDiskAlarm } from '../health/watchdog.js';
import { limitsAlarm, sharedLimits } from '../limits.js';
import { currentConfiguration, listedMembers } from '../membership/current.js';
import { loggedRevisionOf, revisionOf } from '../revisions/mapping.js';
import type { Context } from '../state.js';
import type { CallResult } from '../types.js';
import { domainBytes } from './sizes.js';
import { leaseState, leaseView, waiterView } from './views.js';

/** The response to a cheap local call; undefined for any other. */
export function localResult(context: Context, call: Call): CallResult | undefined {
  const answer = localResponse(context, call);
  if (answer === undefined) return undefined;
  return { type: 'answer', answer, revision: context.lease.revision };
}

function localResponse(context: Context, call: Call): Answer | undefined {
  switch (call.type) {
    case 'getStatus':
      return status(context);
    case 'verify':
      if (call.freshness !== 'local') return undefined;
      return { type: 'verify', outcome: leaseState(context.lease, call.lease) };
    case 'get':
    case 'list':
    case 'getStateHash':
    case 'acquire':
    case 'renew':
    case 'release':
    case 'withdraw':
    case 'forceRelease':
    case 'transferLeadership':
    case 'changeLimits':
    case 'changeSemaphore':
    case 'listSemaphores':
    case 'changeMembers':
      return undefined;
  }
}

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
function domainView(context: Context, domain: Domain): DomainView {
  const lease = leaseOf(context.lease, domain);
  const { leadership, time } = context;
  const { nowMs } = time;
  const deadline = lease === undefined || leadership === undefined ? undefined : deadlineOf(leadership.clock, lease);
  return {
    domain,
    lease: lease === undefined ? undefined : leaseView(lease),
    leftMs: Math.max(0, Math.ceil((deadline ?? nowMs) - nowMs)),
    queueLength: queueOf(context.lease, domain).length,
    coolDownLeftMs: coolDownLeftMs(context, domain),
  };
}

function status(context: Context): GetStatusAnswer {
  const { raft, options, genesis } = context;
  return {
    type: 'getStatus',
    node: options.self.node,
    leader: leaderOf(raft)?.node,
    role: roleName(raft),
    term: raft.hard.term,
    base: genesis.history.base,
    lastRevision: loggedRevisionOf(context, lastIndex(raft)),
    durableRevision: loggedRevisionOf(context, stableIndex(raft)),
    committedRevision: revisionOf(context, commitIndex(raft)),
    appliedRevision: context.lease.revision,
    members: memberViews(context),
    alarms: [
      ...context.alarms.values(),
      ...slowDiskAlarm(context),
      ...historyAlarms(context),
      ...notMemberAlarm(context),
      ...directoryAlarms(context),
      ...grantFreezeAlarm(context),
      ...otherLimits(context),
    ],
    limits: sharedLimits(context.lease.limits),
    clusterVersion: { current: context.lease.clusterVersion, max: options.maxClusterVersion },
  };
}

/** Reports the remaining time of the grant freeze. Only the leader's count decides it. */
function grantFreezeAlarm(context: Context): readonly string[] {
  if (!context.lease.holding || context.leadership?.ready === undefined) return [];
  const left = Math.max(0, Math.ceil(freezeLeftMs(context)));
  return [
    `grants are frozen for ${left} ms more: the cluster was restored, or bootstrapped with --hold-ms, because holders from an earlier incarnation may still be active`,
  ];
}

function otherLimits({ options, lease }: Context): readonly string[] {
  const alarm = limitsAlarm(options.limits, lease.limits);
  return alarm === undefined ? [] : [alarm];
}

/** Returns the members of the current configuration. Only the leader knows their reachability and lag. */
export function memberViews(context: Context): MemberView[] {
  const { raft, options } = context;
  const { voters, outgoing } = currentConfiguration(context);
  const seen = followers(raft);
  const last = lastIndex(raft);
  return listedMembers(context).map(({ node, directory, peerAddress }) => {
    const member = { node, directory };
    const peer = seen.find((each) => sameMember(each.member, member));
    return {
      ...member,
      peerAddress,
      voter: [...voters, ...outgoing].some((voter) => sameMember(voter, member)),
      reachable: sameMember(member, options.self) || (peer?.active ?? false),
      lag: peer === undefined ? 0 : Math.max(0, last - peer.match),
    };
  });
}

/** Tells the operator what to do if this node has the cluster's Genesis but is not a member, as far as it knows. */
function notMemberAlarm({ raft, options }: Context): readonly string[] {
  const { node, directory } = options.self;
  if (isMember(raft)) return [];
  return [
    `${node} is not a member with this data directory (${directory}): it does not vote and will stop serving. If it was ` +
      `removed, stop it and delete the directory; if its disk was replaced, run fencepost member replace ${node}; ` +
      'if it was just added, it is waiting for the leader',
  ];
}
