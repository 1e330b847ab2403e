/**
 * Detects stalls of the disk and the event loop. A stall is a write, or a gap between steps, that exceeds the maximum
 * election timeout. A stalled leader steps down, so that a healthy member can take over. A node does not campaign while
 * its disk is stalled. While elections back off, a write may take longer too, or slow disks would end every campaign.
 * The leader of a large fleet outlasts a longer gap; see {@link quorumTimeouts}.
 */
import { NODE_CALLS_PER_QUORUM_TIMEOUT } from '../../base/protocol-times.js';
import { backoff } from '../../raft/backoff.js';
import { step } from '../../raft/raft.js';
import type { Effect as RaftEffect } from '../../raft/types.js';
import { type Context, log } from '../state.js';
import { countRequests } from '../leader/state.js';
import { clearAlarm, raiseAlarm } from './alarms.js';

/** This many slow writes in a row raise an alarm. */
const SLOW_WRITES = 3;
/** An idle node makes no write that could end the alarm, so it also ends after this time. */
const SLOW_ALARM_MS = 60_000;
/** The open calls of a large fleet lengthen a leader's wait for its quorum to at most this many election timeouts. */
const MAX_QUORUM_TIMEOUTS = 8;

/**
 * Returns for how many election timeouts a leader waits for its quorum. While a member restarts, one busy follower is the
 * quorum. An election would make it forward all its calls again, and so cause the next one. No safety rule depends on this
 * time, and a majority that is cut off from the leader elects another as early as always.
 */
export function quorumTimeouts({ leadership, lease }: Context): number {
  if (leadership === undefined) return 1;
  // A new leader has not got the waiters' calls yet.
  const calls = Math.max(countRequests(leadership), lease.counts.waiters);
  const further = Math.floor(calls / NODE_CALLS_PER_QUORUM_TIMEOUT);
  return Math.min(1 + further, MAX_QUORUM_TIMEOUTS);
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
  if (gap <= options.electionMaxMs || watchdog.stalled) return [];
  log(context, 'warn', 'the process did not run for longer than the election timeout', { ms: Math.round(gap) });
  // With many clients, a garbage collection on a slow host takes this long, and an election would take longer.
  if (gap <= quorumTimeouts(context) * options.electionMinMs) return [];
  return [
    ...step(context.raft, { type: 'stalled', stalled: true }),
    ...step(context.raft, { type: 'stalled', stalled: false }),
  ];
}

/** Checks whether the oldest write has stalled. Called at each tick. */
export function watchDisk(context: Context): RaftEffect[] {
  const { options, time, raft } = context;
  const { watchdog } = context.health;
  // The map keeps insertion order, so its first value is the oldest write.
  const [oldest] = watchdog.writes.values();
  const limitMs = options.electionMaxMs * backoff(raft);
  const stalled = oldest !== undefined && time.nowMs - oldest > limitMs;
  if (stalled === watchdog.stalled) return [];
  watchdog.stalled = stalled;
  if (stalled) {
    const text = `a write to the disk has taken more than ${limitMs} ms: this node will not lead until the write completes`;
    raiseAlarm(context, 'stall', text);
  } else {
    clearAlarm(context, 'stall');
    log(context, 'info', 'the disk responds again');
  }
  return step(raft, { type: 'stalled', stalled });
}
