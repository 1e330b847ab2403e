/** Calls that need no leader: what this node knows, stamped with what it has applied. */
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
import { revisionAt } from '../../base/revision.js';
import { leaseOf, listNames, queueOf } from '../../lease/lookup.js';
import { sameMember } from '../../raft/member.js';
import { commitIndex, followers, isMember, lastIndex, leaderOf, roleName, stableIndex } from '../../raft/view.js';
import { deadlineOf } from '../expiry/clock.js';
import { coolDownLeftMs } from '../expiry/cool-down.js';
import { historyAlarms } from '../health/alarms.js';
import { directoryAlarms } from '../health/failure-detector.js';
import { limitsAlarm, sharedLimits } from '../limits.js';
import { configurationInForce, listedMembers } from '../membership/current.js';
import type { Context } from '../state.js';
import type { CallResult } from '../types.js';
import { domainBytes } from './sizes.js';
import { leaseState, leaseView, waiterView } from './views.js';

/** The response to a cheap local call; undefined for any other. */
export function answerHere(context: Context, call: Call): CallResult | undefined {
  const answer = answerFor(context, call);
  if (answer === undefined) return undefined;
  return { type: 'answer', answer, revision: revisionAt(context.genesis.history, context.applied) };
}

function answerFor(context: Context, call: Call): Answer | undefined {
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
    case 'changeMembers':
      return undefined;
  }
}

/** One domain with its waiters. */
export function domainAnswer(context: Context, domain: Domain): GetAnswer {
  const waiters = queueOf(context.lease, domain).slice(0, SHOWN_WAITERS).map(waiterView);
  return { type: 'get', ...domainView(context, domain), waiters };
}

/** A page of domains. It ends at `pageSize` domains or at the byte budget, but never before its first domain. */
export function listAnswer(context: Context, { prefix, after, pageSize }: ListCall): ListAnswer {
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

/** The state of one domain, name or slot; times left only where this node is the leader that measures them. */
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
  const { history } = genesis;
  return {
    type: 'getStatus',
    node: options.self.node,
    leader: leaderOf(raft)?.node,
    role: roleName(raft),
    term: raft.hard.term,
    base: history.base,
    lastRevision: revisionAt(history, lastIndex(raft)),
    durableRevision: revisionAt(history, stableIndex(raft)),
    committedRevision: revisionAt(history, commitIndex(raft)),
    appliedRevision: revisionAt(history, context.applied),
    members: memberViews(context),
    alarms: [
      ...context.alarms.values(),
      ...historyAlarms(context),
      ...noMemberAlarm(context),
      ...directoryAlarms(context),
      ...holdAlarm(context),
      ...otherLimits(context),
    ],
    limits: sharedLimits(context.lease.limits),
  };
}

/** How long grants are still held back, as the leader that counts it knows. */
function holdAlarm({ lease, leadership, genesis, time }: Context): readonly string[] {
  if (!lease.holding || leadership?.ready === undefined) return [];
  const left = Math.max(0, Math.ceil(genesis.holdMs - (time.nowMs - leadership.ready.since)));
  return [
    `nothing is granted for ${left} ms more: the history was begun with a hold, because holders of an earlier one may live`,
  ];
}

function otherLimits({ options, lease }: Context): readonly string[] {
  const alarm = limitsAlarm(options.limits, lease.limits);
  return alarm === undefined ? [] : [alarm];
}

/** Everybody whom the configuration in force lists; a leader alone knows who is reachable and who lags. */
export function memberViews(context: Context): MemberView[] {
  const { raft, options } = context;
  const { voters, outgoing } = configurationInForce(context);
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

/** What to do about a node that belongs to a history and is no member of it, as far as it knows or was told. */
function noMemberAlarm({ raft, options }: Context): readonly string[] {
  const { node, directory } = options.self;
  if (isMember(raft)) return [];
  return [
    `${node} is no member with this data directory (${directory}): it does not vote, nor does it serve for long. If it was ` +
      `removed, stop it and delete the directory; if its disk was replaced, fencepost member replace ${node} lets it take ` +
      'the place of the old one; if it was added just now, it waits for the leader',
  ];
}
