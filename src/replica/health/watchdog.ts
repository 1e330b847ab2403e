/**
 * Detects stalls of the disk and the event loop. A stall is a write, or a gap between steps, that exceeds the maximum
 * election timeout. A stalled leader steps down, so that a healthy member can take over. A node does not campaign while
 * its disk is stalled.
 */
import { step } from '../../raft/raft.js';
import type { Effect as RaftEffect } from '../../raft/types.js';
import { type Context, log, type WatchdogState } from '../state.js';

/** Returns a watchdog with no writes in flight. */
export function createWatchdog(): WatchdogState {
  return { writes: new Map(), lastStepAt: undefined, stalled: false };
}

/** Records that a write was submitted to the store. */
export function writeStarted(context: Context, name: string): void {
  context.watchdog.writes.set(name, context.time.nowMs);
}

/** Returns how long a write has been in flight, in milliseconds. */
export function writeAge({ watchdog, time }: Context, name: string): number {
  return time.nowMs - (watchdog.writes.get(name) ?? time.nowMs);
}

/** Records that a write is durable. */
export function writeEnded(context: Context, name: string): void {
  context.watchdog.writes.delete(name);
}

/**
 * Called at the start of each step. A long gap since the previous step means that the process was paused or the event
 * loop was blocked. The queued events are then outdated, so a leader steps down before it handles them.
 */
export function watchLoop(context: Context): RaftEffect[] {
  const { watchdog, options, time } = context;
  const gap = watchdog.lastStepAt === undefined ? 0 : time.nowMs - watchdog.lastStepAt;
  watchdog.lastStepAt = time.nowMs;
  if (gap <= options.electionMaxMs || watchdog.stalled) return [];
  log(context, 'warn', 'the process did not run for longer than the election timeout', { ms: Math.round(gap) });
  return [
    ...step(context.raft, { type: 'stalled', stalled: true }),
    ...step(context.raft, { type: 'stalled', stalled: false }),
  ];
}

/** Checks whether the oldest write has stalled. Called at each tick. */
export function watchDisk(context: Context): RaftEffect[] {
  const { watchdog, options, time, raft } = context;
  // The map keeps insertion order, so its first value is the oldest write.
  const [oldest] = watchdog.writes.values();
  const stalled = oldest !== undefined && time.nowMs - oldest > options.electionMaxMs;
  if (stalled === watchdog.stalled) return [];
  watchdog.stalled = stalled;
  if (stalled) {
    const text = `a write to the disk has taken more than ${options.electionMaxMs} ms: this node will not lead until the write completes`;
    context.alarms.set('stall', text);
    log(context, 'warn', text);
  } else {
    context.alarms.delete('stall');
    log(context, 'info', 'the disk responds again');
  }
  return step(raft, { type: 'stalled', stalled });
}
