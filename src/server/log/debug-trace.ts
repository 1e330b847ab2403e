/**
 * Writes the `debug` lines about a replica. They are derived from the events and effects of each step, so the core has
 * no logging code for them, and a node at a higher level pays nothing.
 */
import { performance } from 'node:perf_hooks';
import type { Call } from '../../base/api.js';
import { digestHex, digestString } from '../../base/digest.js';
import type { NodeId } from '../../base/ids.js';
import type { Message } from '../../core/raft/types.js';
import { lastIndex, leaderOf, roleName } from '../../core/raft/view.js';
import type { Replica } from '../../core/replica/replica.js';
import type { CallId, CallResult, Effect, Event } from '../../core/replica/types.js';
import type { Log, LogFields } from './log.js';

/** A step or a log write is logged from this duration on. */
const SLOW_MS = 50;

interface OpenCall {
  readonly fields: LogFields;
  readonly startedAt: number;
  forwardedTo?: NodeId;
}

/** Returns a replica whose steps are logged, or `replica` itself if the log's level is above `debug`. */
export function traced(replica: Replica, log: Log): Replica {
  if (!log.debugging) return replica;
  const trace = new Trace(log);
  const { context } = replica;
  let lastState = '';
  return {
    context,
    step(time, events) {
      const startedAt = performance.now();
      const appliedBefore = context.applied;
      for (const event of events) trace.event(event, time.nowMs);
      const effects = replica.step(time, events);
      const { raft } = context;
      const state = { role: roleName(raft), term: raft.hard.term, leader: leaderOf(raft)?.node ?? '' };
      const described = Object.values(state).join();
      if (described !== lastState) log.debug('the Raft state changed', { ...state, lastIndex: lastIndex(raft) });
      lastState = described;
      for (const effect of effects) trace.effect(effect, time.nowMs);
      const ms = Math.round(performance.now() - startedAt);
      if (ms >= SLOW_MS)
        log.debug('a step was slow', { ms, events: events.length, applied: context.applied - appliedBefore });
      return effects;
    },
  };
}

/** Pairs the start and the end of calls and writes. */
class Trace {
  readonly #log: Log;
  readonly #calls = new Map<CallId, OpenCall>();
  /** The start of each log write in flight, by its number. */
  readonly #writes = new Map<number, number>();
  #snapshotStartedAt = 0;

  constructor(log: Log) {
    this.#log = log;
  }

