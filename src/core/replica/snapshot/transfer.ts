/**
 * Sends and receives snapshots. The receiver stages and syncs each chunk. Once all chunks are staged, the Raft core
 * decides whether to install the snapshot. A transfer is identified by (sender, term, request); an unexpected chunk
 * ends it.
 */
import { assert } from '../../../base/assert.js';
import type { Steps } from '../../../base/steps.js';
import { loadInSteps } from '../../lease/load.js';
import { currentConfiguration, isVoter } from '../../raft/configuration.js';
import { keyOf } from '../../raft/member.js';
import { step } from '../../raft/raft.js';
import type { Effect as RaftEffect, Member, SnapshotMeta } from '../../raft/types.js';
import { isInstalling } from '../../raft/view.js';
import { loadHolds } from '../holds/state.js';
import { snapshotRevision } from '../revisions/mapping.js';
import type { Context } from '../state.js';
import type { SnapshotChunk } from '../types.js';
import type { BuiltSnapshot, IncomingSnapshot } from './state.js';

/** After a snapshot is sent, the log that follows it is kept for at least this many maximum election timeouts. */
const KEEP_BEHIND = 2;

/** Starts sending the newest durable snapshot to a follower. */
export function sendSnapshot(context: Context, effect: Extract<RaftEffect, { type: 'sendSnapshot' }>): void {
  const { to, request } = effect;
  const key = keyOf(to);
  context.snapshot.outgoing.set(key, {
    to,
    index: context.snapshot.durable,
    since: context.time.nowMs,
    keepUntil: undefined,
  });
  // Only a learner's first snapshot is throttled. If it needs another, compaction may have outrun the throttled transfer.
  const first = context.leadership?.snapshot.sentTo.has(key) === false;
  context.leadership?.snapshot.sentTo.add(key);
  const throttled = first && !isVoter(currentConfiguration(context.raft.configurations), key);
  context.out.push({ type: 'sendSnapshot', to, term: context.raft.hard.term, request, throttled });
}

/** Handles the end of a transfer to a follower. */
export function snapshotSent(context: Context, to: Member, index: number, ok: boolean): RaftEffect[] {
  const { options, time } = context;
  const { outgoing } = context.snapshot;
  const key = keyOf(to);
  const sent = outgoing.get(key);
  if (sent !== undefined && ok) {
    // A snapshot that took long to send also takes long to install, and many entries follow it.
    const keepMs = Math.max(KEEP_BEHIND * options.electionMaxMs, time.nowMs - sent.since);
    outgoing.set(key, { ...sent, keepUntil: time.nowMs + keepMs });
  } else outgoing.delete(key);
  return step(context.raft, { type: 'snapshotSent', to, index, ok });
}

/** Ends all transfers to followers. Called at step-down. */
export function abortSnapshots(context: Context): void {
  for (const { to, keepUntil } of context.snapshot.outgoing.values()) {
    if (keepUntil === undefined) context.out.push({ type: 'abortSnapshot', to });
  }
  context.snapshot.outgoing.clear();
}

/** Validates a received chunk and stages it. */
export function handleChunk(context: Context, from: Member, chunk: SnapshotChunk): void {
  const { term, request, sequence, meta, summary, records, total } = chunk;
  if (term < context.raft.hard.term) {
    rejectChunk(context, from, chunk, `a snapshot of term ${term}; this node is in term ${context.raft.hard.term}`);
    return;
  }
  if (isInstalling(context.raft)) {
    // A new transfer would clear the staged records, which the queued install is about to use.
    rejectChunk(context, from, chunk, 'a snapshot is being installed; send again when it is done');
    return;
  }
  if (sequence === 0) {
    const progress = { next: 0, last: undefined, loading: undefined, state: undefined };
    context.snapshot.incoming = { from, term, request, meta, summary, records: [], ...progress };
  }
  const { incoming } = context.snapshot;
  if (
    incoming === undefined ||
    keyOf(incoming.from) !== keyOf(from) ||
    incoming.term !== term ||
    incoming.request !== request ||
    incoming.meta.index !== meta.index ||
    incoming.next !== sequence ||
    incoming.last !== undefined
  ) {
    rejectChunk(context, from, chunk, `chunk ${sequence} of transfer ${request} was not expected`);
    return;
  }
  incoming.next++;
  for (const record of records) incoming.records.push(record);
  if (total !== undefined) {
    if (incoming.records.length !== total.count) {
      context.snapshot.incoming = undefined;
      const reason = `the snapshot has ${incoming.records.length} records and should have ${total.count}`;
      rejectChunk(context, from, chunk, reason);
      return;
    }
    incoming.last = sequence;
  }
  context.out.push({ type: 'stage', chunk });
}

