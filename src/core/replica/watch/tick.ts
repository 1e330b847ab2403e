/** Sends progress messages, and ends the watches that have timed out. */
import { failure, type Failure } from '../../../base/errors.js';
import { WATCH_AHEAD_MS } from '../../../base/limits.js';
import { WATCH_PROGRESS_MS } from '../../../base/protocol-times.js';
import type { Revision } from '../../../base/revision.js';
import { leaderOf } from '../../raft/view.js';
import { type Context, EVERY_TICK, headerAt } from '../state.js';
import { next } from './state.js';
import { endWatchers, failWatcher, isLeaderless, noLeader, sendMessage } from './subscriptions.js';

export function tick(context: Context): void {
  const { watch, time } = context;
  const { nowMs } = time;
  if (leaderOf(context.raft) !== undefined) watch.leaderlessSince = undefined;
  else watch.leaderlessSince ??= nowMs;
  if (isLeaderless(context)) {
    endWatchers(context, noLeader(context));
    return;
  }
  const applied = context.lease.revision;
  for (const watcher of watch.watchers.values()) {
    if (watcher.behind) continue;
    if (watcher.from > next(applied)) {
      if (nowMs - watcher.since >= WATCH_AHEAD_MS)
        failWatcher(context, watcher, nodeBehind(context, watcher.from, applied));
    } else if (watcher.ready && nowMs - watcher.sentAt >= WATCH_PROGRESS_MS) {
      sendMessage(context, watcher, headerAt(context, applied), { type: 'progress' });
    }
  }
}

/** Undelivered events need another step. Progress messages and timeouts may wait for the end of a sleep. */
export function dueAt({ watch }: Context): number {
  return watch.due.size > 0 ? EVERY_TICK : Infinity;
}

function nodeBehind({ options }: Context, from: Revision, applied: Revision): Failure {
  const message = `the watch starts at revision ${from}; node ${options.self.node} has applied up to ${applied}`;
  return failure('NODE_BEHIND', message);
}
