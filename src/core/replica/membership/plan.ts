/**
 * Plans the next step of a membership change. Progress is derived from the current configuration and is stored nowhere
 * else. A repeated call therefore resumes the change, even at another leader or after a crash. Each step leaves a
 * working configuration.
 */
import type { ChangeMembersCall } from '../../../base/api.js';
import type { Reason } from '../../../base/errors.js';
import type { DirectoryId, NodeId } from '../../../base/ids.js';
import { CAUGHT_UP_ENTRIES, MAX_MEMBERS } from '../../../base/limits.js';
import { keyOf, sameMember } from '../../raft/member.js';
import type { Member, MemberAddress, Roster } from '../../raft/types.js';
import type { FollowerView } from '../../raft/view.js';
import type { Identity } from '../types.js';

/** The leader's view of the cluster. */
export interface MemberFacts {
  readonly self: Member;
  readonly cluster: string;
  readonly incarnation: string;
  /** The cluster version, including a rise that is not committed yet. */
  readonly clusterVersion: number;
  /** The current configuration, with the nodes' addresses. It is committed and not joint. */
  readonly roster: Roster;
  /** The index of the entry that set `roster`. */
  readonly since: number;
  /** The last index of the leader's log. */
  readonly lastIndex: number;
  readonly followers: readonly Pick<FollowerView, 'member' | 'match' | 'active' | 'diskLow' | 'voter'>[];
  /** The members that fail halfway, with the cause. */
  readonly impaired: readonly { readonly member: Member; readonly reason: string }[];
  /** The members that have not synced a write since the change was asked for. */
  readonly untested: readonly Member[];
  /** The members that are about to stop. */
  readonly draining: readonly Member[];
  /** The members that have lost acknowledged entries. */
  readonly rolledBack: readonly Member[];
}

/** A change that an operator or a repair wants. */
export type WantedChange = Pick<ChangeMembersCall, 'change' | 'force'>;

/** The next step of a change. `progress` is one line for the operator. */
export type MemberStep = { readonly progress: string } & (
  | { readonly type: 'done' }
  /** The change cannot advance yet. */
  | { readonly type: 'wait' }
  | { readonly type: 'refuse'; readonly reason: Reason }
  /** Ask the process at this address for its identity, then plan again. */
  | { readonly type: 'identify'; readonly peerAddress: string }
  /** Transfer the leadership. The next leader continues the change. */
  | { readonly type: 'transfer' }
  | { readonly type: 'reconfigure'; readonly to: Roster }
);

/** Returns the next step of a call. `found` is the result of an earlier `identify` step, if there was one. */
export function nextStep(facts: MemberFacts, call: WantedChange, found: Identity | undefined): MemberStep {
  const { change, force } = call;
  const { node } = change;
  const members = [...facts.roster.voters, ...facts.roster.learners];
  if (change.type === 'add') return add(facts, { node, peerAddress: change.peerAddress }, found);
  if (!members.some((member) => member.node === node)) {
    const text = `${node} is not a member; the members are ${namesOf(members)}`;
    if (change.type !== 'remove') return reject('UNKNOWN_MEMBER', text);
    return done(`${text}. If its node still runs, stop it and delete its data directory`);
  }
  switch (change.type) {
    case 'promote':
      return promote(facts, node, force);
    case 'remove':
      return remove(facts, node, force);
    case 'replace': {
      const peerAddress = change.peerAddress ?? addressOf(facts, node);
      if (peerAddress === undefined)
        return reject('MEMBER_REFUSED', `the address of ${node} is unknown: give its address`);
      return replace(facts, { node, peerAddress }, found, force);
    }
    case 'setAddress':
      return setAddress(facts, { node, peerAddress: change.peerAddress }, found, force);
  }
}

function add(facts: MemberFacts, address: MemberAddress, found: Identity | undefined): MemberStep {
  const { node, peerAddress } = address;
  const { voters, learners } = facts.roster;
  const votes = voters.some((voter) => voter.node === node);
  if (votes || learners.some((learner) => learner.node === node)) {
    const known = addressOf(facts, node) ?? 'an unknown address';
    if (known !== peerAddress) {
      const text = `${node} is already a member, at ${known}: use fencepost member set-address to move it, or member replace for a new disk`;
      return reject('MEMBER_REFUSED', text);
    }
    if (votes) return done(`${node} is a voter`);
    return done(`${node} is a learner; fencepost member promote ${node} makes it a voter`);
  }
  // Learners count too, so that a promotion can never exceed the limit.
  if (new Set([...voters, ...learners].map((member) => member.node)).size >= MAX_MEMBERS) {
    const text = `a cluster has at most ${MAX_MEMBERS} members, and this one has ${namesOf([...voters, ...learners])}`;
    return reject('MEMBER_REFUSED', `${text}: remove one first, with fencepost member remove`);
  }
  const directory = directoryAt(facts, address, found);
  if (typeof directory !== 'string') return directory;
  return reconfigure({ voters, learners: [...learners, { node, directory }], addresses: withAddress(facts, address) });
}

