/**
 * Opens and ends watches. Any node serves a watch, from the entries that it has applied. A watch fails if the node is
 * stopping, knows no leader for the maximum election timeout, or does not reach the start revision in time. The client
 * can then resume at another node.
 */
import type { Header } from '../../../base/api.js';
import { assert } from '../../../base/assert.js';
import { failure, type Failure } from '../../../base/errors.js';
import { ZERO_REVISION } from '../../../base/revision.js';
import type { WatchUpdate } from '../../../base/watch.js';
import { isStopping } from '../health/state.js';
import type { Context } from '../state.js';
import type { Event, WatchId } from '../types.js';
import { addWatcher, dropWatcher, next, type Watcher } from './state.js';

/** Opens a watch, or rejects it. */
export function openWatch(context: Context, event: Extract<Event, { type: 'watch' }>): void {
  const { watch, time } = context;
  const { id, principal, call } = event;
  assert(!watch.streams.has(id), () => `watch ${id} is already open`);
  const count = watch.principals.get(principal.name) ?? 0;
  const rejection = rejectionOf(context, principal.name, count);
  if (rejection !== undefined) {
    context.out.push({ type: 'watchFailed', id, failure: rejection });
    return;
  }
  watch.streams.set(id, principal.name);
  watch.principals.set(principal.name, count + 1);
  const { prefix, startRevision } = call;
  const applied = context.lease.revision;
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
  addWatcher(watch, watcher);
}

/** Records that the watcher's stream is ready for the next message. */
export function watchReady({ watch }: Context, id: WatchId): void {
  const watcher = watch.watchers.get(id);
  if (watcher === undefined) return;
  assert(!watcher.ready, () => `watch ${id} is already ready`);
  watcher.ready = true;
  if (watcher.behind) watch.due.add(watcher);
}

/** Releases the quota of a closed stream. A rejected watch took none. */
export function watchClosed({ watch }: Context, id: WatchId): void {
  const watcher = watch.watchers.get(id);
  if (watcher !== undefined) dropWatcher(watch, watcher);
  const principal = watch.streams.get(id);
  if (principal === undefined) return;
  watch.streams.delete(id);
  const left = (watch.principals.get(principal) ?? 0) - 1;
  if (left > 0) watch.principals.set(principal, left);
  else watch.principals.delete(principal);
}

/** Sends one message. The next one has to wait for `watchReady`. */
export function sendMessage(context: Context, watcher: Watcher, header: Header, update: WatchUpdate): void {
  const { id } = watcher;
  assert(watcher.ready, () => `watch ${id} already has a message in flight`);
  context.out.push({ type: 'watchUpdate', id, header, update });
  watcher.ready = false;
  watcher.sentAt = context.time.nowMs;
  if (update.type === 'compacted') dropWatcher(context.watch, watcher);
}

/** Fails every watch with `why`. */
export function endWatchers(context: Context, why: Failure): void {
  for (const watcher of context.watch.watchers.values()) failWatcher(context, watcher, why);
}

/** Returns the failure for watches at a node that is stopping. */
export function stoppingWatch({ options }: Context): Failure {
  const message = `node ${options.self.node} is stopping; watch at another node, from the last revision seen`;
  return failure('SHUTTING_DOWN', message, { outcome: 'not-done' });
}

function rejectionOf(context: Context, principal: string, count: number): Failure | undefined {
  const { watch } = context.options;
  if (isStopping(context.health)) return stoppingWatch(context);
  if (isLeaderless(context)) return noLeader(context);
  if (count >= watch.watchersPerPrincipal) return overQuota(principal, watch.watchersPerPrincipal);
  if (context.watch.streams.size >= watch.watchers)
    return overQuota(`node ${context.options.self.node}`, watch.watchers);
  return undefined;
}

function overQuota(of: string, limit: number): Failure {
  return failure('QUOTA_EXCEEDED', `${of} has reached its limit of watchers: ${limit}`);
}

/** Whether this node has known no leader for too long to serve watches. */
export function isLeaderless({ watch, options, time }: Context): boolean {
  const since = watch.leaderlessSince;
  return since !== undefined && time.nowMs - since >= options.electionMaxMs;
}

/** Returns the failure for watches at such a node. */
export function noLeader({ options }: Context): Failure {
  const message = `node ${options.self.node} has known no leader for ${options.electionMaxMs} ms; watch at another node, from the last revision seen`;
  return failure('NO_LEADER', message);
}

/** Ends a watch with an error. */
export function failWatcher(context: Context, watcher: Watcher, why: Failure): void {
  dropWatcher(context.watch, watcher);
  context.out.push({ type: 'watchFailed', id: watcher.id, failure: why });
}
