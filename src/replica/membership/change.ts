/**
 * Changes of the members that operators ask for, at the leader. A call is held while there is something to wait for, and
 * decided anew after every batch: each step ends in a configuration from which any leader can go on.
 */
import type { ChangeMembersCall } from '../../base/api.js';
import { revisionAt } from '../../base/revision.js';
import { keyOf } from '../../raft/member.js';
import { step } from '../../raft/raft.js';
import type { MemberAddress } from '../../raft/types.js';
import { followers, lastIndex, membershipOf } from '../../raft/view.js';
import { memberViews } from '../requests/local-responses.js';
import { answer, refuse } from '../requests/respond.js';
import type { Context, Leadership, MemberWork, Served } from '../state.js';
import type { Event } from '../types.js';
import { listedMembers } from './current.js';
import { type MemberFacts, type MemberStep, nextStep } from './plan.js';

/** Takes a call, after a round has confirmed that this node leads. */
export function changeMembers(leadership: Leadership, served: Served, call: ChangeMembersCall): void {
  leadership.memberWork.push({ served, call, asked: undefined, found: undefined });
}

/**
 * The change that a new leader finds and ends: it cannot know who asked for it. If the one before it got as far as to tell
 * of it, it is told of twice.
 */
export function foundChange({ raft }: Context): Leadership['memberChange'] {
  return membershipOf(raft).settled ? undefined : { by: 'unknown', change: 'begun under an earlier leader' };
}

/** What the process at an address said of itself. */
export function takeIdentified(context: Context, event: Extract<Event, { type: 'identified' }>): void {
  for (const work of context.leadership?.memberWork ?? []) {
    if (work.call.change.node === event.node && work.asked === event.peerAddress) work.found = event.outcome;
  }
}

/** Goes on with every call. Called before what a batch comes to is settled, so that a leader that was removed still answers. */
export function advanceMemberWork(context: Context, leadership: Leadership): void {
  if (leadership.memberWork.length === 0 && leadership.memberChange === undefined) return;
  tellOfChange(context, leadership);
  for (const work of leadership.memberWork) if (!work.served.done) advance(context, leadership, work);
  leadership.memberWork = leadership.memberWork.filter(({ served }) => !served.done);
}

function advance(context: Context, leadership: Leadership, work: MemberWork): void {
  const { served, call } = work;
  const next = nextOf(context, work);
  let { progress } = next;
  switch (next.type) {
    case 'refuse':
      refuse(context, served, next.reason, progress);
      return;
    case 'done':
      reply(context, served, true, progress);
      return;
    case 'wait':
      break;
    case 'identify':
      if (work.asked === undefined) {
        work.asked = next.peerAddress;
        context.out.push({ type: 'identify', node: call.change.node, peerAddress: next.peerAddress });
      }
      break;
    case 'reconfigure': {
      const [effect] = step(context.raft, { type: 'reconfigure', to: next.to });
      if (effect?.type === 'proposed') {
        served.proposed = true;
        leadership.memberChange = { by: served.principal.name, change: `${call.change.type} ${call.change.node}` };
      } else progress = 'leadership is being handed over';
    }
  }
  if (context.time.nowMs >= served.holdUntil) reply(context, served, false, progress);
}

function nextOf(context: Context, { call, found }: MemberWork): MemberStep {
  const { raft, options, genesis } = context;
  const { configuration, index, settled } = membershipOf(raft);
  if (!settled) return { type: 'wait', progress: 'a change is under way: a majority of the voters has to take it' };
  const facts: MemberFacts = {
    self: options.self,
    cluster: genesis.cluster,
    incarnation: genesis.incarnation,
    roster: { voters: configuration.voters, learners: configuration.learners, addresses: placesOf(context) },
    since: index,
    lastIndex: lastIndex(raft),
    followers: followers(raft),
  };
  return nextStep(facts, call, found);
}

/** Where each node is that is listed, as far as that is known. */
function placesOf(context: Context): readonly MemberAddress[] {
  const places = new Map(listedMembers(context).map(({ node, peerAddress }) => [node, peerAddress]));
  return [...places].flatMap(([node, peerAddress]) => (peerAddress === '' ? [] : [{ node, peerAddress }]));
}

function reply(context: Context, served: Served, done: boolean, progress: string): void {
  answer(context, served, { type: 'changeMembers', done, progress, members: memberViews(context) });
}

/** An audit line for each step, once it cannot be undone: who asked for what, and who is a member from then on. */
function tellOfChange(context: Context, leadership: Leadership): void {
  const { configuration, index, settled } = membershipOf(context.raft);
  const { memberChange } = leadership;
  if (memberChange === undefined || !settled) return;
  leadership.memberChange = undefined;
  const { voters, learners } = configuration;
  const fields = {
    ...memberChange,
    voters: voters.map(keyOf).join(' '),
    learners: learners.map(keyOf).join(' '),
    addresses: placesOf(context)
      .map(({ node, peerAddress }) => `${node}=${peerAddress}`)
      .join(' '),
    revision: revisionAt(context.genesis.history, index),
  };
  context.out.push({ type: 'log', level: 'audit', message: 'members changed', fields, detail: false });
}
