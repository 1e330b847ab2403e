/** Checks the timing of waits and cool-downs against the leader's own clock. */
import type { RequestId } from '../../../../src/base/ids.js';
import { POLL_SHARE } from '../../../../src/base/limits.js';
import { POLL_TIMEOUT_MS } from '../../../../src/base/protocol-times.js';
import type { State } from '../../../../src/core/lease/state.js';
import type { CoolDown, Waiter } from '../../../../src/core/lease/types.js';
import { entryAt, lastIndexOf } from '../../../../src/core/raft/log.js';
import type { Leadership } from '../../../../src/core/replica/state.js';
import { mayNotPropose, type Observer, type Process, type Report, type Step } from '../observation.js';
import { isIdle } from './safety/forgotten.js';

/** Tolerance for floating-point rounding, in milliseconds. */
const ROUNDING_MS = 0.01;
/** A leader groups its timers into 20 ms buckets, and retries after 50 ms if a leadership transfer blocked the work. */
const LATE_MS = 70;

/** A waiter during one leader term. */
interface Wait {
  readonly waiter: Waiter;
  readonly from: number;
  /** The waiter was queued under an earlier leader. */
  readonly inherited: boolean;
  /** A call for the waiter is open. */
  open: boolean;
  /** When a call for the waiter was last at this leader, and the last log index at that time. */
  called: { readonly at: number; readonly end: number } | undefined;
  /** When a call was last known to be held open. `silentMs` is the longest time without such a call. */
  heldAt: number;
  silentMs: number;
}

/** The state of one leader term, from the step in which the leader began to serve. */
interface TermState {
  readonly leadership: Leadership;
  readonly early: readonly RequestId[];
  readonly waits: Map<RequestId, Wait>;
  /** When this leader first saw each cool-down. */
  readonly closed: Map<string, CoolDown & { readonly from: number }>;
  /** When a leadership transfer was last in progress. */
  transferAt: number;
  /** The number of steps with a tick since the step in which the leader began to serve. */
  ticks: number;
  /** The most waiters that were queued at once. */
  mostWaiters: number;
  /** How many ticks the leader may need to scan the queues and cool-downs that it inherited. */
  readonly ticksToScan: { readonly waits: number; readonly coolDowns: number };
}

type Fail = (code: string, text: string) => void;

/**
 * Reports:
 *
 * - WAIT: a call is held open too long, or a wait ends too early or too late. A wait must end when it times out, or
 *   when no call for it has arrived within the grace period and its slack.
 * - FAIR: a domain is handed to a waiter that has stopped calling, or a waiter is skipped before it had time to find
 *   the new leader.
 * - COOL: a cool-down is shorter or longer than requested.
 */
export class LeaderTimingChecker implements Observer {
  readonly #report: Report;
  readonly #seen = new Map<number, TermState>();
  /** Requests that called before the leader began to serve. Such a call may end in the very step in which it begins. */
  readonly #early = new WeakMap<Leadership, readonly RequestId[]>();
  /** For each state, the earliest time from which its process may count each cool-down, by {@link keyOf}. */
  readonly #starts = new WeakMap<State, Map<string, number>>();
  /** By domain, the revision up to which an operator has asked to end cool-downs. */
  readonly #waived = new Map<string, number>();

  constructor(report: Report) {
    this.#report = report;
  }

  started(): void {
    // A process that has just started is not a leader.
  }

  ended({ run }: Process): void {
    this.#seen.delete(run);
  }

