/**
 * What a leader does next for a change of the members, decided from the configuration in force alone: so a call that is
 * repeated, also at another leader or after a crash at any step, goes on where the change stands. Each step leaves a
 * configuration that serves.
 */
import type { ChangeMembersCall } from '../../base/api.js';
import type { Reason } from '../../base/errors.js';
import type { DirectoryId, NodeId } from '../../base/ids.js';
import { CAUGHT_UP_ENTRIES, MAX_MEMBERS } from '../../base/limits.js';
import { keyOf, sameMember } from '../../raft/member.js';
import type { Member, MemberAddress, Roster } from '../../raft/types.js';
import type { FollowerView } from '../../raft/view.js';
import type { Identity } from '../types.js';

/** What the leader knows. */
export interface MemberFacts {
  readonly self: Member;
  readonly cluster: string;
  readonly incarnation: string;
  /** In force, committed, not joint; with an address for each node. */
  readonly roster: Roster;
  /** Index of the entry that set it. */
  readonly since: number;
  /** Of the leader's log. */
  readonly lastIndex: number;
  readonly followers: readonly FollowerView[];
}

/** What comes next. `progress` is one line for people. */
export type MemberStep = { readonly progress: string } & (
  | { readonly type: 'done' }
  /** Something else has to happen first. */
  | { readonly type: 'wait' }
  | { readonly type: 'refuse'; readonly reason: Reason }
  /** Ask the process at this address who it is, and decide again. */
  | { readonly type: 'identify'; readonly peerAddress: string }
  | { readonly type: 'reconfigure'; readonly to: Roster }
);

/** The next step of a call. `found`: what the process at the address in question said, once it was asked. */
export function nextStep(facts: MemberFacts, call: ChangeMembersCall, found: Identity | undefined): MemberStep {
  const { change, force } = call;
  const { node } = change;
  const everybody = [...facts.roster.voters, ...facts.roster.learners];
  if (change.type === 'add') return add(facts, { node, peerAddress: change.peerAddress }, found);
  if (!everybody.some((member) => member.node === node)) {
    const text = `${node} is not a member; the members are ${namesOf(everybody)}`;
    if (change.type !== 'remove') return refuse('UNKNOWN_MEMBER', text);
    return done(`${text}. If its node still runs, stop it and delete its data directory`);
  }
  switch (change.type) {
    case 'promote':
      return promote(facts, node, force);
    case 'remove':
      return remove(facts, node, force);
    case 'replace': {
      const peerAddress = change.peerAddress ?? placeOf(facts, node);
      if (peerAddress === undefined) return refuse('MEMBER_REFUSED', `nobody knows where ${node} is: give its address`);
      return replace(facts, { node, peerAddress }, found, force);
    }
    case 'setAddress':
      return setAddress(facts, { node, peerAddress: change.peerAddress }, found, force);
  }
}

function add(facts: MemberFacts, place: MemberAddress, found: Identity | undefined): MemberStep {
  const { node, peerAddress } = place;
  const { voters, learners } = facts.roster;
  const votes = voters.some((voter) => voter.node === node);
  if (votes || learners.some((learner) => learner.node === node)) {
    const known = placeOf(facts, node) ?? 'an unknown address';
    if (known !== peerAddress) {
      const text = `${node} is a member already, at ${known}: fencepost member set-address moves it, replace gives it a new disk`;
      return refuse('MEMBER_REFUSED', text);
    }
    if (votes) return done(`${node} is a member and votes`);
    return done(`${node} is a member that learns; fencepost member promote ${node} lets it vote`);
  }
  // Who learns counts too, so that a promotion never finds the places taken.
  if (new Set([...voters, ...learners].map((member) => member.node)).size >= MAX_MEMBERS) {
    const text = `a cluster has at most ${MAX_MEMBERS} members, and there are ${namesOf([...voters, ...learners])}`;
    return refuse('MEMBER_REFUSED', `${text}: remove one first, with fencepost member remove`);
  }
  const directory = directoryAt(facts, place, found);
  if (typeof directory !== 'string') return directory;
  return reconfigure({ voters, learners: [...learners, { node, directory }], addresses: moved(facts, place) });
}

