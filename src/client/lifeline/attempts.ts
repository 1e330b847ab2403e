/**
 * The attempts of one lifeline id. The leader takes the close of the highest number that it knows for a death, and it may
 * know an attempt that has had no message. So a timer only opens attempts, and only a message closes those before it.
 */
import { createHash } from 'node:crypto';
import type { Header } from '../../base/api.js';
import type { RequestId } from '../../base/ids.js';
import type { LifelineCall } from '../../base/lifeline.js';
import {
  LIFELINE_BACKOFF_MS,
  LIFELINE_HARMLESS_MS,
  LIFELINE_OPEN_MS,
  LIFELINE_REJECTED_MS,
  LIFELINE_SETTLE_MS,
  LIFELINE_SILENCE_MS,
  LIFELINE_SLOW_MS,
  LIFELINE_UNCONFIRMED_MS,
  MAX_LIFELINE_BACKOFF_MS,
  MIN_PACE_MS,
} from '../../base/protocol-times.js';
import { errorFromFailure, throwIfRejected } from '../errors.js';
import type { Renewer, TrackedLease } from '../lease/renewer.js';
import { pause } from '../pause.js';
import type { Transport } from '../rpc/retry.js';
import type { Runtime, Timers } from '../runtime.js';
import type { OpenedWatch, OpenStream, WatchEnd } from '../watch/channel.js';

/** Opens one attempt of a lifeline, on a connection of its own. */
export type OpenLifeline = OpenStream<LifelineCall, { readonly header: Header }>;

/** The parts of a client that its lifeline uses. */
export interface LifelinePorts {
  readonly endpoints: readonly string[];
  readonly open: OpenLifeline;
  readonly runtime: Runtime;
  readonly transport: Transport;
  readonly renewer: Renewer;
  readonly warn: (text: string) => void;
}

interface Attempt {
  readonly number: number;
  readonly endpoint: string;
  readonly startedAtMs: number;
  isConfirmed: boolean;
  isDraining: boolean;
}

/** Enough to get past three silent nodes. At this limit, the next attempt waits for the end of another. */
const MAX_OPEN_ATTEMPTS = 4;
/** A prompt retry would be rejected again. */
const LASTING_REJECTIONS = new Set(['QUOTA_EXCEEDED', 'INVALID_REQUEST']);
const NOT_FORWARDED =
  'A proxy does not forward the method Lifeline, so a lease with crashGraceMs relies on its TTL. Add a route for it.';
const UNCONFIRMED =
  'No node has confirmed the lifeline, so a lease with crashGraceMs may rely on its TTL. ' +
  'Check that the nodes are reachable, and that no proxy buffers responses.';

/** Makes attempts from its creation until `stop`. One timer leads to the next attempt, and only the newest attempt sets it. */
export class Attempts {
  readonly id: RequestId;
  /** Aborts when the first attempt has an outcome. */
  readonly tried = new AbortController();
  readonly #stopped = new AbortController();
  readonly #ports: LifelinePorts;
  readonly #timers: Timers;
  readonly #leases: ReadonlySet<TrackedLease>;
  readonly #route: string;
  readonly #firstEndpoint: number;
  readonly #startedAtMs: number;
  readonly #streams = new Map<Attempt, OpenedWatch>();
  #newest = 0;
  #resumed = false;
  #wasEverConfirmed = false;
  #waitsForRoom = false;
  #brokenAtMs = Infinity;
  #backoffMs = LIFELINE_BACKOFF_MS;
  #paceMs = 0;
  #cancelTimer: (() => void) | undefined;

  constructor(ports: LifelinePorts, timers: Timers, leases: ReadonlySet<TrackedLease>) {
    this.#ports = ports;
    this.#timers = timers;
    this.#leases = leases;
    this.id = ports.runtime.newRequestId();
    this.#route = createHash('sha256').update(ports.endpoints.toSorted().join()).digest('hex');
    this.#firstEndpoint = ports.endpoints.indexOf(ports.transport.chooseFollower());
    this.#startedAtMs = this.#nowMs();
    this.#openNext();
  }