  stepped(step: Step): void {
    const { process, at, time, events, context } = step;
    const { leadership, lease } = context;
    for (const event of events) {
      if (event.type === 'call' && event.call.type === 'forceRelease' && event.call.coolDown)
        this.#waived.set(event.call.domain, event.call.token);
    }
    const starts = this.#starts.get(lease) ?? new Map<string, number>();
    this.#starts.set(lease, starts);
    for (const each of lease.coolDowns.values())
      starts.set(keyOf(each), Math.min(starts.get(keyOf(each)) ?? Infinity, time.nowMs - (each.heldMs ?? 0)));
    if (leadership === undefined) return;
    if (leadership.ready === undefined) {
      const held = [...leadership.requests.values()];
      this.#early.set(
        leadership,
        held.flatMap(({ call }) => (call.type === 'acquire' ? [call.requestId] : [])),
      );
      return;
    }
    const known = this.#seen.get(process.run);
    const seen = known?.leadership === leadership ? known : begin(step, leadership, this.#early.get(leadership) ?? []);
    const ticked = events.some(({ type }) => type === 'tick');
    if (seen !== known) this.#seen.set(process.run, seen);
    else if (ticked) seen.ticks++;
    if (mayNotPropose(context)) seen.transferAt = time.nowMs;
    if (lease.queues.size + lease.coolDowns.size + seen.waits.size + seen.closed.size === 0) return;
    const fail: Fail = (code, text) => {
      this.#report({ code, text: `${at.toFixed(2)}: at ${process.member.node} ${text}` });
    };
    // A tick proposes all work that is due, once the leader has had enough ticks to scan the state that it inherited.
    const due = ticked && isIdle(context) && time.nowMs > seen.transferAt + LATE_MS;
    seen.mostWaiters = Math.max(seen.mostWaiters, lease.counts.waiters);
    trackWaits(step, seen, seen !== known, fail);
    if (due && seen.ticks > seen.ticksToScan.waits) checkOverdue(step, seen, fail);
    const startOf = (each: CoolDown): number | undefined =>
      each.since <= (this.#waived.get(each.domain) ?? 0) ? -Infinity : starts.get(keyOf(each));
    trackCoolDowns(step, seen, startOf, due && seen.ticks > seen.ticksToScan.coolDowns, fail);
  }
}

/**
 * One tick scans `timersPerTick` cool-downs and at least one whole queue. More is not guaranteed, because a queue may
 * grow before its turn. Later queues and cool-downs are timed at once and are scanned after the inherited ones.
 */
function begin({ context: { lease, options } }: Step, leadership: Leadership, early: TermState['early']): TermState {
  const ticksToScan = { waits: lease.queues.size, coolDowns: Math.ceil(lease.coolDowns.size / options.timersPerTick) };
  return {
    leadership,
    early,
    waits: new Map(),
    closed: new Map(),
    transferAt: 0,
    ticks: 0,
    mostWaiters: 0,
    ticksToScan,
  };
}

function trackWaits(step: Step, term: TermState, inherited: boolean, fail: Fail): void {
  const { leadership, early, waits } = term;
  const { time, events, context } = step;
  const { nowMs } = time;
  const { lease, raft } = context;
  const now = { at: nowMs, end: lastIndexOf(raft.log) };
  for (const queue of lease.queues.values()) {
    for (const waiter of queue) {
      if (waits.has(waiter.requestId)) continue;
      const called = inherited && !early.includes(waiter.requestId) ? undefined : now;
      waits.set(waiter.requestId, { waiter, from: nowMs, inherited, open: false, called, heldAt: nowMs, silentMs: 0 });
    }
  }
  for (const event of events) {
    const came = (event.type === 'call' || event.type === 'forwarded') && event.call;
    const wait = came && came.type === 'acquire' ? waits.get(came.requestId) : undefined;
    if (wait !== undefined) wait.called = now;
  }
  for (const wait of waits.values()) {
    if (wait.open) wait.called = now;
    wait.open = false;
    wait.silentMs = Math.max(wait.silentMs, nowMs - wait.heldAt);
  }
  for (const { call } of leadership.requests.values()) {
    const wait = call.type === 'acquire' ? waits.get(call.requestId) : undefined;
    if (wait === undefined) continue;
    wait.open = true;
    wait.called = now;
    if (isIdle(context)) wait.heldAt = nowMs;
  }
  for (const wait of waits.values()) {
    if (lease.requests.open.get(wait.waiter.requestId) === wait.waiter) continue;
    waits.delete(wait.waiter.requestId);
    checkLeaving(step, wait, term, fail);
  }
}

function checkLeaving({ time, context }: Step, wait: Wait, term: TermState, fail: Fail): void {
  const { lease, genesis, raft, codec, options } = context;
  const { requestId, domain, queuedAt, waitMs } = wait.waiter;
  const graceMs = options.waiterGraceMs - ROUNDING_MS;
  const now = lease.requests.open.get(requestId) ?? lease.requests.finished.byId(requestId);
  if (typeof now !== 'string') {
    const early = time.nowMs - wait.from < waitMs - ROUNDING_MS && wait.silentMs < graceMs;
    if (early && now !== undefined && 'reason' in now && now.reason === 'left_queue') {
      fail('WAIT', `${requestId} leaves its queue before its wait timed out, although its client kept calling`);
    }
    return;
  }
  const index = (lease.leases.get(now)?.token ?? 0) - lease.skipped - genesis.numbering.base + genesis.numbering.start;
  if (!wait.inherited && index > (wait.called?.end ?? 0))
    fail('FAIR', `${now} is handed to ${requestId}, whose last call had ended`);
  const entry = entryAt(raft.log, index);
  // This is not a handoff: the waiter's own call took a free domain.
  if (entry === undefined || codec.decode(entry.payload).type === 'acquire') return;
  // An inherited waiter with slack may stay away for long, and is skipped until it calls.
  if (longestSlackMs(context, term) > 0) return;
  for (const { waiter, called, from } of term.waits.values()) {
    const before =
      waiter.domain === domain && waiter.queuedAt < queuedAt && lease.requests.open.get(waiter.requestId) === waiter;
    if (before && called === undefined && time.nowMs - from < graceMs) {
      fail('FAIR', `${waiter.requestId} is skipped within a new leader's grace period`);
    }
  }
}

/** A timer that was set among many waiters keeps its slack after they have left. */
function longestSlackMs({ options }: Step['context'], { mostWaiters }: TermState): number {
  return Math.max(0, (1_000 * mostWaiters) / options.pollsPerSecond / POLL_SHARE - POLL_TIMEOUT_MS);
}

function checkOverdue({ time, context }: Step, term: TermState, fail: Fail): void {
  const { leadership, waits } = term;
  const { waiterGraceMs } = context.options;
  const slackMs = longestSlackMs(context, term);
  const nowMs = time.nowMs - LATE_MS;
  for (const { waiter, from, open, called } of waits.values()) {
    if (open && nowMs > from + waiter.waitMs) fail('WAIT', `${waiter.requestId} waits beyond its ${waiter.waitMs} ms`);
    if (nowMs > (called?.at ?? from) + waiterGraceMs + Math.min(slackMs, waiter.ttlMs))
      fail('WAIT', `${waiter.requestId} is still queued although it made no call within the grace period`);
  }
  for (const { call, arrivedAt, longPollUntil } of leadership.requests.values()) {
    // `polls.ts` checks which polls may outlast half their TTL.
    if (call.type === 'acquire' && nowMs > Math.max(arrivedAt + call.ttlMs / 2, longPollUntil))
      fail('WAIT', `a call for ${call.requestId} is held beyond the end of its poll`);
  }
}

function trackCoolDowns(
  { time, context }: Step,
  { closed }: TermState,
  startOf: (coolDown: CoolDown) => number | undefined,
  due: boolean,
  fail: Fail,
): void {
  const { coolDowns } = context.lease;
  for (const each of coolDowns.values())
    if (!closed.has(keyOf(each))) closed.set(keyOf(each), { ...each, from: time.nowMs });
  for (const [key, coolDown] of closed) {
    const { domain, since, ms, from } = coolDown;
    const leftMs = from + ms - time.nowMs;
    if (coolDowns.get(domain)?.since !== since) {
      closed.delete(key);
      const earlyMs = (startOf(coolDown) ?? from) + ms - time.nowMs;
      if (earlyMs > ROUNDING_MS) fail('COOL', `the cool-down of ${domain} ends ${earlyMs.toFixed(2)} ms early`);
    } else if (due && leftMs < -LATE_MS) fail('COOL', `${domain} stays in cool-down beyond its ${ms} ms`);
  }
}

function keyOf({ domain, since }: CoolDown): string {
  return `${domain} ${since}`;
}
