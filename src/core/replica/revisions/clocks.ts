/**
 * The wall clocks of the voters, as the leader knows them from heartbeat replies. The leader uses only a time that a
 * majority has reached, so a minority of wrong clocks cannot move the revision into the future.
 */
import {
  BUILD_DATE_UNIX_MS,
  MAX_BOOTSTRAP_CLOCK_SPREAD_MS,
  MAX_CLOCK_AFTER_BUILD_MS,
  MAX_FOLLOWED_JUMP_MS,
} from '../../../base/limits.js';
import { keyOf } from '../../raft/member.js';
import { quorumValue, voterSetsOf } from '../../raft/quorum.js';
import type { HeartbeatReply, MemberKey, Message } from '../../raft/types.js';
import { followers } from '../../raft/view.js';
import { clearAlarm, raiseAlarm } from '../health/alarms.js';
import { currentConfiguration } from '../membership/current.js';
import type { Context, Leadership } from '../state.js';
import { timeOfRevision } from './lead.js';

/** Clocks this close together agree, so the leader need not wait for the remaining voters. */
export const AGREEMENT_MS = 1_000;

/** A reply that was delayed makes its clock look slow, so only a difference of this many milliseconds contradicts the leader. */
const CONTRADICTION_MS = 60_000;
/** A follower's clock may have been set since a reading that is older than this many milliseconds. */
const RECENT_READING_MS = 10_000;

/** The time that a majority of the voters has reached. */
export interface MajorityClock {
  /** Unix milliseconds; 0 if no majority has reported a plausible clock. */
  readonly unixMs: number;
  /** Whether a majority has reported any clock, plausible or not. */
  readonly reported: boolean;
  /** False while a voter that has not reported yet could still raise the time considerably. */
  readonly settled: boolean;
}

/** Adds this node's wall clock to a heartbeat reply. A clock before 1970 has no encoding, and is as wrong as 1 ms. */
export function withClock({ time }: Context, message: Message): Message {
  return message.type === 'heartbeatReply' ? { ...message, unixMs: Math.max(1, time.unixMs) } : message;
}

/** Records the clock in a reply of the current term. A reply of an earlier term may be arbitrarily old. */
export function noteClock({ leadership, time }: Context, { from, term, unixMs }: HeartbeatReply): void {
  if (leadership?.term !== term || unixMs === undefined) return;
  leadership.revisions.clocks.set(keyOf(from), { unixMs, at: time.nowMs });
}

/** Returns the highest plausible time that a majority of every voter set has reported, this leader included. */
export function majorityClock(context: Context, { revisions }: Leadership): MajorityClock {
  const self = keyOf(context.options.self);
  const clockOf = (voter: MemberKey): number | undefined =>
    voter === self ? context.time.unixMs : revisions.clocks.get(voter)?.unixMs;
  const voterSets = voterSetsOf(currentConfiguration(context));
  const unixMs = quorumValue(voterSets, (voter) => plausibleOrZero(clockOf(voter)));
  const readings = voterSets.flat().map(clockOf);
  const highest = Math.max(...readings.map(plausibleOrZero));
  const settled = !readings.includes(undefined) || (unixMs > 0 && highest - unixMs <= AGREEMENT_MS);
  const heard = quorumValue(voterSets, (voter) => (clockOf(voter) === undefined ? 0 : 1));
  return { unixMs, reported: heard === 1, settled };
}

/**
 * Returns this leader's wall clock, unless a majority of the voters contradicts it. It then returns their nearest time. A
 * voter without a recent reading sides with the slower clocks, because an early run cannot be undone and a late one follows.
 */
export function uncontradictedUnixMs(context: Context, { revisions }: Leadership): number {
  const { unixMs, nowMs } = context.time;
  const self = keyOf(context.options.self);
  const offsetOf = (voter: MemberKey): number => {
    if (voter === self) return 0;
    const reading = revisions.clocks.get(voter);
    if (reading === undefined || nowMs - reading.at > RECENT_READING_MS) return -Infinity;
    return reading.unixMs + (nowMs - reading.at) - unixMs;
  };
  const voterSets = voterSetsOf(currentConfiguration(context));
  const aheadMs = quorumValue(voterSets, offsetOf);
  const behindMs = quorumValue(voterSets, (voter) => -offsetOf(voter));
  if (aheadMs > CONTRADICTION_MS) return Math.round(unixMs + aheadMs);
  const isContradicted = behindMs > CONTRADICTION_MS && behindMs < Infinity;
  return Math.max(1, Math.round(isContradicted ? unixMs - behindMs : unixMs));
}

/** Returns how far a majority of the clocks was set forward since the last Advance; -Infinity before the first one. */
export function jumpMs(context: Context, leadership: Leadership): number {
  const { advancedTo, advancedAt } = leadership.revisions;
  const advancedToMs = timeOfRevision(context.genesis, advancedTo);
  return majorityClock(context, leadership).unixMs - advancedToMs - (context.time.nowMs - advancedAt);
}

/**
 * Whether the clocks have jumped too far to be followed. A revision never falls, so an error of a few seconds would
 * move the tokens for good. A leader that has had no plausible time yet has nothing to compare with.
 */
export function isHugeJump(context: Context, leadership: Leadership): boolean {
  return leadership.revisions.advancedTo > 0 && jumpMs(context, leadership) > MAX_FOLLOWED_JUMP_MS;
}

/** Starts, updates or ends the alarm about the clocks of the members that respond. */
export function checkClocks(context: Context, leadership: Leadership): void {
  const { revisions } = leadership;
  const { time, options } = context;
  const clocks = [{ node: options.self.node, unixMs: time.unixMs }];
  for (const { member, active } of followers(context.raft)) {
    const reading = active ? revisions.clocks.get(keyOf(member)) : undefined;
    if (reading !== undefined) clocks.push({ node: member.node, unixMs: reading.unixMs + time.nowMs - reading.at });
  }
  const problem = isHugeJump(context, leadership)
    ? `the wall clocks have jumped ${Math.round(jumpMs(context, leadership) / 86_400_000)} days ahead, and tokens will follow only at the next election (restart this node if the new time is right)`
    : clockProblem(clocks);
  if (problem === undefined) {
    clearAlarm(context, 'clock');
    return;
  }
  const text = `${problem}: set the clocks; tokens survive a rollback of the data directories only while a majority is right`;
  raiseAlarm(context, 'clock', text);
}

function clockProblem(clocks: readonly { readonly node: string; readonly unixMs: number }[]): string | undefined {
  const implausible = clocks.filter(({ unixMs }) => plausibleOrZero(unixMs) === 0).map(({ node }) => node);
  if (implausible.length > 0) {
    return `the wall clock of ${implausible.join(' and ')} is ignored, because it is before the date of this release or more than 20 years after it`;
  }
  const sorted = [...clocks].sort((left, right) => left.unixMs - right.unixMs);
  const [earliest, latest] = [sorted[0], sorted.at(-1)];
  if (earliest === undefined || latest === undefined) return undefined;
  const apartMs = latest.unixMs - earliest.unixMs;
  if (apartMs <= MAX_BOOTSTRAP_CLOCK_SPREAD_MS) return undefined;
  return `the wall clock of ${latest.node} is ${Math.round(apartMs / 1_000)} s ahead of that of ${earliest.node}`;
}

function plausibleOrZero(unixMs = 0): number {
  return unixMs >= BUILD_DATE_UNIX_MS && unixMs <= BUILD_DATE_UNIX_MS + MAX_CLOCK_AFTER_BUILD_MS ? unixMs : 0;
}