  event(event: Event, nowMs: number): void {
    const log = this.#log;
    if (event.type === 'call') {
      const fields = { ...callFields(event.call), principal: event.principal.name };
      this.#calls.set(event.id, { fields, startedAt: nowMs });
    } else if (event.type === 'cancel') this.#callEnded(event.id, { outcome: 'cancelled' }, nowMs);
    else if (event.type === 'message') this.#message('received a Raft message', event.message.from.node, event.message);
    else if (event.type === 'watch')
      log.debug('a watch started', { watch: event.id, prefix: event.call.prefix, principal: event.principal.name });
    else if (event.type === 'watchClosed') log.debug('a watch ended', { watch: event.id });
    else if (event.type === 'streamEnded') log.debug('a stream from a peer ended', { peer: event.node });
    else if (event.type === 'probed') log.debug('probed a peer', { peer: event.node, outcome: event.outcome });
    else if (event.type === 'snapshotSent')
      log.debug('a snapshot transfer ended', { peer: event.to.node, index: event.index, ok: event.ok });
    else if (event.type === 'snapshotWritten')
      log.debug('saved a snapshot', { index: event.index, ms: Math.round(nowMs - this.#snapshotStartedAt) });
    else if (event.type === 'written') {
      const ms = Math.round(nowMs - (this.#writes.get(event.seq) ?? nowMs));
      this.#writes.delete(event.seq);
      if (ms >= SLOW_MS) log.debug('a log write was slow', { ms });
    }
  }

  effect(effect: Effect, nowMs: number): void {
    if (effect.type === 'answer') this.#callEnded(effect.id, resultFields(effect.result), nowMs);
    else if (effect.type === 'send') this.#message('sent a Raft message', effect.message.to.node, effect.message);
    else if (effect.type === 'persist') this.#writes.set(effect.write.seq, nowMs);
    else if (effect.type === 'saveSnapshot') this.#snapshotStartedAt = nowMs;
    else if (effect.type === 'sendSnapshot')
      this.#log.debug('a snapshot transfer started', { peer: effect.to.node, paced: effect.throttled });
    else if (effect.type === 'forward') {
      const call = this.#calls.get(effect.id);
      if (call !== undefined) call.forwardedTo = effect.to;
    }
  }

  #callEnded(id: CallId, result: LogFields, nowMs: number): void {
    const call = this.#calls.get(id);
    if (call === undefined) return;
    this.#calls.delete(id);
    const { fields, startedAt, forwardedTo } = call;
    const ms = Math.round(10 * (nowMs - startedAt)) / 10;
    this.#log.debug('a call ended', { ...fields, ...result, ms, ...(forwardedTo !== undefined && { forwardedTo }) });
  }

  #message(text: string, peer: NodeId, message: Message): void {
    const fields = messageFields(message);
    if (fields !== undefined) this.#log.debug(text, { type: message.type, peer, term: message.term, ...fields });
  }
}

/** Returns the fields of a message that is worth a line. Heartbeats and successful appends are not. */
function messageFields(message: Message): LogFields | undefined {
  switch (message.type) {
    case 'preVote':
    case 'vote':
      return { lastIndex: message.last.index, lastTerm: message.last.term };
    case 'preVoteReply':
    case 'voteReply':
      return { granted: message.granted };
    case 'appendReply':
      return message.result.type === 'conflict' ? { conflictAt: message.result.hint.index } : undefined;
    case 'installSnapshot':
    case 'timeoutNow':
    case 'notMember':
      return {};
    case 'append':
    case 'heartbeat':
    case 'heartbeatReply':
      return undefined;
  }
}

/** Metadata is left out, and a request id appears only as the digest that audit lines use. */
function callFields(call: Call): LogFields {
  return {
    method: call.type.charAt(0).toUpperCase() + call.type.slice(1),
    ...('domain' in call && { domain: call.domain }),
    ...('token' in call && { token: call.token }),
    ...('lease' in call && call.lease),
    ...('prefix' in call && { prefix: call.prefix }),
    ...('requestId' in call && { request: digestHex(digestString(call.requestId)) }),
    ...(call.type === 'acquire' && { holder: call.holder, ttlMs: call.ttlMs, waitMs: call.waitMs }),
    ...(call.type === 'renew' && { leases: call.leases.length, ...(call.leases.length === 1 && call.leases[0]) }),
  };
}

function resultFields(result: CallResult): LogFields {
  if (result.type !== 'answer') return { outcome: result.type === 'failure' ? result.failure.reason : result.type };
  const { answer } = result;
  if (answer.type === 'acquire') {
    const { outcome } = answer;
    if (outcome.type === 'granted') return { outcome: 'granted', token: outcome.lease.token };
    if (outcome.type === 'ended') return { outcome: outcome.ended.reason };
    const blocker = outcome.current && { heldBy: outcome.current.holder, heldToken: outcome.current.token };
    return outcome.type === 'queued'
      ? { outcome: 'queued', position: outcome.position, ...blocker }
      : { outcome: outcome.reason, ...blocker };
  }
  const states = answer.type === 'renew' ? answer.results : answer.type === 'verify' ? [answer.outcome] : [];
  const ends = states.flatMap((state) => (state.type === 'ended' ? [state.ended] : []));
  const ended = answer.type === 'release' ? answer.ended : ends[0];
  if (ended === undefined) return { outcome: 'ok' };
  return { outcome: ended.reason, ...ended.lease, ...(states.length > 1 && { ended: ends.length }) };
}
