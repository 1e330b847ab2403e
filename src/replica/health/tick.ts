/** Keeps a node awake while a write may stall, and while it shuts down. */
import { type Context, EVERY_TICK, type RaftHandler } from '../state.js';
import { watchDisk } from './watchdog.js';

export function tick(context: Context, handle: RaftHandler): void {
  handle(context, watchDisk(context));
}

export function dueAt({ health: { watchdog, stopping } }: Context): number {
  return watchdog.writes.size > 0 || watchdog.stalled || stopping !== undefined ? EVERY_TICK : Infinity;
}
