/**
 * Replaces a connection that has stopped responding. TCP does not report a hung node or a middlebox that has dropped
 * its state, and gRPC's keepalive takes longer than most TTLs. Behind a load balancer, only a new connection can reach
 * another node. A replaced connection stays open for its renewals, because it may be merely slow.
 */
import type { Call } from '../../base/api.js';
import type { Phase } from '../../grpc-internals/connect-phase.js';
import type { Channel, Reply } from './channel.js';

/** A connection is replaced after this many milliseconds without a response, just under a first attempt's timeout. */
const SILENCE_MS = 900;
/** The limit doubles up to this with each replacement, so that a slow link or node is not redialled repeatedly. */
const MAX_SILENCE_MS = 8_000;
/** A timer may fire slightly early, in milliseconds. */
const TIMER_SLACK_MS = 5;

/** A {@link Channel} over a series of channels from `open`. */
export class ReconnectingChannel implements Channel {
  readonly #open: () => Channel;
  readonly #nowMs: () => number;
  #channel: Channel;
  #lastResponseAt = -Infinity;
  /** The send time of the first call that has timed out since the last response. */
  #silentSince: number | undefined;
  /** The send time of the first renewal since the last response. */
  #renewingSince: number | undefined;
  /** The number of renewals in flight on each connection that has any. */
  readonly #renewals = new Map<Channel, number>();
  #limitMs = SILENCE_MS;
  #closed = false;

  /** `nowMs` reads a monotonic clock. */
  constructor(open: () => Channel, nowMs = (): number => performance.now()) {
    this.#open = open;
    this.#nowMs = nowMs;
    this.#channel = open();
  }

  send(call: Call, timeoutMs: number, done: (reply: Reply) => void): () => boolean {
    const sentAt = this.#nowMs();
    const ended = call.type === 'renew' ? this.#beginRenewal(sentAt) : undefined;
    const channel = this.#channel;
    const onNoResponse = (reached: boolean): void => {
      // A node delays its response to a long poll on purpose, but responds before the deadline. Only timeouts count.
      const timedOut = this.#nowMs() >= sentAt + timeoutMs - TIMER_SLACK_MS;
      if (reached && timedOut && channel === this.#channel) this.#timedOut(sentAt);
    };
    const cancel = channel.send(call, timeoutMs, (reply) => {
      ended?.();
      if (reply.type === 'noResponse') onNoResponse(reply.reached);
      else if (channel === this.#channel) this.#onResponse(sentAt);
      done(reply);
    });
    return () => {
      const reached = cancel();
      ended?.();
      onNoResponse(reached);
      return reached;
    };
  }

  connectingPhase(): Phase | undefined {
    return this.#channel.connectingPhase?.();
  }

  close(): void {
    this.#closed = true;
    for (const channel of new Set([this.#channel, ...this.#renewals.keys()])) channel.close();
  }

  /** An overdue renewal has not timed out, so its retry checks the silence. The returned function records the end. */
  #beginRenewal(nowMs: number): () => void {
    // A connection that is still being established has its own watchdog.
    if (this.connectingPhase() !== undefined) this.#renewingSince = undefined;
    this.#replaceIfSilent(this.#renewingSince ?? nowMs);
    this.#renewingSince ??= nowMs;
    const channel = this.#channel;
    this.#renewals.set(channel, (this.#renewals.get(channel) ?? 0) + 1);
    let isOpen = true;
    return () => {
      if (!isOpen) return;
      isOpen = false;
      const left = (this.#renewals.get(channel) ?? 1) - 1;
      if (left > 0) this.#renewals.set(channel, left);
      else this.#renewals.delete(channel);
      if (left === 0 && channel !== this.#channel && !this.#closed) channel.close();
    };
  }

  #onResponse(sentAt: number): void {
    this.#lastResponseAt = this.#nowMs();
    this.#silentSince = this.#renewingSince = undefined;
    if (this.#lastResponseAt - sentAt < SILENCE_MS / 2) this.#limitMs = SILENCE_MS;
  }

  #timedOut(sentAt: number): void {
    this.#silentSince ??= Math.max(sentAt, this.#lastResponseAt);
    this.#replaceIfSilent(this.#silentSince);
  }

  #replaceIfSilent(sinceMs: number): void {
    if (this.#closed || this.#nowMs() - sinceMs < this.#limitMs) return;
    const dead = this.#channel;
    this.#channel = this.#open();
    this.#silentSince = this.#renewingSince = undefined;
    this.#limitMs = Math.min(2 * this.#limitMs, MAX_SILENCE_MS);
    if (!this.#renewals.has(dead)) dead.close();
  }
}
