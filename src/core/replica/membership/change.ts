/**
 * Runs membership changes at the leader. The call stays open while the change has to wait, and its next step is planned
 * again after every batch of events. Each step ends in a configuration from which any leader can continue.
 */
import type { ChangeMembersCall } from '../../../base/api.js';
import { EVIDENCE_WAIT_MS } from '../../../base/verdict.js';
import { keyOf } from '../../raft/member.js';
import { step } from '../../raft/raft.js';
import type { Member, MemberAddress, Roster } from '../../raft/types.js';
import { followers, lastIndex, membershipOf } from '../../raft/view.js';
import { checkpointBefore } from '../expiry/before-transfer.js';
import { rolledBackMembers } from '../health/alarms.js';
import { diskReportOf, evidenceSince, testDisks } from '../health/disk-test.js';
import { membersWithoutSpace } from '../health/disk-space.js';
import { impairedMembers } from '../health/verdicts.js';
import { reject, respond } from '../leader/respond.js';
import type { LeaderRequest } from '../leader/state.js';
import { nextEntryVersion } from '../revisions/cluster-version.js';
import { revisionOf } from '../revisions/mapping.js';
import { type Context, type Leadership, log } from '../state.js';
import type { Event, Identity } from '../types.js';
import { listedMembers, memberViews } from './current.js';
import { type MemberFacts, type MemberStep, nextStep, type WantedChange } from './plan.js';
import type { ChangeAudit, MemberWork } from './state.js';

/** Accepts a membership call. A ReadIndex round must have confirmed that this node is the leader. */
export function changeMembers(
  context: Context,
  leadership: Leadership,
  request: LeaderRequest,
  call: ChangeMembersCall,
): void {
  const { unfinished } = leadership.membership;
  // A caller with a short deadline repeats its call, and could otherwise never wait long enough for the evidence.
  const isRepeated =
    unfinished?.change === describe(call) && request.arrivedAt - unfinished.repliedAt < context.options.electionMaxMs;
  const askedAt = isRepeated ? unfinished.askedAt : request.arrivedAt;
  if (!isRepeated && context.options.diskTestMs !== undefined) testDisks(context);
  leadership.membership.work.push({
    request,
    call,
    askedAt,
    asked: undefined,
    found: undefined,
    hasBegunTransfer: false,
  });
}

/** Records the identity that the process at a peer address reported. */
export function handleIdentified(context: Context, event: Extract<Event, { type: 'identified' }>): void {
  for (const work of context.leadership?.membership.work ?? []) {
    if (work.call.change.node === event.node && work.asked === event.peerAddress) work.found = event.outcome;
  }
}

/**
 * Advances every membership call. It runs before the Raft core settles, so a leader that removed itself still responds.
 */
export function advanceMemberWork(context: Context, leadership: Leadership): void {
  if (leadership.membership.work.length === 0 && leadership.membership.change === undefined) return;
  auditChange(context, leadership);
  for (const work of leadership.membership.work) if (!work.request.done) advance(context, leadership, work);
  leadership.membership.work = leadership.membership.work.filter(({ request }) => !request.done);
}

function advance(context: Context, leadership: Leadership, work: MemberWork): void {
  const { request, call } = work;
  const next = plannedStep(context, call, work.found, work.askedAt);
  let { progress } = next;
  switch (next.type) {
    case 'refuse':
      reject(context, request, next.reason, progress);
      return;
    case 'done':
      reply(context, request, true, progress);
      return;
    case 'wait':
      break;
    case 'identify':
      if (work.asked === undefined) {
        work.asked = next.peerAddress;
        context.out.push({ type: 'identify', node: call.change.node, peerAddress: next.peerAddress });
      }
      break;
    case 'transfer':
      if (!work.hasBegunTransfer) {
        work.hasBegunTransfer = true;
        checkpointBefore(context, leadership, () => step(context.raft, { type: 'transfer', to: undefined }));
      }
      break;
    case 'reconfigure': {
      const audit = { by: request.principal.name, change: describe(call) };
      if (proposeChange(context, leadership, next.to, audit)) request.proposed = true;
      else progress = 'a leadership transfer is in progress';
    }
  }
  const { nowMs } = context.time;
  if (nowMs < request.longPollUntil) return;
  // A change may wait much longer for a learner, and must not rest on evidence from its beginning.
  const isRecent = nowMs - work.askedAt < EVIDENCE_WAIT_MS;
  leadership.membership.unfinished = isRecent
    ? { change: describe(call), askedAt: work.askedAt, repliedAt: nowMs }
    : undefined;
  reply(context, request, false, progress);
}

