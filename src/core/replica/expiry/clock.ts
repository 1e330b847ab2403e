/**
 * The leader's lease timers. They start when the leader's no-op is applied and are discarded when it steps down. A
 * deadline kept from an earlier term would miss the renewals that other leaders acknowledged since.
 *
 * The timers use only the monotonic clock. They report which leases are due for a Checkpoint or an Expire; a lease ends
 * only when the Expire is applied. See docs/internals/expiry.md.
 */
import { violation } from '../../../base/assert.js';
import { StringMap } from '../../../base/collections/string-map.js';
import type { Domain } from '../../../base/ids.js';
import { lifelineKey } from '../../../base/lifeline.js';
import { CLOCK_DRIFT, EXPIRY_MARGIN_MS } from '../../../base/limits.js';
import type { Revision } from '../../../base/revision.js';
import type { Lease } from '../../lease/types.js';
import { NOT_QUEUED, type Queued, TimerHeap } from './timer-heap.js';

/** The longest time between two checkpoints of a lease that is not renewed. It bounds what a crash adds to the lease. */
const MAX_CHECKPOINT_INTERVAL_MS = 600_000;
/** A checkpointed lease with less time left gets no further checkpoint, because the Expire follows soon. */
const MIN_RECHECKPOINT_LEFT_MS = 1_000;

/** The leader's timer for one live lease. All times are monotonic milliseconds. */
export interface LeaseTimer extends Queued {
  readonly domain: Domain;
  readonly token: Revision;
  readonly ttlMs: number;
  /** The key of the lease's lifeline, if it has a crash grace. */
  readonly lifeline: string | undefined;
  /** The time of expiry unless a renewal arrives. Only {@link expireNow} moves it earlier. */
  deadline: number;
  /** The arrival of the last renewal, or else the time from which the timer counts. */
  renewedAt: number;
  /** The arrival of the last renewal. Only a lease with a lifeline has it. */
  heardAt?: number;
  /** The index of this leader's newest Checkpoint of the lease; 0 for none. */
  checkpointIndex: number;
  /** Set while an Expire is in flight. Holds the renewals and grant responses that wait for its outcome. */
  expiring: (() => void)[] | undefined;
  /** The renewals that wait for a ClearCheckpoint which is not appended yet. */
  awaitingClear: (() => void)[] | undefined;
  /** False once the lease has ended. */
  live: boolean;
}

/** The leases that a new leader inherited and has not yet created timers for. */
interface InheritedLeases {
  /** A live iterator, so it may also return leases granted since. Those already have timers. */
  readonly leases: Iterator<Lease>;
  /** The time at which the leader became ready. Each inherited timer counts from it, whenever it is created. */
  readonly from: number;
  /** The deadlines of the checkpointed leases; see `tracking.ts`. */
  readonly deadlines: Pick<StringMap<Domain, number>, 'get'>;
}

/**
 * All lease timers of one leader. A renewal does not reorder the heap; a timer that is checked too early is requeued.
 */
export interface ExpiryClock {
  readonly timers: StringMap<Domain, LeaseTimer>;
  /** Contains each live timer by the time of its next check, unless an Expire of it is in flight. */
  readonly queue: TimerHeap<LeaseTimer>;
  readonly byLifeline: Map<string, Set<LeaseTimer>>;
  inherited: InheritedLeases | undefined;
}

/** A clock without leases. */
export function createClock(): ExpiryClock {
  return { timers: new StringMap(), queue: new TimerHeap(), byLifeline: new Map(), inherited: undefined };
}

/**
 * Returns how long the leader keeps a lease after a renewal arrives: `TTL × 1.01 + 100 ms`. The factor ensures that a
 * full TTL passes in real time even if the leader's clock runs 1 % fast.
 */
export function leaderTtl(ttlMs: number): number {
  return ttlMs * (1 + CLOCK_DRIFT) + EXPIRY_MARGIN_MS;
}