function promote(facts: MemberFacts, node: NodeId, force: boolean): MemberStep {
  const { voters, learners, addresses } = facts.roster;
  const learner = learners.find((member) => member.node === node);
  if (learner === undefined) return done(`${node} is a voter`);
  if (voters.some((voter) => voter.node === node)) {
    return reject(
      'MEMBER_REFUSED',
      `the data directory of ${node} is being replaced: run fencepost member replace ${node} to continue`,
    );
  }
  const to = { voters: [...voters, learner], learners: without(learners, node), addresses };
  return waitForCatchUp(facts, learner) ?? checkQuorum(facts, to.voters, force) ?? reconfigure(to);
}

function remove(facts: MemberFacts, node: NodeId, force: boolean): MemberStep {
  const { voters, learners, addresses } = facts.roster;
  // The address stays, because the node's vote may be needed until the change ends. The next change drops it.
  const to = { voters: without(voters, node), learners: without(learners, node), addresses };
  if (to.voters.length === 0) return reject('WOULD_LOSE_QUORUM', `${node} is the only voter and cannot be removed`);
  const isVoter = to.voters.length < voters.length;
  const obstacle = isVoter ? checkQuorum(facts, to.voters, force) : undefined;
  if (obstacle !== undefined) return obstacle;
  // A leader knows only its own paths. The other voters may be unable to reach each other, which their leader would see.
  const isOwnRemoval = node === facts.self.node && !force;
  return isOwnRemoval ? { type: 'transfer', progress: `${node} first transfers its leadership` } : reconfigure(to);
}

/** Adds the new directory as a learner. The old directory stays a voter until one joint change swaps the two. */
function replace(facts: MemberFacts, address: MemberAddress, found: Identity | undefined, force: boolean): MemberStep {
  const { node } = address;
  const { voters, learners } = facts.roster;
  const directory = directoryAt(facts, address, found);
  if (typeof directory !== 'string') return directory;
  const next: Member = { node, directory };
  if (facts.rolledBack.some((member) => sameMember(member, next)))
    return reject('MEMBER_REFUSED', `${node} still runs on a copy of its data directory: start it with an empty one`);
  const addresses = withAddress(facts, address);
  const voter = voters.find((member) => member.node === node);
  const others = without(learners, node);
  const text = `${node} is a member with its current data directory (${directory})`;
  // Either the swap is complete, or the old disk is back and the learner that was to replace it is dropped.
  if (sameMember(voter, next)) return stepTowards(facts, { voters, learners: others, addresses }, text);
  if (node === facts.self.node) return reject('MEMBER_REFUSED', `${node} is running as the leader: stop it first`);
  const learner = learners.find((member) => sameMember(member, next));
  if (voter === undefined || learner === undefined) {
    return stepTowards(facts, { voters, learners: [...others, next], addresses }, text);
  }
  const to = { voters: [...without(voters, node), next], learners: others, addresses };
  return waitForCatchUp(facts, learner) ?? checkQuorum(facts, to.voters, force) ?? stepTowards(facts, to, text);
}

function setAddress(
  facts: MemberFacts,
  address: MemberAddress,
  found: Identity | undefined,
  force: boolean,
): MemberStep {
  const { node, peerAddress } = address;
  const { voters, learners } = facts.roster;
  if (addressOf(facts, node) === peerAddress) return done(`the address of ${node} is ${peerAddress}`);
  if (!force) {
    if (found?.type === 'failed') {
      const text = `no response from ${peerAddress} (${found.reason}): start ${node} there first, with its data directory`;
      return reject('MEMBER_REFUSED', text);
    }
    const directory = directoryAt(facts, address, found);
    if (typeof directory !== 'string') return directory;
    if (![...voters, ...learners].some((member) => sameMember(member, { node, directory }))) {
      return reject(
        'MEMBER_REFUSED',
        `${node} runs at ${peerAddress} with a different data directory: run fencepost member replace ${node} ${peerAddress}`,
      );
    }
  }
  return reconfigure({ voters, learners, addresses: withAddress(facts, address) });
}

/**
 * Returns the directory id of the process at the address. The process must be the expected node, and its directory must
 * be empty or belong to this incarnation. Otherwise returns the step to take instead.
 */
