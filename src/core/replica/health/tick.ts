/** Keeps a node awake while a write may stall, and while it shuts down. */
import { type Context, EVERY_TICK, type RaftHandler } from '../state.js';
import { nextDiskTestAt, testDisksIfDue } from './disk-test.js';
import { watchDisk } from './stall.js';

export function tick(context: Context, handle: RaftHandler): void {
  handle(context, watchDisk(context));
  testDisksIfDue(context);
}

export function dueAt(context: Context): number {
  const { watchdog, stopping } = context.health;
  return watchdog.writes.size > 0 || watchdog.stalled || stopping !== undefined ? EVERY_TICK : nextDiskTestAt(context);
}