function describe({ change }: WantedChange): string {
  return `${change.type} ${change.node}`;
}

/** Whether an operator's membership call is open. */
export function isChanging({ membership }: Leadership): boolean {
  return membership.work.length > 0;
}

/** Proposes one step of a change. Returns false if the Raft core rejects it. */
export function proposeChange(context: Context, { membership }: Leadership, to: Roster, audit: ChangeAudit): boolean {
  const [effect] = step(context.raft, { type: 'reconfigure', to });
  if (effect?.type === 'proposed') membership.change = audit;
  return effect?.type === 'proposed';
}

/**
 * Returns the next step of a change at this leader. `found` is the identity of the process that the change concerns.
 * The new voters must have synced a write since the time `askedAt`.
 */
export function plannedStep(
  context: Context,
  call: WantedChange,
  found: Identity | undefined,
  askedAt: number,
): MemberStep {
  const { raft, options, genesis } = context;
  const { configuration, index, settled } = membershipOf(raft);
  if (!settled) return { type: 'wait', progress: 'a change is in progress: a majority of the voters must commit it' };
  const members = listedMembers(context);
  // The evidence about the paths takes two seconds, which only a change that lowers the redundancy is worth.
  const provenSince = (member: Member): number | undefined =>
    call.change.type === 'remove' ? evidenceSince(context, member) : diskReportOf(context, member)?.passed;
  // Other changes may be the remedy for full disks.
  const withoutSpace = call.change.type === 'remove' ? membersWithoutSpace(context) : [];
  const facts: MemberFacts = {
    self: options.self,
    cluster: genesis.cluster,
    incarnation: genesis.incarnation,
    clusterVersion: nextEntryVersion(context),
    roster: { voters: configuration.voters, learners: configuration.learners, addresses: addressesOf(context) },
    since: index,
    lastIndex: lastIndex(raft),
    followers: followers(raft),
    impaired: [...impairedMembers(context), ...withoutSpace],
    untested: members.filter((member) => (provenSince(member) ?? askedAt) < askedAt),
    draining: members.filter((member) => diskReportOf(context, member)?.isDraining === true),
    rolledBack: rolledBackMembers(context),
  };
  return nextStep(facts, call, found);
}

/** Returns the known peer addresses of the listed nodes. */
function addressesOf(context: Context): readonly MemberAddress[] {
  const addresses = new Map(listedMembers(context).map(({ node, peerAddress }) => [node, peerAddress]));
  return [...addresses].flatMap(([node, peerAddress]) => (peerAddress === '' ? [] : [{ node, peerAddress }]));
}

function reply(context: Context, request: LeaderRequest, done: boolean, progress: string): void {
  respond(context, request, { type: 'changeMembers', done, progress, members: memberViews(context) });
}

/** Writes an audit line for each committed step, with the requester, the change and the resulting members. */
function auditChange(context: Context, leadership: Leadership): void {
  const { configuration, index, settled } = membershipOf(context.raft);
  const { change } = leadership.membership;
  if (change === undefined || !settled) return;
  leadership.membership.change = undefined;
  const { voters, learners } = configuration;
  const fields = {
    ...change,
    voters: voters.map(keyOf).join(' '),
    learners: learners.map(keyOf).join(' '),
    addresses: addressesOf(context)
      .map(({ node, peerAddress }) => `${node}=${peerAddress}`)
      .join(' '),
    revision: revisionOf(context, index),
  };
  log(context, 'audit', 'members changed', fields);
}
