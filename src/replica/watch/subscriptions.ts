/**
 * Opens and ends watches. Any node serves a watch, from the entries that it has applied. A watch fails if the node is
 * stopping, knows no leader for the maximum election timeout, or does not reach the start revision in time. The client
 * can then resume at another node.
 */
import { assert } from '../../base/assert.js';
import { failure, type Failure } from '../../base/errors.js';
import { WATCH_AHEAD_MS, WATCH_PROGRESS_MS } from '../../base/limits.js';
import { type Revision, ZERO_REVISION } from '../../base/revision.js';
import type { WatchUpdate } from '../../base/watch.js';
import { leaderOf } from '../../raft/view.js';
import { headerAt } from '../requests/header.js';
import type { Context } from '../state.js';
import type { Event, WatchId } from '../types.js';
import { addWatcher, dropWatcher, next, type Watcher } from './state.js';

/** Opens a watch, or rejects it. */
export function openWatch(context: Context, event: Extract<Event, { type: 'watch' }>): void {
  const { watching, time } = context;
  const { id, principal, call } = event;
  assert(!watching.streams.has(id), () => `watch ${id} is already open`);
  const count = watching.principals.get(principal.name) ?? 0;
  const rejection = rejectionOf(context, principal.name, count);
  if (rejection !== undefined) {
    context.out.push({ type: 'watchFailed', id, failure: rejection });
    return;
  }
  watching.streams.set(id, principal.name);
  watching.principals.set(principal.name, count + 1);
  const { prefix, startRevision } = call;
  const applied = appliedRevision(context);
  const from = startRevision === ZERO_REVISION ? next(applied) : startRevision;
  const watcher: Watcher = {
    id,
    prefix,
    from,
    skip: 0,
    behind: from <= applied,
    ready: true,
    sentAt: -Infinity,
    since: time.nowMs,
  };
  addWatcher(watching, watcher);
}

/** Records that the watcher's stream is ready for the next message. */
export function watchReady({ watching }: Context, id: WatchId): void {
  const watcher = watching.watchers.get(id);
  if (watcher === undefined) return;
  assert(!watcher.ready, () => `watch ${id} is already ready`);
  watcher.ready = true;
  if (watcher.behind) watching.due.add(watcher);
}

/** Releases the quota of a closed stream. A rejected watch took none. */
export function watchClosed({ watching }: Context, id: WatchId): void {
  const watcher = watching.watchers.get(id);
  if (watcher !== undefined) dropWatcher(watching, watcher);
  const principal = watching.streams.get(id);
  if (principal === undefined) return;
  watching.streams.delete(id);
  const left = (watching.principals.get(principal) ?? 0) - 1;
  if (left > 0) watching.principals.set(principal, left);
  else watching.principals.delete(principal);
}

/** Sends one message. The next one has to wait for `watchReady`. */
export function sendMessage(context: Context, watcher: Watcher, revision: Revision, update: WatchUpdate): void {
  const { id } = watcher;
  assert(watcher.ready, () => `watch ${id} already has a message in flight`);
  context.out.push({ type: 'watchUpdate', id, header: headerAt(context, revision), update });
  watcher.ready = false;
  watcher.sentAt = context.time.nowMs;
  if (update.type === 'compacted') dropWatcher(context.watching, watcher);
}

/** Sends progress messages and ends the watches that have timed out. Called at each tick. */
export function scanWatchers(context: Context): void {
  const { watching, time } = context;
  const { nowMs } = time;
  if (leaderOf(context.raft) !== undefined) watching.leaderlessSince = undefined;
  else watching.leaderlessSince ??= nowMs;
  if (isLeaderless(context)) {
    endWatchers(context, noLeader(context));
    return;
  }
  const applied = appliedRevision(context);
  for (const watcher of watching.watchers.values()) {
    if (watcher.behind) continue;
    if (watcher.from > next(applied)) {
      if (nowMs - watcher.since >= WATCH_AHEAD_MS) fail(context, watcher, nodeBehind(context, watcher.from, applied));
    } else if (watcher.ready && nowMs - watcher.sentAt >= WATCH_PROGRESS_MS) {
      sendMessage(context, watcher, applied, { type: 'progress' });
    }
  }
}

/** Fails every watch with `why`. */
export function endWatchers(context: Context, why: Failure): void {
  for (const watcher of context.watching.watchers.values()) fail(context, watcher, why);
}

/** Returns the failure for watches at a node that is stopping. */
export function stoppingWatch({ options }: Context): Failure {
  const message = `node ${options.self.node} is stopping; watch at another node, from the last revision seen`;
  return failure('SHUTTING_DOWN', message, { outcome: 'not-done' });
}

/** The revision of the last entry applied. */
export function appliedRevision({ lease }: Context): Revision {
  return lease.revision;
}

function rejectionOf(context: Context, principal: string, count: number): Failure | undefined {
  const { watch } = context.options;
  if (context.stopping !== undefined) return stoppingWatch(context);
  if (isLeaderless(context)) return noLeader(context);
  if (count >= watch.watchersPerPrincipal) return overQuota(principal, watch.watchersPerPrincipal);
  if (context.watching.streams.size >= watch.watchers)
    return overQuota(`node ${context.options.self.node}`, watch.watchers);
  return undefined;
}

function overQuota(of: string, limit: number): Failure {
  return failure('QUOTA_EXCEEDED', `${of} has reached its limit of watchers: ${limit}`);
}

function isLeaderless({ watching, options, time }: Context): boolean {
  const since = watching.leaderlessSince;
  return since !== undefined && time.nowMs - since >= options.electionMaxMs;
}

function noLeader({ options }: Context): Failure {
  const message = `node ${options.self.node} has known no leader for ${options.electionMaxMs} ms; watch at another node, from the last revision seen`;
  return failure('NO_LEADER', message);
}

function nodeBehind({ options }: Context, from: Revision, applied: Revision): Failure {
  const message = `the watch starts at revision ${from}; node ${options.self.node} has applied up to ${applied}`;
  return failure('NODE_BEHIND', message);
}

function fail(context: Context, watcher: Watcher, why: Failure): void {
  dropWatcher(context.watching, watcher);
  context.out.push({ type: 'watchFailed', id: watcher.id, failure: why });
}