  stop(): void {
    this.#stopped.abort();
    this.tried.abort();
    this.#cancelTimer?.();
    this.#waitsForRoom = false;
    for (const attempt of this.#streams.keys()) this.#close(attempt);
  }

  readonly #openNext = (): void => {
    const { endpoints, open, warn } = this.#ports;
    const isUnconfirmed = !this.#wasEverConfirmed && this.#nowMs() - this.#startedAtMs >= LIFELINE_UNCONFIRMED_MS;
    this.#waitsForRoom = this.#streams.size >= MAX_OPEN_ATTEMPTS;
    if (isUnconfirmed || this.#waitsForRoom) warn(UNCONFIRMED);
    if (this.#waitsForRoom || this.#stopped.signal.aborted) return;

    const number = ++this.#newest;
    const endpoint = endpoints[(this.#firstEndpoint + number - 1) % endpoints.length] ?? '';
    const attempt = { number, endpoint, startedAtMs: this.#nowMs(), isConfirmed: false, isDraining: false };
    const request = { id: this.id, number, route: this.#route, resumed: this.#resumed };
    const call: LifelineCall = { type: 'lifeline', step: 'opened', ...request };
    const stream = open(endpoint, call, {
      message: this.#listener(attempt, this.#onMessage.bind(this, attempt)),
      draining: this.#listener(attempt, this.#onDraining.bind(this, attempt)),
      end: this.#listener(attempt, this.#onEnd.bind(this, attempt)),
    });
    this.#streams.set(attempt, stream);
    this.#schedule(LIFELINE_OPEN_MS, this.#onSilence.bind(this, attempt));
  };

  /** The promise keeps the holder's code out of the stream's callbacks. */
  #listener<A extends unknown[]>(attempt: Attempt, handle: (...event: A) => void): (...event: A) => void {
    return (...event) => {
      const handled = Promise.resolve().then(() => {
        if (this.#streams.has(attempt)) handle(...event);
        if (this.#waitsForRoom) this.#openNext();
      });
      throwIfRejected(handled);
    };
  }

  #onMessage(attempt: Attempt, { header }: { readonly header: Header }): void {
    attempt.isConfirmed = true;
    this.#paceMs = header.paceMs ?? 0;
    this.tried.abort();
    for (const other of this.#streams.keys()) if (other.number < attempt.number) this.#close(other);
    // A proxy that buffers delivers a message only when a later attempt has ended the stream.
    if (attempt.number < this.#newest) return;
    if (this.#nowMs() - this.#brokenAtMs > LIFELINE_HARMLESS_MS) this.#ports.renewer.renewNow([...this.#leases]);
    this.#resumed = false;
    this.#wasEverConfirmed = true;
    this.#brokenAtMs = Infinity;
    if (attempt.isDraining) return;
    this.#backoffMs = LIFELINE_BACKOFF_MS;
    this.#schedule(LIFELINE_SILENCE_MS, this.#onSilence.bind(this, attempt));
  }

  #onSilence(attempt: Attempt): void {
    this.tried.abort();
    // A proxy may have closed the node's side of a silent stream.
    if (attempt.isConfirmed) this.#noteBreak();
    this.#replace(attempt);
  }

  #onDraining(attempt: Attempt): void {
    attempt.isDraining = true;
    if (attempt.number === this.#newest) this.#replace(attempt);
  }

  /** The backoff spares an overloaded node, and a proxy that sends GOAWAY after every request. */
  #replace({ isConfirmed }: Attempt): void {
    if (isConfirmed) this.#resume(0);
    else this.#backOff();
  }

  #onEnd(attempt: Attempt, end: WatchEnd): void {
    const { number, endpoint, startedAtMs, isConfirmed } = attempt;
    this.#close(attempt);
    this.tried.abort();
    // A node does not report a stream that it has ended itself.
    const wasRejected = end.type === 'failure' || (end.type === 'noResponse' && end.cause === 'replacingToken');
    if (isConfirmed && !wasRejected) this.#noteBreak();
    if (number < this.#newest) return;

    const error = end.type === 'failure' ? errorFromFailure(end.failure, endpoint) : undefined;
    const wasSlow = !isConfirmed && this.#nowMs() - startedAtMs >= LIFELINE_SLOW_MS;
    const isNotForwarded = !this.#wasEverConfirmed && end.type === 'unexpected' && end.cause === 'unknownMethod';
    if (isNotForwarded) this.#ports.warn(NOT_FORWARDED);
    if (error !== undefined && (!error.retryable || error.code === 'QUOTA_EXCEEDED'))
      this.#ports.warn(`The lifeline was rejected, so a lease with crashGraceMs relies on its TTL: ${error.message}`);

    if (isNotForwarded || LASTING_REJECTIONS.has(error?.code ?? ''))
      this.#schedule(LIFELINE_REJECTED_MS.typescript * (this.#jitter() + 0.25), this.#openNext);
    else if (wasRejected || wasSlow) this.#backOff();
    else this.#resume(isConfirmed ? 0 : LIFELINE_BACKOFF_MS * this.#jitter());
  }

  #backOff(): void {
    const delayMs = this.#backoffMs * this.#jitter() + this.#spreadMs() * this.#ports.runtime.random();
    this.#backoffMs = Math.min(2 * this.#backoffMs, MAX_LIFELINE_BACKOFF_MS);
    this.#schedule(delayMs, this.#openNext);
  }

  #resume(pauseMs: number): void {
    this.#resumed = this.#wasEverConfirmed;
    const graceMs = [...this.#leases].reduce((least, { crashGraceMs }) => Math.min(least, crashGraceMs), Infinity);
    // The cap narrows the range. A cap on the result would make most of a fleet return at the same moment.
    const rangeMs = Math.min(this.#spreadMs(), graceMs / 2 - pauseMs);
    this.#schedule(pauseMs + rangeMs * this.#ports.runtime.random(), this.#openNext);
  }

  #noteBreak(): void {
    this.#brokenAtMs = Math.min(this.#brokenAtMs, this.#nowMs());
    if (this.#leases.size > 0) throwIfRejected(this.#saveLeases());
  }

  /** A renewal acquits the client even if no lifeline can be opened, and otherwise reveals the loss. */
  async #saveLeases(): Promise<void> {
    const { renewer, runtime } = this.#ports;
    const delayMs = LIFELINE_SETTLE_MS + (LIFELINE_HARMLESS_MS - LIFELINE_SETTLE_MS) * runtime.random();
    renewer.doubt([...this.#leases]);
    await pause(this.#timers, delayMs, this.#stopped.signal);
    renewer.renewNow([...this.#leases]);
  }

  #schedule(delayMs: number, step: () => void): void {
    this.#cancelTimer?.();
    this.#waitsForRoom = false;
    if (!this.#stopped.signal.aborted) this.#cancelTimer = this.#timers.set(delayMs, step);
  }

  #close(attempt: Attempt): void {
    this.#streams.get(attempt)?.close();
    this.#streams.delete(attempt);
  }

  #spreadMs(): number {
    return Math.max(this.#paceMs - MIN_PACE_MS, this.#ports.transport.liveness.spreadMs);
  }

  #jitter(): number {
    return 0.5 + this.#ports.runtime.random() / 2;
  }

  #nowMs(): number {
    return this.#ports.runtime.clocks.monotonicMs();
  }
}