/** Handles a chunk that became durable. After the last chunk, starts building the state. */
export function chunkStaged(context: Context, request: number, sequence: number): RaftEffect[] {
  const { incoming } = context.snapshot;
  if (incoming?.request !== request || incoming.last !== sequence) return [];
  incoming.loading = buildState(context, incoming);
  return loadSnapshot(context);
}

function* buildState({ genesis }: Context, incoming: IncomingSnapshot): Steps<BuiltSnapshot> {
  const revision = snapshotRevision(genesis.numbering, incoming.meta.index, incoming.summary);
  const lease = yield* loadInSteps(incoming.summary, genesis.numbering, revision, incoming.records);
  return { lease, holds: yield* loadHolds(lease) };
}

/**
 * Builds a part of the staged snapshot's state; called at each tick. The Raft core hears of the snapshot only when the
 * state is complete, so installing it only swaps references.
 */
export function loadSnapshot(context: Context): RaftEffect[] {
  const { options } = context;
  const { incoming } = context.snapshot;
  if (incoming?.loading === undefined) return [];
  for (let left = options.stepBudget; incoming.state === undefined;) {
    if (left <= 0) return [];
    const next = incoming.loading.next();
    if (next.done === true) incoming.state = next.value;
    else left -= next.value;
  }
  incoming.loading = undefined;
  const { from, term, meta, request } = incoming;
  context.out.push({ type: 'chunksDone', from, request });
  return step(context.raft, {
    type: 'message',
    message: { type: 'installSnapshot', from, to: options.self, term, meta, request },
  });
}

/**
 * Handles the end of the snapshot connection. An incomplete transfer is dropped; a complete one may still be installed.
 */
export function chunksEnded(context: Context, from: Member): void {
  const { incoming } = context.snapshot;
  if (incoming !== undefined && keyOf(incoming.from) === keyOf(from) && incoming.last === undefined)
    context.snapshot.incoming = undefined;
}

/** Removes the staged snapshot that the Raft core has accepted. Returns its state and the number of its records. */
export function takeStaged({ snapshot }: Context, meta: SnapshotMeta): { state: BuiltSnapshot; records: number } {
  const { incoming } = snapshot;
  assert(
    incoming?.state !== undefined && incoming.meta.index === meta.index && incoming.meta.term === meta.term,
    () => `no staged snapshot at ${meta.index}`,
  );
  snapshot.incoming = undefined;
  return { state: incoming.state, records: incoming.records.length };
}

/** Drops the staged snapshot after the Raft core rejected it. */
export function snapshotRejected(context: Context): void {
  assert(context.snapshot.incoming?.last !== undefined, 'the rejected snapshot was not staged');
  context.snapshot.incoming = undefined;
}

function rejectChunk(context: Context, from: Member, { term, request }: SnapshotChunk, reason: string): void {
  // The rejection closes the connection without a `chunksEnded` event, so the partial transfer must be dropped here.
  if (context.snapshot.incoming?.term === term && context.snapshot.incoming.request === request)
    chunksEnded(context, from);
  context.out.push({ type: 'rejectChunks', from, reason });
}
