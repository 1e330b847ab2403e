/**
 * The rules for membership changes (Raft paper §6, thesis chapter 4). A leader makes one change at a time and commits
 * it before the next. A change of voters goes through a joint configuration, which needs a majority of both the
 * incoming and the outgoing voters, and which the leader leaves on its own. A configuration applies once appended.
 */
import type { Configuration, Member } from '../../../src/raft/types.js';
import type { Calls } from './calls.js';
import { keyOf, nodeOf } from './members.js';
import { currentElectorate, type RaftModel } from './raft-state.js';

/** Checks a configuration that a leader is about to append. */
export function checkChange(model: RaftModel, next: Configuration, fail: (text: string) => void): void {
  const { index, configuration: current } = currentElectorate(model);
  // Otherwise two successive leaders could each start a change, and the two majorities might not overlap.
  if (model.commit < (model.leading?.termStart ?? 0))
    fail('changes the membership before an entry of its term is committed');
  if (index > model.commit) fail(`changes the membership while the change at index ${index} is uncommitted`);
  const before = textOf(current.voters);
  if (current.outgoing.length > 0) {
    // A joint configuration may only be followed by its incoming voters, with the same learners.
    const left = next.outgoing.length === 0 && textOf(next.voters) === before;
    if (!left || textOf(next.learners) !== textOf(current.learners))
      fail('leaves a joint configuration for a configuration other than its target');
    return;
  }
  const outgoing = textOf(next.voters) === before ? '' : before;
  if (textOf(next.outgoing) !== outgoing)
    fail(`appends a configuration with the outgoing voters ${textOf(next.outgoing)}, not ${outgoing}`);
}

/** Updates a leader's peers to the configuration as of the previous step. A re-added member starts from scratch. */
export function updatePeers(model: RaftModel): void {
  const { leading, key, ticks } = model;
  const electorate = currentElectorate(model);
  if (leading === undefined || leading.electorate === electorate) return;
  for (const each of leading.others) {
    if (electorate.listed.has(each)) continue;
    for (const known of [leading.match, leading.round, leading.heardAt, leading.request]) known.delete(each);
  }
  for (const each of electorate.listed) if (!leading.others.has(each)) leading.heardAt.set(each, ticks);
  leading.electorate = electorate;
  leading.others = new Set([...electorate.listed].filter((each) => each !== key));
}

/**
 * Runs at the end of a step. A leader must have left a committed joint configuration. It must also be transferring
 * leadership once its own removal is committed. `transferring` tells whether it is.
 */
export function checkMembersSettled(model: RaftModel, transferring: boolean, fail: (text: string) => void): void {
  const { leading, commit, key } = model;
  const { index, configuration, voterSets } = currentElectorate(model);
  if (leading === undefined || transferring || index > commit || commit < leading.termStart) return;
  if (configuration.outgoing.length > 0) fail(`stays in the committed joint configuration at index ${index}`);
  else if (!voterSets.some((voterSet) => voterSet.includes(key)))
    fail('remains leader although it is no longer a voter');
}

/** Returns a canonical string of a configuration's voters, outgoing voters and learners. */
export function configurationText({ voters, outgoing, learners }: Configuration): string {
  return [voters, outgoing, learners].map(textOf).join(' | ');
}

function textOf(members: readonly Member[]): string {
  return members.map(keyOf).sort().join(' ');
}

/**
 * Checks the change just appended at `index` against the promises to an operator. A call must have requested it, and
 * every new voter must have caught up. Unless it is forced, the leader must hear from a majority of the new voters.
 */
export function checkRequested(model: RaftModel, index: number, calls: Calls, fail: (text: string) => void): void {
  const { leading, electorates, key, ticks, minTicks } = model;
  const at = electorates.findIndex((each) => each.index === index);
  const [before, next] = [electorates[at - 1], electorates[at]];
  // Leaving a joint configuration needs no request.
  if (leading === undefined || before === undefined || next === undefined || before.voterSets.length > 1) return;
  const asked = [...calls.all()].flatMap(({ call }) => (call.type === 'changeMembers' ? [call] : []));
  if (asked.length === 0) fail(`changes the membership at index ${index}, which no call requested`);
  if (next.voterSets.length === 1) return;
  const voters = next.configuration.voters.map(keyOf);
  const matchOf = (voter: string): number => leading.match.get(voter) ?? 0;
  const early = voters.find((voter) => before.voterSets[0]?.includes(voter) === false && matchOf(voter) < before.index);
  if (early !== undefined) fail(`promotes ${nodeOf(early)}, which has only ${matchOf(early)} of ${index - 1} entries`);
  const heard = voters.filter(
    (voter) => voter === key || (ticks - (leading.heardAt.get(voter) ?? 0) < minTicks && matchOf(voter) > 0),
  );
  const isForced = asked.some(({ force }) => force);
  if (!isForced && 2 * heard.length <= voters.length)
    fail(`changes the voters while it hears from only ${heard.length} of ${voters.length}`);
}