/** Returns the time without a renewal after which a lease is checkpointed, and the time between its checkpoints. */
export function checkpointIntervalMs(ttlMs: number): number {
  return Math.min(ttlMs / 2, MAX_CHECKPOINT_INTERVAL_MS);
}

/**
 * Inherits `leases` at time `from`. {@link startInheritedTimers} creates their timers over several ticks. Creating a
 * million timers at once would stall this leader until it steps down, and then each of its successors.
 */
export function inheritLeases(
  clock: ExpiryClock,
  leases: Iterable<Lease>,
  from: number,
  deadlines: InheritedLeases['deadlines'],
): void {
  clock.inherited = { leases: leases[Symbol.iterator](), from, deadlines };
}

/** Creates the timers of at most `limit` inherited leases that are still live. */
export function startInheritedTimers(clock: ExpiryClock, limit: number): void {
  for (let visits = 0; clock.inherited !== undefined && visits < limit; visits++) {
    const next = clock.inherited.leases.next();
    if (next.done === true) clock.inherited = undefined;
    else timerOf(clock, next.value);
  }
}

/** Returns the timer of a live lease. Creates it if the lease is inherited and has none yet. */
export function timerOf(clock: ExpiryClock, lease: Lease): LeaseTimer {
  const { timers, inherited } = clock;
  const known = timers.get(lease.domain);
  if (known === undefined) {
    if (inherited === undefined) throw violation`the live lease of ${lease.domain} has no timer`;
    return startTimer(clock, lease, inherited.from, inheritedTtl(inherited, lease));
  }
  if (known.token !== lease.token)
    throw violation`lease ${lease.token} of ${lease.domain} has the timer of ${known.token}`;
  return known;
}

/** Returns the time at which a live lease expires unless it is renewed, or undefined if the leader is not ready. */
export function deadlineOf({ timers, inherited }: ExpiryClock, lease: Lease): number | undefined {
  const known = timers.get(lease.domain);
  if (known?.token === lease.token) return known.deadline;
  return inherited === undefined ? undefined : inherited.from + inheritedTtl(inherited, lease);
}

/**
 * An inherited lease gets what is left of its checkpoint, which may be negative, or else a full TTL. This leader changes
 * no checkpoint before the timer exists.
 */
function inheritedTtl({ from, deadlines }: InheritedLeases, { domain, ttlMs, checkpointLeftMs }: Lease): number {
  const deadline = deadlines.get(domain);
  if (deadline !== undefined) return deadline - from;
  return checkpointLeftMs ?? leaderTtl(ttlMs);
}

/** Starts the timer of a granted or inherited lease. The lease expires `leftMs` after `from`. */
export function startTimer(clock: ExpiryClock, lease: Lease, from: number, leftMs: number): LeaseTimer {
  if (clock.timers.has(lease.domain)) throw violation`domain ${lease.domain} already has a timer`;
  const lifeline = lease.lifelineId === undefined ? undefined : lifelineKey(lease.lifelineId, lease.owner);
  const timer: LeaseTimer = {
    domain: lease.domain,
    token: lease.token,
    ttlMs: lease.ttlMs,
    lifeline,
    deadline: from + leftMs,
    renewedAt: from,
    checkpointIndex: 0,
    expiring: undefined,
    awaitingClear: undefined,
    live: true,
    queuedAt: 0,
    position: NOT_QUEUED,
  };
  clock.timers.set(lease.domain, timer);
  if (lifeline !== undefined) {
    const siblings = clock.byLifeline.get(lifeline) ?? new Set<LeaseTimer>();
    clock.byLifeline.set(lifeline, siblings.add(timer));
  }
  enqueue(clock, timer, from + Math.min(leftMs, checkpointIntervalMs(lease.ttlMs)));
  return timer;
}

