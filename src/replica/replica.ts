/**
 * The logic of one member: Raft, the lease state machine, timers, routing and snapshots. It turns events into effects
 * and uses no promises, system timers or I/O. This file only dispatches to the other files of the module.
 */
import { assert } from '../base/assert.js';
import { flush, step } from '../raft/raft.js';
import type { Effect as RaftEffect } from '../raft/types.js';
import { lastIndex, leaderOf, stableIndex } from '../raft/view.js';
import { applyUpTo, restore } from './apply.js';
import { createContext } from './create-context.js';
import { roundConfirmed } from './expiry/renewal.js';
import { alarmRolledBack } from './health/alarms.js';
import { recordDiskFree } from './health/disk-space.js';
import { heardFrom, probeAgain, probed, streamEnded, handleHello } from './health/failure-detector.js';
import { checkMemory, updateMemoryLimits } from './health/memory.js';
import { watchDisk, watchLoop, writeAge, writeStarted, writeEnded } from './health/watchdog.js';
import { idleMs, skipIdleTicks } from './idle.js';
import { finishLeaderStep, syncLeadership, leaderTick } from './leadership.js';
import { handleIdentified } from './membership/change.js';
import { currentConfiguration, listedMembers, reportMembers } from './membership/current.js';
import { scanTransfers, transferAborted, transferBeforeStop } from './membership/leader-transfer.js';
import type { Meter } from './metrics.js';
import type { EntryCodec } from './ports.js';
import { serve, serveWaiting } from './requests/dispatch.js';
import { resumeHash } from './requests/local-reads.js';
import { resumePaced } from './requests/pacing.js';
import { abandon, complete } from './requests/respond.js';
import {
  cancelCall,
  forwardLost,
  returnResults,
  routeAll,
  scanCalls,
  acceptCall,
  handleForwardResult,
} from './requests/route.js';
import { noteClock, withClock } from './revisions/clocks.js';
import { saveSnapshotIfDue, snapshotWritten } from './snapshot/save.js';
import {
  chunkStaged,
  chunksEnded,
  loadSnapshot,
  sendSnapshot,
  snapshotRejected,
  snapshotSent,
  handleChunk,
} from './snapshot/transfer.js';
import { type Context, log, type LeaderRequest } from './state.js';
import type { Effect, Event, Loaded, ReplicaOptions, Time } from './types.js';
import { deliverChanges } from './watch/delivery.js';
import { endWatchers, openWatch, scanWatchers, stoppingWatch, watchClosed, watchReady } from './watch/subscriptions.js';

/**
 * A late tick counts as at most this many, so that a node which resumes from a pause does not fire all its timeouts.
 */
const MAX_TICKS_AT_ONCE = 10;
/** How long a stopping node waits for its leadership transfer and its open calls, in maximum election timeouts. */
const STOP_WAITS = 2;

/** One member of a cluster. */
export interface Replica {
  /**
   * Handles a batch of events and returns the effects to perform, in order. Ticks are handled last, so input that
   * queued up during a stall is seen before anything expires or times out.
   */
  step(time: Time, events: readonly Event[]): Effect[];
  /** Exposed for status, tests and checkers, which must not modify it. */
  readonly context: Readonly<Context>;
}

/** A member whose driver may sleep through idle ticks; see `idle.ts`. */
export interface SleepingReplica extends Replica {
  /** Returns the time from the last step to the first tick that may have work, or 0 if the next tick may. */
  idleMs(): number;
  /** Counts the ticks that the driver slept through. It precedes each step that follows a positive `idleMs`. */
  skipIdleTicks(nowMs: number): void;
}

/** Creates a member from the contents of its disk. `meter` receives its measurements. */
export function createReplica(
  options: ReplicaOptions,
  codec: EntryCodec,
  loaded: Loaded,
  meter?: Meter,
): SleepingReplica {
  const context = createContext(options, codec, loaded, meter);
  return {
    context,
    idleMs: () => idleMs(context),
    skipIdleTicks(nowMs) {
      skipIdleTicks(context, nowMs);
    },
    step(time, events) {
      assert(context.out.length === 0, 'a step began during another step');
      context.time = time;
      handle(context, watchLoop(context));
      resumeDeferred(context);
      let ticked = false;
      for (const event of events) {
        if (event.type === 'tick') ticked = true;
        else handleEvent(context, event);
      }
      if (ticked) tick(context);
      finishStep(context);
      const { out } = context;
      context.out = [];
      return out;
    },
  };
}

