/**
 * How a leader may change who counts (paper 6, thesis 4): by one step at a time, each committed before the next; voters by
 * a joint configuration, in which a majority of each half counts, and which it leaves by itself. It counts from the append.
 */
import type { Configuration, Member } from '../../../src/raft/types.js';
import type { Calls } from './calls.js';
import { keyOf, nodeOf } from './members.js';
import { inForce, type RaftModel } from './raft-state.js';

/** Judges a configuration that a leader is about to append. */
export function checkChange(model: RaftModel, next: Configuration, fail: (text: string) => void): void {
  const { index, configuration: current } = inForce(model);
  // Two leaders could each begin one, and no majority of one would meet one of the other (M1).
  if (model.commit < (model.leading?.termStart ?? 0))
    fail('changes the members before an entry of its term is committed');
  if (index > model.commit) fail(`changes the members while the change at ${index} is not committed`);
  const before = textOf(current.voters);
  if (current.outgoing.length > 0) {
    // Nothing else may come of a joint one.
    const left = next.outgoing.length === 0 && textOf(next.voters) === before;
    if (!left || textOf(next.learners) !== textOf(current.learners))
      fail('leaves a joint configuration for another one');
    return;
  }
  const outgoing = textOf(next.voters) === before ? '' : before;
  if (textOf(next.outgoing) !== outgoing)
    fail(`goes on with the outgoing half ${textOf(next.outgoing)}, not ${outgoing}`);
}

/** A leader speaks with whoever is listed since the step before. Who comes again later is new to it. */
export function followMembers(model: RaftModel): void {
  const { leading, key, ticks } = model;
  const who = inForce(model);
  if (leading === undefined || leading.who === who) return;
  for (const each of leading.others) {
    if (who.listed.has(each)) continue;
    for (const known of [leading.match, leading.round, leading.heardAt, leading.request]) known.delete(each);
  }
  for (const each of who.listed) if (!leading.others.has(each)) leading.heardAt.set(each, ticks);
  leading.who = who;
  leading.others = new Set([...who.listed].filter((each) => each !== key));
}

/**
 * At the end of a step a leader has left a joint configuration that is committed (M4: not before), and hands over when it
 * counts no more (M7). `handover`: it does.
 */
export function checkMembersSettled(model: RaftModel, handover: boolean, fail: (text: string) => void): void {
  const { leading, commit, key } = model;
  const { index, configuration, halves } = inForce(model);
  if (leading === undefined || handover || index > commit || commit < leading.termStart) return;
  if (configuration.outgoing.length > 0) fail(`stays in the joint configuration at ${index}, which is committed`);
  else if (!halves.some((half) => half.includes(key))) fail('leads on and does not count any more');
}

/** Everybody whom a configuration names, and how each counts. */
export function whoText({ voters, outgoing, learners }: Configuration): string {
  return [voters, outgoing, learners].map(textOf).join(' | ');
}

function textOf(members: readonly Member[]): string {
  return members.map(keyOf).sort().join(' ');
}

/**
 * Judges a change that was just appended at `index` by what an operator is promised: it was asked for, who is to vote has
 * what the leader has, and unless it is forced the leader hears a majority of those who are to vote.
 */
export function checkAsked(model: RaftModel, index: number, calls: Calls, fail: (text: string) => void): void {
  const { leading, electorates, key, ticks, minTicks } = model;
  const at = electorates.findIndex((each) => each.index === index);
  const [before, next] = [electorates[at - 1], electorates[at]];
  // The leader leaves a joint one by itself.
  if (leading === undefined || before === undefined || next === undefined || before.halves.length > 1) return;
  const asked = [...calls.all()].flatMap(({ call }) => (call.type === 'changeMembers' ? [call] : []));
  if (asked.length === 0) fail(`changes the members at ${index}, and nobody asked for it`);
  if (next.halves.length === 1) return;
  const voters = next.configuration.voters.map(keyOf);
  const matchOf = (voter: string): number => leading.match.get(voter) ?? 0;
  const early = voters.find((voter) => before.halves[0]?.includes(voter) === false && matchOf(voter) < before.index);
  if (early !== undefined) fail(`lets ${nodeOf(early)} vote, which has ${matchOf(early)} of ${index - 1} entries`);
  const heard = voters.filter(
    (voter) => voter === key || (ticks - (leading.heardAt.get(voter) ?? 0) < minTicks && matchOf(voter) > 0),
  );
  const isForced = asked.some(({ force }) => force);
  if (!isForced && 2 * heard.length <= voters.length) fail(`hears ${heard.length} of ${voters.length} who are to vote`);
}
