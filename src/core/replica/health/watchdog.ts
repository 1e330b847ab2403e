/**
 * Measures writes, and the gaps between steps. A gap that exceeds the maximum election timeout is a stall, at which a leader
 * steps down. The leader of a large fleet or a large state outlasts a longer gap; see {@link quorumTimeouts}.
 */
import { NODE_CALLS_PER_QUORUM_TIMEOUT, NODE_CLIENTS_PER_PAUSE_TIMEOUT } from '../../../base/protocol-times.js';
import { step } from '../../raft/raft.js';
import type { Effect as RaftEffect } from '../../raft/types.js';
import { type Context, log } from '../state.js';
import { countRequests } from '../leader/state.js';

/** This many slow writes in a row raise an alarm. */
const SLOW_WRITES = 3;
/** An idle node makes no write that could end the alarm, so it also ends after this time. */
const SLOW_ALARM_MS = 60_000;
/** A large fleet or a large state lengthens a leader's wait for its quorum to at most this many election timeouts. */
const MAX_QUORUM_TIMEOUTS = 8;
/** On a slow host, a full garbage collection takes about one election timeout for each of this many bytes of state. */
const BYTES_PER_PAUSE_TIMEOUT = 128 * 1024 * 1024;
/** The collection of a large state slows a node for about this many times as long as it pauses the node. */
const SLOW_PAUSES = 4;

/**
 * Returns the milliseconds for which a garbage collection may pause a healthy member, beyond the usual timeouts. An election
 * would only lengthen that pause, because the new leader must create a timer for each lease, and receive every open call again.
 * A follower uses the number of its own clients as an estimate of the leader's.
 */
export function pauseMs(context: Context): number {
  const forClients = timeoutsMs(context, context.health.watchdog.clients / NODE_CLIENTS_PER_PAUSE_TIMEOUT);
  return Math.max(statePauseMs(context), forClients);
}

/** Returns the milliseconds for which the large messages of a healthy leader may be late. */
export function slowMs(context: Context): number {
  return Math.max(SLOW_PAUSES * statePauseMs(context), pauseMs(context));
}

function statePauseMs(context: Context): number {
  return timeoutsMs(context, context.lease.footprint / BYTES_PER_PAUSE_TIMEOUT);
}

function timeoutsMs({ options }: Context, timeouts: number): number {
  return Math.min(Math.floor(timeouts), MAX_QUORUM_TIMEOUTS - 1) * options.electionMinMs;
}

/**
 * Returns for how many election timeouts a leader waits for its quorum. While a member restarts, one busy follower is the
 * quorum. An election would make it forward all its calls again, and so cause the next one. No safety rule depends on this
 * time, and it does not delay the election of a majority that is cut off from the leader.
 */
export function quorumTimeouts(context: Context): number {
  const { leadership, lease, options } = context;
  if (leadership === undefined) return 1;
  // A new leader has not got the waiters' calls yet.
  const calls = Math.max(countRequests(leadership), lease.counts.waiters);
  const forCalls = Math.floor(calls / NODE_CALLS_PER_QUORUM_TIMEOUT);
  const forPause = pauseMs(context) / options.electionMinMs;
  return Math.min(1 + Math.max(forCalls, forPause), MAX_QUORUM_TIMEOUTS);
}

/** Records how many clients this node has. */
export function countClients({ health }: Context, clients: number): void {
  health.watchdog.clients = clients;
}

/** Records that a write is in flight, unless that is known. */
export function writeStarted({ health: { watchdog }, time }: Context, name: string): void {
  if (!watchdog.writes.has(name)) watchdog.writes.set(name, time.nowMs);
}

/**
 * Records that a write is durable, and returns its duration in milliseconds. It was slow if an election, which needs two
 * in a row, could have timed out.
 */
export function writeEnded(context: Context, name: string): number {
  const { options, time } = context;
  const { watchdog } = context.health;
  const ms = time.nowMs - (watchdog.writes.get(name) ?? time.nowMs);
  watchdog.writes.delete(name);
  watchdog.lastWriteMs = ms;
  const count = (watchdog.slow?.count ?? 0) + 1;
  watchdog.slow = 2 * ms < options.electionMinMs ? undefined : { count, ms, at: time.nowMs };
  const alarm = count === SLOW_WRITES ? slowDiskAlarm(context) : undefined;
  if (alarm !== undefined) log(context, 'warn', alarm);
  return ms;
}

/** Returns the alarm about slow writes, if there is one. */
export function slowDiskAlarm({ health, options, time }: Context): string | undefined {
  const { slow } = health.watchdog;
  if (slow === undefined || slow.count < SLOW_WRITES || time.nowMs - slow.at > SLOW_ALARM_MS) return undefined;
  return (
    `the disk is slow: syncs take ${Math.round(slow.ms)} ms, at least half of the election timeout of ${options.electionMinMs} ms, ` +
    'which delays grants and elections; use a faster disk, or raise electionMinMs and electionMaxMs'
  );
}

/**
 * Called at the start of each step. A long gap since the previous step means that the process was paused or the event
 * loop was blocked. The queued events are then outdated, so a leader steps down before it handles them.
 */
export function watchLoop(context: Context): RaftEffect[] {
  const { options, time } = context;
  const { watchdog } = context.health;
  const gap = watchdog.lastStepAt === undefined ? 0 : time.nowMs - watchdog.lastStepAt;
  watchdog.lastStepAt = time.nowMs;
  if (gap <= options.electionMaxMs || context.raft.stalled) return [];
  log(context, 'warn', 'the process did not run for longer than the election timeout', { ms: Math.round(gap) });
  // With many clients, a garbage collection on a slow host takes this long, and an election would take longer.
  if (gap <= quorumTimeouts(context) * options.electionMinMs) return [];
  return [
    ...step(context.raft, { type: 'stalled', stalled: true }),
    ...step(context.raft, { type: 'stalled', stalled: false }),
  ];
}

/** Returns the age of the oldest write in flight, or 0. */
export function pendingWriteMs({ health, time }: Context): number {
  // The map keeps insertion order, so its first value is the oldest write.
  const [oldest = time.nowMs] = health.watchdog.writes.values();
  return time.nowMs - oldest;
}

/** Returns the duration of the last write, or the age of the oldest write in flight if that is more. */
export function recentWriteMs(context: Context): number {
  return Math.max(context.health.watchdog.lastWriteMs, pendingWriteMs(context));
}

/** Whether the last write was slow, or the one in flight is beginning to be. */
export function writesSlowly(context: Context): boolean {
  return context.health.watchdog.slow !== undefined || 2 * pendingWriteMs(context) > context.options.heartbeatMs;
}