function handleEvent(context: Context, event: Exclude<Event, { type: 'tick' }>): void {
  switch (event.type) {
    case 'message':
      heardFrom(context, event.message.from.node);
      if (event.message.type === 'heartbeatReply') noteClock(context, event.message);
      handle(context, step(context.raft, { type: 'message', message: event.message }));
      return;
    case 'call':
      acceptCall(context, event);
      return;
    case 'cancel':
      cancelCall(context, event.id);
      return;
    case 'watch':
      openWatch(context, event);
      return;
    case 'watchReady':
      watchReady(context, event.id);
      return;
    case 'watchClosed':
      watchClosed(context, event.id);
      return;
    case 'forwarded':
      handleForwarded(context, event);
      return;
    case 'forwardCancelled':
      dropForwarded(context, { type: 'peer', node: event.from, id: event.id });
      return;
    case 'forwarderLost':
      for (const { origin } of context.leadership?.requests.values() ?? []) {
        if (origin.type === 'peer' && origin.node === event.node) dropForwarded(context, origin);
      }
      return;
    case 'forwardResult':
      handleForwardResult(context, event.from, event.id, event.result);
      return;
    case 'forwardLost':
      forwardLost(context, event.node);
      return;
    case 'streamEnded':
      streamEnded(context, event.node);
      return;
    case 'unreachable':
      for (const { node, directory } of listedMembers(context)) {
        if (node === event.node) handle(context, step(context.raft, { type: 'unreachable', to: { node, directory } }));
      }
      return;
    case 'probed':
      handle(context, probed(context, event.node, event.outcome));
      return;
    case 'identified':
      handleIdentified(context, event);
      return;
    case 'hello':
      handle(context, handleHello(context, event));
      updateMemoryLimits(context);
      return;
    case 'written':
      context.meter?.written(writeAge(context, `log ${event.seq}`));
      writeEnded(context, `log ${event.seq}`);
      handle(context, step(context.raft, { type: 'written', seq: event.seq }));
      return;
    case 'snapshotWritten':
      writeEnded(context, 'saveSnapshot');
      snapshotWritten(context, event.index);
      return;
    case 'chunk':
      handleChunk(context, event.from, event.chunk);
      return;
    case 'chunksEnded':
      chunksEnded(context, event.from);
      return;
    case 'staged':
      handle(context, chunkStaged(context, event.request, event.sequence));
      return;
    case 'snapshotSent':
      handle(context, snapshotSent(context, event.to, event.index, event.ok));
      return;
    case 'diskFree':
      recordDiskFree(context, event.bytes);
      return;
    case 'stop':
      if (context.stopping !== undefined) return;
      context.stopping = { since: context.time.nowMs, transferring: context.leadership !== undefined, done: false };
      if (context.leadership !== undefined) transferBeforeStop(context, context.leadership);
      endWatchers(context, stoppingWatch(context));
  }
}

/** Continues the work for which earlier steps had no budget. */
function resumeDeferred({ leadership, reads }: Context): void {
  if (leadership !== undefined) {
    resumePaced(leadership.holderCalls);
    resumePaced(leadership.largeRenewals);
    resumePaced(leadership.otherCalls);
  }
  resumePaced(reads);
}

function tick(context: Context): void {
  const { time, options } = context;
  const since = context.lastTickAt === undefined ? options.tickMs : time.nowMs - context.lastTickAt;
  // Rounding can put the last tick just after a clock that has not advanced.
  const ticks = Math.min(MAX_TICKS_AT_ONCE, Math.floor(Math.max(0, since) / options.tickMs));
  // A fraction of a tick carries over to the next one. The excess after a long stall is dropped.
  context.lastTickAt =
    ticks === MAX_TICKS_AT_ONCE
      ? time.nowMs
      : (context.lastTickAt ?? time.nowMs - options.tickMs) + ticks * options.tickMs;
  for (let i = 0; i < ticks; i++) handle(context, step(context.raft, { type: 'tick' }));
  handle(context, watchDisk(context));
  if (context.leadership !== undefined) leaderTick(context, context.leadership);
  probeAgain(context);
  scanCalls(context);
  scanTransfers(context);
  scanWatchers(context);
  checkMemory(context);
  resumeHash(context);
  handle(context, loadSnapshot(context));
}

