/**
 * The logic of one member: Raft, the lease state machine, timers, routing and snapshots. It turns events into effects
 * and uses no promises, system timers or I/O. This file only dispatches to the other files of the module.
 */
import { assert } from '../../base/assert.js';
import { flush, step } from '../raft/raft.js';
import type { Effect as RaftEffect } from '../raft/types.js';
import { replaceAccessFile } from './access/enforce.js';
import { noteAccessReport, noteAccessResponse, withAccess } from './access/heartbeats.js';
import { applyUpTo, restore } from './apply.js';
import { createContext } from './create-context.js';
import { alarmRolledBack } from './health/alarms.js';
import { recordDescriptors } from './health/descriptors.js';
import { recordDiskFree } from './health/disk-space.js';
import { diskTestWritten, noteDiskReport, noteDiskTest, withDiskTest } from './health/disk-test.js';
import { reportServing, startStopping, stopWhenIdle } from './health/serving.js';
import { startDraining } from './health/state.js';
import { withAilment } from './health/verdicts.js';
import {
  countClients,
  pauseMs,
  quorumTimeouts,
  slowMs,
  watchLoop,
  writeEnded,
  writeStarted,
} from './health/watchdog.js';
import { idleMs, skipIdleTicks } from './idle.js';
import { serveWaiting } from './leader/dispatch.js';
import { roundConfirmed } from './leader/propose.js';
import { abandonForwarded, forwarderLost } from './leader/respond.js';
import { resumeCalls } from './leader/tick.js';
import { finishLeaderStep, syncLeadership } from './leadership.js';
import { handleIdentified } from './membership/change.js';
import { listedMembers, reportMembers } from './membership/current.js';
import { transferAborted, resign } from './membership/leader-transfer.js';
import { updateMemoryLimits } from './memory/quota.js';
import type { Meter } from './metrics.js';
import { PARTS } from './parts.js';
import { handlePath, noteAilment } from './peers/evidence.js';
import { handleHello, heardFrom, probed, streamEnded } from './peers/failure-detector.js';
import type { Calendar, EntryCodec } from './ports.js';
import { resumeReads } from './reads/tick.js';
import { damageFound, rewriteEnded, rewriteIfDue } from './repair/own-disk.js';
import { continueRepair, updateRepairTurns } from './repair/peers.js';
import { scrubEnded, scrubSoon } from './repair/scrub.js';
import { stopIfSpared, withSpared } from './repair/step-aside.js';
import { noteClock, withClock } from './revisions/clocks.js';
import {
  acceptCall,
  cancelCall,
  endLifelines,
  forwardLost,
  handleForwarded,
  handleForwardResult,
  returnResults,
  routeAll,
} from './routing/route.js';
import { hastenSnapshot, isSaving, saveSnapshotIfDue, snapshotWritten } from './snapshot/save.js';
import {
  chunksEnded,
  chunkStaged,
  handleChunk,
  sendSnapshot,
  snapshotRejected,
  snapshotSent,
} from './snapshot/transfer.js';
import { type Context, log } from './state.js';
import type { Effect, Event, Loaded, ReplicaOptions, Time } from './types.js';
import { deliverChanges } from './watch/delivery.js';
import { openWatch, watchClosed, watchReady } from './watch/subscriptions.js';

/**
 * A late tick counts as at most this many, so that a node which resumes from a pause does not fire all its timeouts.
 */
const MAX_TICKS_AT_ONCE = 10;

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
  calendar: Calendar,
  loaded: Loaded,
  meter?: Meter,
): SleepingReplica {
  const context = createContext(options, codec, calendar, loaded, meter);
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
      if (context.leadership !== undefined) resumeCalls(context.leadership);
      resumeReads(context);
      let ticked = false;
      for (const event of events) {
        if (event.type === 'tick') {
          ticked = true;
          if (event.clients !== undefined) countClients(context, event.clients);
        } else handleEvent(context, event);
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
      if (event.message.type === 'heartbeatReply') {
        noteClock(context, event.message);
        noteAilment(context, event.message);
        noteAccessReport(context, event.message);
        noteDiskReport(context, event.message);
      }
      handle(context, step(context.raft, { type: 'message', message: event.message }));
      if (event.message.type === 'heartbeat') {
        stopIfSpared(context, event.message);
        noteAccessResponse(context, event.message);
      } else if (event.message.type === 'append') noteDiskTest(context, event.message);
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
      abandonForwarded(context, event.from, event.id);
      return;
    case 'forwarderLost':
      forwarderLost(context, event.node);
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
    case 'path':
      handle(context, handlePath(context, event));
      return;
    case 'descriptors':
      recordDescriptors(context, event.areExhausted);
      return;
    case 'probed':
      handle(context, probed(context, event.node, event.outcome));
      return;
    case 'identified':
      handleIdentified(context, event);
      continueRepair(context, event);
      return;
    case 'hello':
      handle(context, handleHello(context, event));
      updateMemoryLimits(context);
      return;
    case 'written': {
      const ms = writeEnded(context, `log ${event.seq}`);
      context.meter?.written(ms);
      handle(context, step(context.raft, { type: 'written', seq: event.seq }));
      diskTestWritten(context, event.seq);
      return;
    }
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
      if (!event.ok) scrubSoon(context);
      return;
    case 'scrubbed':
      scrubEnded(context, event);
      return;
    case 'damaged':
      damageFound(context, event.detail);
      return;
    case 'rewritten':
      rewriteEnded(context, event);
      return;
    case 'accessFile':
      replaceAccessFile(context, event.rules);
      return;
    case 'diskFree':
      recordDiskFree(context, event.bytes);
      return;
    case 'backupWaits':
      hastenSnapshot(context);
      return;
    case 'sync':
      step(context.raft, event);
      return;
    case 'draining':
      startDraining(context.health);
      return;
    case 'resign':
      resign(context);
      return;
    case 'stop':
      startDraining(context.health);
      startStopping(context);
      endLifelines(context);
  }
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
  const pauseTicks = Math.ceil(pauseMs(context) / options.tickMs);
  const slowTicks = Math.ceil(slowMs(context) / options.tickMs);
  const input = { type: 'tick', quorumTimeouts: quorumTimeouts(context), pauseTicks, slowTicks } as const;
  for (let i = 0; i < ticks; i++) handle(context, step(context.raft, input));
  for (const part of PARTS) part.tick?.(context, handle);
}

/** Collects the effects of the batch. It loops, because handling an effect can produce further effects. */
function finishStep(context: Context): void {
  for (;;) {
    if (context.leadership !== undefined) finishLeaderStep(context, context.leadership);
    const effects = flush(context.raft);
    handle(context, effects);
    if (effects.length === 0) break;
  }
  deliverChanges(context);
  rewriteIfDue(context);
  saveSnapshotIfDue(context);
  if (isSaving(context)) writeStarted(context, 'saveSnapshot');
  if (reportMembers(context)) {
    updateMemoryLimits(context);
    updateRepairTurns(context);
  }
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
    case 'send': {
      const message = withSpared(context, withAilment(context, withClock(context, effect.message)));
      context.out.push({ type: 'send', message: withDiskTest(context, withAccess(context, message)) });
      return;
    }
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
