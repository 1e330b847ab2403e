/** Continues loading a received snapshot. A node also wakes up when its unsaved changes are due, because any step saves them. */
import { type Context, EVERY_TICK, type RaftHandler } from '../state.js';
import { maxUnsavedMs } from './save.js';
import { loadSnapshot } from './transfer.js';

export function tick(context: Context, handle: RaftHandler): void {
  handle(context, loadSnapshot(context));
}

export function dueAt(context: Context): number {
  const { snapshot } = context;
  if (snapshot.incoming !== undefined) return EVERY_TICK;
  return (snapshot.dirtySince ?? Infinity) + maxUnsavedMs(context);
}