function promote(facts: MemberFacts, node: NodeId, force: boolean): MemberStep {
  const { voters, learners, addresses } = facts.roster;
  const learner = learners.find((member) => member.node === node);
  if (learner === undefined) return done(`${node} is a member and votes`);
  if (voters.some((voter) => voter.node === node)) {
    return refuse(
      'MEMBER_REFUSED',
      `the data directory of ${node} is being replaced: fencepost member replace ${node} goes on`,
    );
  }
  const to = { voters: [...voters, learner], learners: without(learners, node), addresses };
  return behind(facts, learner) ?? quorumLost(facts, to.voters, force) ?? reconfigure(to);
}

function remove(facts: MemberFacts, node: NodeId, force: boolean): MemberStep {
  const { voters, learners, addresses } = facts.roster;
  // Its address stays: until the change has ended its vote may be needed. The next change leaves it out.
  const to = { voters: without(voters, node), learners: without(learners, node), addresses };
  if (to.voters.length === 0) return refuse('WOULD_LOSE_QUORUM', `${node} is the only voter; it can only be stopped`);
  const isVoter = to.voters.length < voters.length;
  return (isVoter ? quorumLost(facts, to.voters, force) : undefined) ?? reconfigure(to);
}

/** The new directory learns beside the old one, which counts until one joint change swaps the two. */
function replace(facts: MemberFacts, place: MemberAddress, found: Identity | undefined, force: boolean): MemberStep {
  const { node } = place;
  const { voters, learners } = facts.roster;
  const directory = directoryAt(facts, place, found);
  if (typeof directory !== 'string') return directory;
  const next: Member = { node, directory };
  const addresses = moved(facts, place);
  const voter = voters.find((member) => member.node === node);
  const others = without(learners, node);
  const text = `${node} is a member with the data directory that it runs with (${directory})`;
  // The last step; or its old disk is back, and what was to take its place goes.
  if (sameMember(voter, next)) return aim(facts, { voters, learners: others, addresses }, text);
  if (node === facts.self.node) return refuse('MEMBER_REFUSED', `${node} runs and leads: stop it first`);
  const learner = learners.find((member) => sameMember(member, next));
  if (voter === undefined || learner === undefined) {
    return aim(facts, { voters, learners: [...others, next], addresses }, text);
  }
  const to = { voters: [...without(voters, node), next], learners: others, addresses };
  return behind(facts, learner) ?? quorumLost(facts, to.voters, force) ?? aim(facts, to, text);
}

function setAddress(facts: MemberFacts, place: MemberAddress, found: Identity | undefined, force: boolean): MemberStep {
  const { node, peerAddress } = place;
  const { voters, learners } = facts.roster;
  if (placeOf(facts, node) === peerAddress) return done(`${node} is found at ${peerAddress}`);
  if (!force) {
    if (found?.type === 'failed') {
      const text = `nobody answers at ${peerAddress} (${found.reason}): start ${node} there first, with its data directory`;
      return refuse('MEMBER_REFUSED', text);
    }
    const directory = directoryAt(facts, place, found);
    if (typeof directory !== 'string') return directory;
    if (![...voters, ...learners].some((member) => sameMember(member, { node, directory }))) {
      return refuse(
        'MEMBER_REFUSED',
        `${node} runs at ${peerAddress} with another data directory: fencepost member replace ${node} ${peerAddress}`,
      );
    }
  }
  return reconfigure({ voters, learners, addresses: moved(facts, place) });
}