/** Collects the effects of the batch. It loops, because handling an effect can produce further effects. */
function finishStep(context: Context): void {
  for (;;) {
    if (context.leadership !== undefined) finishLeaderStep(context, context.leadership);
    const effects = flush(context.raft);
    handle(context, effects);
    returnResults(context);
    if (effects.length === 0 && context.completed.length === 0) break;
  }
  deliverChanges(context);
  saveSnapshotIfDue(context);
  if (context.snapshots.inFlight !== undefined && !context.watchdog.writes.has('saveSnapshot'))
    writeStarted(context, 'saveSnapshot');
  if (context.reportedMembers !== currentConfiguration(context)) updateMemoryLimits(context);
  reportMembers(context);
  reportServing(context);
  stopWhenIdle(context);
}

function handle(context: Context, effects: readonly RaftEffect[]): void {
  // The Raft core has already finished its step. If it stepped down, none of these effects may be handled as leader.
  if (effects.some(({ type }) => type === 'roleChanged')) syncLeadership(context);
  for (const effect of effects) handleOne(context, effect);
  returnResults(context);
}

function handleOne(context: Context, effect: RaftEffect): void {
  switch (effect.type) {
    case 'send':
      context.out.push({ type: 'send', message: withClock(context, effect.message) });
      return;
    case 'persist':
      writeStarted(context, `log ${effect.write.seq}`);
      context.out.push({ type: 'persist', write: effect.write });
      return;
    case 'committed':
      applyUpTo(context, effect.index);
      return;
    case 'confirmed':
      context.meter?.confirmed();
      if (context.leadership !== undefined) roundConfirmed(context.leadership, effect.round);
      return;
    case 'roleChanged':
      returnResults(context);
      routeAll(context);
      return;
    case 'sendSnapshot':
      sendSnapshot(context, effect);
      return;
    case 'restored':
      restore(context, effect.meta);
      return;
    case 'snapshotRejected':
      snapshotRejected(context);
      return;
    case 'transferAborted':
      transferAborted(context);
      if (context.leadership?.ready !== undefined) serveWaiting(context, context.leadership);
      return;
    case 'notMember':
      log(
        context,
        'error',
        `leader ${effect.leader.node} reports that this node is not a member: run fencepost status for the next step`,
      );
      return;
    case 'logShrank':
      alarmRolledBack(context, effect.member, effect.acknowledged, effect.durable);
      return;
    case 'proposed':
    case 'pendingRound':
    case 'rejected':
      assert(false, () => `the effect ${effect.type} should have been handled by the proposer`);
  }
}

function handleForwarded(context: Context, event: Extract<Event, { type: 'forwarded' }>): void {
  const { from, id, term, principal, holdMs, call } = event;
  const { nowMs } = context.time;
  const request: LeaderRequest = {
    origin: { type: 'peer', node: from, id },
    principal,
    call,
    arrivedAt: nowMs,
    lastIndexAtArrival: lastIndex(context.raft),
    holdUntil: nowMs + holdMs,
    proposed: false,
    done: false,
  };
  // A forwarded call is never forwarded again; two nodes with outdated views could otherwise pass it back and forth.
  // A copy addressed to an earlier term of this node is also rejected. The peer may since have sent the call to another
  // leader and returned that response. Entries of earlier terms are decided before a leader responds to anything, but
  // this copy would take effect after the response.
  if (context.leadership?.term !== term) complete(context, request, { type: 'notLeader', outcome: 'not-done' });
  else serve(context, context.leadership, request);
}

function dropForwarded(context: Context, origin: LeaderRequest['origin']): void {
  const request = context.leadership?.requests.get(origin);
  if (request !== undefined) abandon(context, request);
}

/**
 * Reports changes of this node's health. It can serve if it is a ready leader or knows the leader, and is not stopping.
 */
function reportServing(context: Context): void {
  const leader = leaderOf(context.raft)?.node;
  const leads = leader === context.options.self.node;
  const serving =
    context.stopping === undefined && leader !== undefined && (!leads || context.leadership?.ready !== undefined);
  if (context.serving?.serving === serving && context.serving.leader === leader) return;
  context.serving = { serving, leader };
  context.out.push({ type: 'serving', serving, leader });
}

function stopWhenIdle(context: Context): void {
  const { stopping, options, time } = context;
  if (stopping === undefined || stopping.done) return;
  // The transfer is complete only when the next leader is known. At step-down this node's vote may still be needed.
  if (context.leadership === undefined && leaderOf(context.raft) !== undefined) stopping.transferring = false;
  // A leader without a successor is the only member that has its last checkpoints.
  const saved = context.leadership === undefined || stableIndex(context.raft) === lastIndex(context.raft);
  const idle = saved && !stopping.transferring && context.calls.size === 0;
  if (!idle && time.nowMs - stopping.since < STOP_WAITS * options.electionMaxMs) return;
  stopping.done = true;
  context.out.push({ type: 'stopped' });
}
