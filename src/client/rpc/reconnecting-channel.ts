/**
 * Replaces a connection that has stopped responding. TCP does not report a hung node or a middlebox that has dropped
 * its state, and gRPC's keepalive takes longer than most TTLs. Behind a load balancer, only a new connection can reach
 * another node.
 */
import type { Call } from '../../base/api.js';
import type { Channel, Reply } from './channel.js';
import type { Phase } from './connect-phase.js';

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
  #limitMs = SILENCE_MS;
  #closed = false;

  /** `nowMs` reads a monotonic clock. */
  constructor(open: () => Channel, nowMs = (): number => performance.now()) {
    this.#open = open;
    this.#nowMs = nowMs;
    this.#channel = open();
  }

  send(call: Call, timeoutMs: number, done: (reply: Reply) => void): () => boolean {
    const channel = this.#channel;
    const sentAt = this.#nowMs();
    const onNoResponse = (reached: boolean): void => {
      // A node delays its response to a long poll on purpose, but responds before the deadline. Only timeouts count.
      const timedOut = this.#nowMs() >= sentAt + timeoutMs - TIMER_SLACK_MS;
      if (reached && timedOut && channel === this.#channel) this.#timedOut(sentAt);
    };
    const cancel = channel.send(call, timeoutMs, (reply) => {
      if (reply.type === 'noResponse') onNoResponse(reply.reached);
      else if (channel === this.#channel) this.#onResponse(sentAt);
      done(reply);
    });
    return () => {
      const reached = cancel();
      onNoResponse(reached);
      return reached;
    };
  }

  connectingPhase(): Phase | undefined {
    return this.#channel.connectingPhase?.();
  }

  close(): void {
    this.#closed = true;
    this.#channel.close();
  }

  #onResponse(sentAt: number): void {
    this.#lastResponseAt = this.#nowMs();
    this.#silentSince = undefined;
    if (this.#lastResponseAt - sentAt < SILENCE_MS / 2) this.#limitMs = SILENCE_MS;
  }

  #timedOut(sentAt: number): void {
    this.#silentSince ??= Math.max(sentAt, this.#lastResponseAt);
    if (this.#closed || this.#nowMs() - this.#silentSince < this.#limitMs) return;
    const dead = this.#channel;
    this.#channel = this.#open();
    this.#silentSince = undefined;
    this.#limitMs = Math.min(2 * this.#limitMs, MAX_SILENCE_MS);
    dead.close();
  }
}
