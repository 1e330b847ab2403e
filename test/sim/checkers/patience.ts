/**
 * What a leader owes to those who wait, by its own clock (design 8). WAIT: a call is held for a bounded time; a wait ends when it
 * is over or nobody has called during the grace, and no sooner. FAIR: a domain is not handed to who has stopped calling, nor past
 * who had no time yet to find a new leader. COOL: a domain is closed for as long as was asked, and opens then.
 */
import type { RequestId } from '../../../src/base/ids.js';
import type { CoolDown, Waiter } from '../../../src/lease/types.js';
import { entryAt, lastIndexOf } from '../../../src/raft/log.js';
import type { Leadership } from '../../../src/replica/state.js';
import type { Observer, Process, Report, Step } from '../observation.js';
import { isIdle } from './safety/forgotten.js';

/** Milliseconds of rounding that are no fault. */
const ROUNDING_MS = 0.01;
/** A leader sorts what is due into steps of 20 ms, and tries again after 50 what a hand-over kept it from. */
const LATE_MS = 70;

/** A waiter under one leadership. */
interface Wait {
  readonly waiter: Waiter;
  readonly from: number;
  /** It was queued under an earlier leader. */
  readonly found: boolean;
  /** A call for it is open. */
  open: boolean;
  /** When one was here last, and where the log ended then. */
  called: { readonly at: number; readonly end: number } | undefined;
  /** When one was surely held last, and the longest time without. */
  heldAt: number;
  silentMs: number;
}

/** One leadership, since it serves. */
interface Seen {
  readonly leadership: Leadership;
  readonly early: readonly RequestId[];
  readonly waits: Map<RequestId, Wait>;
  /** Since when. */
  readonly closed: Map<CoolDown, number>;
  /** When it was handing over last. */
  handoverAt: number;
  /** Steps with a tick, after the one in which it began to serve. */
  ticks: number;
  /** How many of them it may need to look at all that it found. */
  readonly ticksToFind: { readonly waits: number; readonly coolDowns: number };
}

type Fail = (code: string, text: string) => void;

/** See the head of the file. */
export class Patience implements Observer {
  readonly #report: Report;
  readonly #seen = new Map<number, Seen>();
  /** Who calls while a leader does not serve yet: such a call may end within the step in which it begins to. */
  readonly #early = new WeakMap<Leadership, readonly RequestId[]>();

  constructor(report: Report) {
    this.#report = report;
  }

  started(): void {
    // It does not lead yet.
  }

  ended({ run }: Process): void {
    this.#seen.delete(run);
  }