/** Records a renewal that arrived at `at`. It never shortens the lease. No Expire of the lease may be in flight. */
export function renewTimer(timer: LeaseTimer, at: number): void {
  if (timer.expiring !== undefined) throw violation`lease ${timer.domain} is renewed while its Expire is in flight`;
  timer.deadline = Math.max(timer.deadline, at + leaderTtl(timer.ttlMs));
  if (timer.lifeline !== undefined) timer.heardAt = Math.max(timer.heardAt ?? at, at);
  timer.renewedAt = Math.max(timer.renewedAt, at);
}

/**
 * Removes the timer of an ended lease. Returns its waiting callbacks; a later ClearCheckpoint will not run them again.
 */
export function stopTimer(clock: ExpiryClock, domain: Domain, token: Revision): (() => void)[] {
  const timer = clock.timers.get(domain);
  if (timer?.token !== token) return [];
  timer.live = false;
  clock.timers.delete(domain);
  clock.queue.remove(timer);
  const { expiring = [], awaitingClear, lifeline } = timer;
  if (lifeline !== undefined) {
    const siblings = clock.byLifeline.get(lifeline);
    if (siblings?.delete(timer) && siblings.size === 0) clock.byLifeline.delete(lifeline);
  }
  if (awaitingClear === undefined) return expiring;
  timer.awaitingClear = undefined;
  return [...expiring, ...awaitingClear];
}

/** Requeues the timer of a lease whose Expire had no effect. Returns the callbacks that waited for that outcome. */
export function expireIgnored(clock: ExpiryClock, timer: LeaseTimer, now: number): (() => void)[] {
  const waiting = timer.expiring ?? [];
  timer.expiring = undefined;
  enqueue(clock, timer, now);
  return waiting;
}

/**
 * Makes a lease due for expiry at `now`, unless its Expire is already in flight. Only `fencepost/testing` uses this.
 */
export function expireNow(clock: ExpiryClock, timer: LeaseTimer, now: number): void {
  if (!timer.live || timer.expiring !== undefined) return;
  timer.deadline = now;
  enqueue(clock, timer, now);
}

/** The timers that are due for an Expire or a Checkpoint. */
export interface DueTimers {
  readonly expire: readonly LeaseTimer[];
  readonly checkpoint: readonly LeaseTimer[];
}

/** One call visits at most this many timers for each that it may return. Renewed timers are visited and requeued. */
const VISITS_PER_RESULT = 10;

/**
 * Removes and returns at most `limit` timers that are due at `now`, oldest first. The limit keeps each call short when
 * many leases are due together. The caller must requeue every returned timer, unless it proposes an Expire for it; the
 * outcome of that Expire then removes or requeues the timer.
 */
export function takeDue(
  clock: ExpiryClock,
  now: number,
  limit: number,
  isCheckpointed: (timer: LeaseTimer) => boolean,
): DueTimers {
  const expire: LeaseTimer[] = [];
  const checkpoint: LeaseTimer[] = [];
  for (let visits = 0; expire.length + checkpoint.length < limit && visits < VISITS_PER_RESULT * limit; visits++) {
    const { first } = clock.queue;
    if (first === undefined || first.queuedAt > now) break;
    clock.queue.remove(first);
    const { deadline } = first;
    const checkpointAt = first.renewedAt + checkpointIntervalMs(first.ttlMs);
    if (deadline <= now) expire.push(first);
    else if (checkpointAt > now) enqueue(clock, first, Math.min(deadline, checkpointAt));
    else if (deadline - now < MIN_RECHECKPOINT_LEFT_MS && isCheckpointed(first)) enqueue(clock, first, deadline);
    else checkpoint.push(first);
  }
  return { expire, checkpoint };
}

/** Schedules the next check of a live timer at `at`. */
export function enqueue(clock: ExpiryClock, timer: LeaseTimer, at: number): void {
  if (!timer.live) throw violation`the timer of the ended lease of ${timer.domain} is queued`;
  clock.queue.set(timer, at);
}