function directoryAt(
  { cluster, incarnation, clusterVersion }: MemberFacts,
  { node, peerAddress }: MemberAddress,
  found: Identity | undefined,
): DirectoryId | MemberStep {
  if (found === undefined)
    return { type: 'identify', peerAddress, progress: `identifying the process at ${peerAddress}` };
  if (found.type === 'failed') {
    return wait(
      `no response from ${peerAddress} (${found.reason}): start ${node} there, with an empty data directory and without --form`,
    );
  }
  const at = `the process at ${peerAddress}`;
  if (found.cluster !== cluster)
    return reject('MEMBER_REFUSED', `${at} belongs to cluster ${found.cluster}, not ${cluster}`);
  if (found.node !== node) return reject('MEMBER_REFUSED', `${at} is ${found.node}, not ${node}`);
  if (found.incarnation !== '' && found.incarnation !== incarnation) {
    const text = `the data directory of ${at} belongs to another incarnation of this cluster: start it with an empty one`;
    return reject('MEMBER_REFUSED', text);
  }
  if (found.format < clusterVersion) {
    const text = `${at} supports cluster version ${found.format}, but the cluster is at ${clusterVersion}: upgrade it first`;
    return reject('MEMBER_REFUSED', text);
  }
  return found.directory;
}

/** Returns a `wait` step, or undefined once the learner lags by at most {@link CAUGHT_UP_ENTRIES}. */
function waitForCatchUp({ followers, since, lastIndex }: MemberFacts, learner: Member): MemberStep | undefined {
  const follower = followers.find(({ member }) => sameMember(member, learner));
  if (follower?.active !== true) return wait(`${learner.node} has not responded yet; if this persists, check its log`);
  const lag = lastIndex - follower.match;
  // In a short log even an empty learner has a small lag, so it must also have the entry of the current configuration.
  if (follower.match >= since && lag <= CAUGHT_UP_ENTRIES) return undefined;
  return wait(`${learner.node} is catching up: it lacks ${lag} of ${lastIndex} entries`);
}

/** Returns undefined if a majority of the new `voters` responds or the change is forced; otherwise waits or rejects. */
function checkQuorum(
  { self, followers, impaired, untested, draining }: MemberFacts,
  voters: readonly Member[],
  force: boolean,
): MemberStep | undefined {
  const others = voters.filter((voter) => !sameMember(voter, self));
  const viewOf = (voter: Member): MemberFacts['followers'][number] | undefined =>
    followers.find(({ member }) => sameMember(member, voter));
  // A new leader counts all followers as active for one election timeout. Only a match above 0 proves a response.
  const unresponsive = others.filter((voter) => viewOf(voter)?.active !== true || viewOf(voter)?.match === 0);
  const isVoter = (member: Member): boolean => voters.some((voter) => sameMember(voter, member));
  const stopping = draining.map((member) => ({ member, reason: `${member.node} is shutting down` }));
  const failing = [...impaired, ...stopping].filter(({ member }) => isVoter(member));
  const unusable = new Set([...unresponsive, ...failing.map(({ member }) => member)].map(keyOf));
  if (force) return undefined;
  if (2 * unusable.size < voters.length) {
    const awaited = untested.filter((member) => isVoter(member) && !unusable.has(keyOf(member)));
    if (2 * (unusable.size + awaited.length) < voters.length) return undefined;
    return wait(`${namesOf(awaited)} must first show a working disk and link; if this persists, run fencepost health`);
  }
  if (2 * unresponsive.length < voters.length) {
    const causes = failing.map(({ reason }) => reason).join('; ');
    const text = `the new configuration would have ${voters.length} voters, of which too few work (${causes})`;
    return reject('WOULD_LOSE_QUORUM', `${text}: repair them first, or force the change`);
  }
  const text = `the new configuration would have ${voters.length} voters, and the leader has no response from ${namesOf(unresponsive)}`;
  if (unresponsive.some((voter) => viewOf(voter)?.active === true)) return wait(`${text} yet`);
  return reject('WOULD_LOSE_QUORUM', `${text}: start them first, or force the change`);
}

/** Returns the step that reconfigures to `to`, or `done` if that is already the configuration. */
function stepTowards({ roster }: MemberFacts, to: Roster, progress: string): MemberStep {
  return rosterText(roster) === rosterText(to) ? done(progress) : reconfigure(to);
}

function reconfigure({ voters, learners, addresses }: Roster): MemberStep {
  const byNode = (left: MemberAddress, right: MemberAddress): number => (left.node < right.node ? -1 : 1);
  const to = { voters, learners, addresses: addresses.toSorted(byNode) };
  return { type: 'reconfigure', to, progress: 'the change is in progress: a majority of the voters must commit it' };
}

function rosterText({ voters, learners, addresses }: Roster): string {
  const endpoints = addresses.map(({ node, peerAddress }) => `${node}=${peerAddress}`);
  return [voters.map(keyOf), learners.map(keyOf), endpoints].map((part) => part.toSorted().join()).join(' ');
}

function addressOf({ roster }: MemberFacts, node: NodeId): string | undefined {
  return roster.addresses.find((listed) => listed.node === node)?.peerAddress;
}

/** Returns the addresses with one node's address changed or added. */
function withAddress({ roster }: MemberFacts, address: MemberAddress): readonly MemberAddress[] {
  return [...roster.addresses.filter(({ node }) => node !== address.node), address];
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

function reject(reason: Reason, progress: string): MemberStep {
  return { type: 'refuse', reason, progress };
}
