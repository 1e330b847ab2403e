/** Continues loading a received snapshot. Unsaved changes also keep a node awake, because any step may save them. */
import { type Context, EVERY_TICK, type RaftHandler } from '../state.js';
import { loadSnapshot } from './transfer.js';

export function tick(context: Context, handle: RaftHandler): void {
  handle(context, loadSnapshot(context));
}

export function dueAt({ snapshot }: Context): number {
  return snapshot.dirtySince !== undefined || snapshot.incoming !== undefined ? EVERY_TICK : Infinity;
}