  stepped(step: Step): void {
    const { process, at, time, events, context } = step;
    const { leadership, lease } = context;
    if (leadership === undefined) return;
    if (leadership.ready === undefined) {
      const held = [...leadership.served.values()];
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
    const { role } = context.raft;
    if (role.type === 'leader' && role.handover !== undefined) seen.handoverAt = time.nowMs;
    if (lease.queues.size + lease.coolDowns.size + seen.waits.size + seen.closed.size === 0) return;
    const fail: Fail = (code, text) => {
      this.#report({ code, text: `${at.toFixed(2)}: at ${process.member.node} ${text}` });
    };
    // What is due at a tick is proposed in it, once the leader has had the ticks to look at all that it found.
    const due = ticked && isIdle(context) && time.nowMs > seen.handoverAt + LATE_MS;
    followWaits(step, seen, seen !== known, fail);
    if (due && seen.ticks > seen.ticksToFind.waits) judgeOverdue(step, seen, fail);
    followCoolDowns(step, seen, due && seen.ticks > seen.ticksToFind.coolDowns, fail);
  }
}

/**
 * A tick looks at `timedPerTick` cool-downs, and at one whole queue at least: no more is sure, for a queue may grow before its
 * turn. Queues and cool-downs that begin later are timed at once, and stand behind those that were found.
 */
function begin({ context: { lease, options } }: Step, leadership: Leadership, early: Seen['early']): Seen {
  const ticksToFind = { waits: lease.queues.size, coolDowns: Math.ceil(lease.coolDowns.size / options.timedPerTick) };
  return { leadership, early, waits: new Map(), closed: new Map(), handoverAt: 0, ticks: 0, ticksToFind };
}

function followWaits(step: Step, { leadership, early, waits }: Seen, found: boolean, fail: Fail): void {
  const { time, events, context } = step;
  const { nowMs } = time;
  const { lease, raft } = context;
  const now = { at: nowMs, end: lastIndexOf(raft.log) };
  for (const queue of lease.queues.values()) {
    for (const waiter of queue) {
      if (waits.has(waiter.requestId)) continue;
      const called = found && !early.includes(waiter.requestId) ? undefined : now;
      waits.set(waiter.requestId, { waiter, from: nowMs, found, open: false, called, heldAt: nowMs, silentMs: 0 });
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
  for (const { call } of leadership.served.values()) {
    const wait = call.type === 'acquire' ? waits.get(call.requestId) : undefined;
    if (wait === undefined) continue;
    wait.open = true;
    wait.called = now;
    if (isIdle(context)) wait.heldAt = nowMs;
  }
  for (const wait of waits.values()) {
    if (lease.requests.known.get(wait.waiter.requestId) === wait.waiter) continue;
    waits.delete(wait.waiter.requestId);
    judgeLeaving(step, wait, waits.values(), fail);
  }
}

function judgeLeaving({ time, context }: Step, wait: Wait, others: Iterable<Wait>, fail: Fail): void {
  const { lease, genesis, raft, codec, options } = context;
  const { requestId, domain, queuedAt, waitMs } = wait.waiter;
  const graceMs = options.waiterGraceMs - ROUNDING_MS;
  const now = lease.requests.known.get(requestId);
  if (typeof now !== 'string') {
    const early = time.nowMs - wait.from < waitMs - ROUNDING_MS && wait.silentMs < graceMs;
    if (early && now !== undefined && 'reason' in now && now.reason === 'left_queue') {
      fail('WAIT', `${requestId} leaves its queue before its wait is over, and was called for`);
    }
    return;
  }
  const index = (lease.leases.get(now)?.token ?? 0) - genesis.history.base + genesis.history.start;
  if (!wait.found && index > (wait.called?.end ?? 0))
    fail('FAIR', `${now} is handed to ${requestId}, whose last call had ended`);
  const entry = entryAt(raft.log, index);
  // Its own call gets a domain that is free.
  if (entry === undefined || codec.decode(entry.payload).type === 'acquire') return;
  for (const { waiter, called, from } of others) {
    const before =
      waiter.domain === domain && waiter.queuedAt < queuedAt && lease.requests.known.get(waiter.requestId) === waiter;
    if (before && called === undefined && time.nowMs - from < graceMs) {
      fail('FAIR', `${waiter.requestId} is passed over within the grace of a new leader`);
    }
  }
}

function judgeOverdue({ time, context }: Step, { leadership, waits }: Seen, fail: Fail): void {
  const nowMs = time.nowMs - LATE_MS;
  for (const { waiter, from, open, called } of waits.values()) {
    if (open && nowMs > from + waiter.waitMs) fail('WAIT', `${waiter.requestId} waits beyond its ${waiter.waitMs} ms`);
    if (nowMs > (called?.at ?? from) + context.options.waiterGraceMs)
      fail('WAIT', `${waiter.requestId} stays, and nobody calls`);
  }
  for (const { call, arrivedAt } of leadership.served.values()) {
    if (call.type === 'acquire' && nowMs > arrivedAt + call.ttlMs / 2)
      fail('WAIT', `a call for ${call.requestId} is held beyond half its TTL`);
  }
}

function followCoolDowns({ time, context }: Step, { closed }: Seen, due: boolean, fail: Fail): void {
  const { coolDowns } = context.lease;
  for (const coolDown of coolDowns.values()) if (!closed.has(coolDown)) closed.set(coolDown, time.nowMs);
  for (const [coolDown, from] of closed) {
    const { domain, ms } = coolDown;
    const leftMs = from + ms - time.nowMs;
    if (coolDowns.get(domain) !== coolDown) {
      closed.delete(coolDown);
      if (leftMs > ROUNDING_MS) fail('COOL', `${domain} opens ${leftMs.toFixed(2)} ms early`);
    } else if (due && leftMs < -LATE_MS) fail('COOL', `${domain} stays closed beyond its ${ms} ms`);
  }
}