/** Who runs there, if it is the node that is meant and of this cluster or of none; else the step to take instead. */
function directoryAt(
  { cluster, incarnation }: MemberFacts,
  { node, peerAddress }: MemberAddress,
  found: Identity | undefined,
): DirectoryId | MemberStep {
  if (found === undefined) return { type: 'identify', peerAddress, progress: `asks who runs at ${peerAddress}` };
  if (found.type === 'failed') {
    return wait(
      `nobody answers at ${peerAddress} (${found.reason}): start ${node} there, with an empty data directory and without --form`,
    );
  }
  const at = `the process at ${peerAddress}`;
  if (found.cluster !== cluster)
    return refuse('MEMBER_REFUSED', `${at} is of cluster ${found.cluster}, not ${cluster}`);
  if (found.node !== node) return refuse('MEMBER_REFUSED', `${at} is ${found.node}, not ${node}`);
  if (found.incarnation !== '' && found.incarnation !== incarnation) {
    const text = `the data directory of ${at} is of another cluster of that name: start it with an empty one`;
    return refuse('MEMBER_REFUSED', text);
  }
  return found.directory;
}

/** Undefined once it has what the leader has, but for what is always on its way. */
function behind({ followers, since, lastIndex }: MemberFacts, learner: Member): MemberStep | undefined {
  const follower = followers.find(({ member }) => sameMember(member, learner));
  if (follower?.active !== true)
    return wait(`${learner.node} is not heard from yet; if that lasts, see what its log says`);
  const lag = lastIndex - follower.match;
  // Who has just been listed has nothing, however short the log is.
  if (follower.match >= since && lag <= CAUGHT_UP_ENTRIES) return undefined;
  return wait(`${learner.node} is catching up: it lacks ${lag} of ${lastIndex} entries`);
}

/** Undefined when the leader hears from a majority of those who are to vote, or it is forced. */
function quorumLost(
  { self, followers }: MemberFacts,
  voters: readonly Member[],
  force: boolean,
): MemberStep | undefined {
  const others = voters.filter((voter) => !sameMember(voter, self));
  const viewOf = (voter: Member): FollowerView | undefined => followers.find(({ member }) => sameMember(member, voter));
  // A new leader counts everybody as active until an election time-out has passed: who has answered it shows by the match.
  const silent = others.filter((voter) => viewOf(voter)?.active !== true || viewOf(voter)?.match === 0);
  if (force || 2 * silent.length < voters.length) return undefined;
  const text = `of the ${voters.length} voters there would be, the leader does not hear from ${namesOf(silent)}`;
  if (silent.some((voter) => viewOf(voter)?.active === true)) return wait(`${text} yet`);
  return refuse('WOULD_LOSE_QUORUM', `${text}: start them first, or force it`);
}

/** One step to `to`, or nothing left to do. */
function aim({ roster }: MemberFacts, to: Roster, progress: string): MemberStep {
  return rosterText(roster) === rosterText(to) ? done(progress) : reconfigure(to);
}

function reconfigure({ voters, learners, addresses }: Roster): MemberStep {
  const byNode = (left: MemberAddress, right: MemberAddress): number => (left.node < right.node ? -1 : 1);
  const to = { voters, learners, addresses: addresses.toSorted(byNode) };
  return { type: 'reconfigure', to, progress: 'the change is under way: a majority of the voters has to take it' };
}

function rosterText({ voters, learners, addresses }: Roster): string {
  const places = addresses.map(({ node, peerAddress }) => `${node}=${peerAddress}`);
  return [voters.map(keyOf), learners.map(keyOf), places].map((part) => part.toSorted().join()).join(' ');
}

function placeOf({ roster }: MemberFacts, node: NodeId): string | undefined {
  return roster.addresses.find((listed) => listed.node === node)?.peerAddress;
}

/** The addresses with that of one node changed, or added. */
function moved({ roster }: MemberFacts, place: MemberAddress): readonly MemberAddress[] {
  return [...roster.addresses.filter(({ node }) => node !== place.node), place];
}

function without(members: readonly Member[], node: NodeId): readonly Member[] {
  return members.filter((member) => member.node !== node);
}

function namesOf(members: readonly Member[]): string {
  return [...new Set(members.map(({ node }) => node))].sort().join(', ');
}

function done(progress: string): MemberStep {
  return { type: 'done', progress };
}

function wait(progress: string): MemberStep {
  return { type: 'wait', progress };
}

function refuse(reason: Reason, progress: string): MemberStep {
  return { type: 'refuse', reason, progress };
}
