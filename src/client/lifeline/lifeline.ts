/** Keeps a client's lifeline open while a lease needs it. `docs/other-languages.md` states the rules for all clients. */
import { createHash } from 'node:crypto';
import type { Header } from '../../base/api.js';
import type { RequestId } from '../../base/ids.js';
import type { LifelineCall } from '../../base/lifeline.js';
import {
  LIFELINE_BACKOFF_MS,
  LIFELINE_HARMLESS_MS,
  LIFELINE_LINGER_MS,
  LIFELINE_OPEN_MS,
  LIFELINE_REJECTED_MS,
  LIFELINE_SETTLE_MS,
  LIFELINE_SILENCE_MS,
  LIFELINE_SLOW_MS,
  LIFELINE_START_MS,
  MAX_LIFELINE_BACKOFF_MS,
  MIN_PACE_MS,
} from '../../base/protocol-times.js';
import { onAbort } from '../abort.js';
import { errorFromFailure, throwIfRejected } from '../errors.js';
import type { Renewer, TrackedLease } from '../lease/renewer.js';
import { pause } from '../pause.js';
import type { Transport } from '../rpc/retry.js';
import type { Runtime, Timers } from '../runtime.js';
import type { OpenStream, WatchEnd } from '../watch/channel.js';

/** Opens one attempt of a lifeline, on a connection of its own. */
export type OpenLifeline = OpenStream<LifelineCall, { readonly header: Header }>;

interface LifelinePorts {
  readonly endpoints: readonly string[];
  readonly open: OpenLifeline;
  readonly runtime: Runtime;
  readonly transport: Transport;
  readonly renewer: Renewer;
  readonly warn: (text: string) => void;
}

/** The attempts with one id. */
interface Run {
  readonly id: RequestId;
  readonly stop: AbortController;
  /** Aborts when the first attempt has an outcome. */
  readonly tried: AbortController;
}

/** These get the pause of an old node. A cluster below version 7 responds with the second. */
const LASTING_REJECTIONS = new Set(['QUOTA_EXCEEDED', 'INVALID_REQUEST']);

/** The lifeline of one client. It draws no random number and sets no timer until its first use. */
export class Lifeline {
  readonly #ports: LifelinePorts;
  readonly #timers: Timers;
  readonly #leases = new Set<TrackedLease>();
  #hasWarned = false;
  #acquires = 0;
  #paceMs = 0;
  #run: Run | undefined;
  #cancelLinger: (() => void) | undefined;

  constructor(ports: LifelinePorts) {
    this.#ports = ports;
    this.#timers = { set: (delayMs, fire) => ports.runtime.timers.set(delayMs, fire, 'background') };
  }

  /** Runs `acquire` with the lifeline's id. `signal` ends only the wait for the first attempt. */
  async during<T>(signal: AbortSignal, acquire: (id: RequestId) => Promise<T>): Promise<T> {
    const { id, tried } = (this.#run ??= this.#start());
    this.#acquires++;
    this.#lingerIfUnused();
    try {
      await pause(this.#ports.runtime.timers, LIFELINE_START_MS, tried.signal, signal);
      return await acquire(id);
    } finally {
      this.#acquires--;
      this.#lingerIfUnused();
    }
  }

  /** Records the start or the end of a lease with a crash grace. */
  update(tracked: TrackedLease): void {
    if (tracked.state.type === 'lost' || tracked.state.type === 'released') this.#leases.delete(tracked);
    else this.#leases.add(tracked);
    this.#lingerIfUnused();
  }

  warnOfOldNode(): void {
    this.#warnOnce('A node does not support crashGraceMs, so the lease relies on its TTL. Upgrade all nodes.');
  }

  /** Closes the stream. The next use gets a new id. */
  readonly stop = (): void => {
    this.#cancelLinger?.();
    this.#run?.stop.abort();
    this.#run = undefined;
  };

  #lingerIfUnused(): void {
    this.#cancelLinger?.();
    const isUnused = this.#run !== undefined && this.#acquires === 0 && this.#leases.size === 0;
    this.#cancelLinger = isUnused ? this.#timers.set(LIFELINE_LINGER_MS, this.stop) : undefined;
  }

  #start(): Run {
    const run = { id: this.#ports.runtime.newRequestId(), stop: new AbortController(), tried: new AbortController() };
    throwIfRejected(this.#keepOpen(run));
    return run;
  }

  async #keepOpen({ id, stop: { signal }, tried }: Run): Promise<void> {
    const { endpoints, runtime, transport, renewer } = this.#ports;
    const route = createHash('sha256').update(endpoints.toSorted().join()).digest('hex');
    const first = endpoints.indexOf(transport.chooseFollower());
    let resumed = false;
    let wasEverConfirmed = false;
    let brokenAtMs = Infinity;
    let backoffMs = LIFELINE_BACKOFF_MS;
    for (let number = 1; !signal.aborted; number++) {
      const endpoint = endpoints[(first + number - 1) % endpoints.length] ?? '';
      const startedAtMs = runtime.clocks.monotonicMs();
      const attempt = this.#attempt(endpoint, { type: 'lifeline', step: 'opened', id, number, route, resumed }, signal);
      const isConfirmed = await attempt.confirmed;
      tried.abort();
      if (isConfirmed) {
        if (runtime.clocks.monotonicMs() - brokenAtMs > LIFELINE_HARMLESS_MS) renewer.renewNow([...this.#leases]);
        resumed = false;
        wasEverConfirmed = true;
        brokenAtMs = Infinity;
        backoffMs = LIFELINE_BACKOFF_MS;
      }
      const end = await attempt.ended;
      if (end === undefined) return;
      const jitter = 0.5 + runtime.random() / 2;
      const spreadMs = Math.max(this.#paceMs - MIN_PACE_MS, transport.liveness.spreadMs);
      const longPauseMs = LIFELINE_REJECTED_MS.typescript * (jitter + 0.25);
      const wasSlow = !isConfirmed && runtime.clocks.monotonicMs() - startedAtMs >= LIFELINE_SLOW_MS;
      const isRejectedForLong =
        end.type === 'failure' && LASTING_REJECTIONS.has(errorFromFailure(end.failure, endpoint).code);
      const isReplacingToken = end.type === 'noResponse' && end.cause === 'replacingToken';
      const isOldNode = !wasEverConfirmed && end.type === 'unexpected' && end.cause === 'unknownMethod';
      let delayMs: number;
      if (isRejectedForLong) {
        this.#warnOfRejection(end, endpoint);
        delayMs = longPauseMs;
      } else if (wasSlow || end.type === 'failure' || isReplacingToken) {
        this.#warnOfRejection(end, endpoint);
        delayMs = backoffMs * jitter + spreadMs * runtime.random();
        backoffMs = Math.min(2 * backoffMs, MAX_LIFELINE_BACKOFF_MS);
      } else if (isOldNode) {
        this.warnOfOldNode();
        delayMs = longPauseMs;
      } else {
        resumed = wasEverConfirmed;
        const pauseMs = isConfirmed ? 0 : LIFELINE_BACKOFF_MS * jitter;
        // The cap narrows the range. A cap on the result would make most of a fleet return at the same moment.
        delayMs = pauseMs + Math.min(spreadMs, this.#halfGraceMs() - pauseMs) * runtime.random();
        if (isConfirmed) {
          brokenAtMs = runtime.clocks.monotonicMs();
          throwIfRejected(this.#saveLeases(signal));
        }
      }
      await pause(this.#timers, delayMs, signal);
    }
  }

  /** `ended` resolves with undefined after `stop`. Promises keep the holder's code out of the stream's callbacks. */
  #attempt(
    endpoint: string,
    call: LifelineCall,
    stop: AbortSignal,
  ): { confirmed: Promise<boolean>; ended: Promise<WatchEnd | undefined> } {
    let confirm: (isConfirmed: boolean) => void;
    const confirmed = new Promise<boolean>((resolve) => (confirm = resolve));
    const ended = new Promise<WatchEnd | undefined>((resolve) => {
      const end = (why?: WatchEnd): void => {
        cancelTimer();
        unsubscribe();
        stream.close();
        confirm(false);
        resolve(why);
      };
      const giveUp = end.bind(undefined, { type: 'ended' });
      const message = ({ header }: { header: Header }): void => {
        this.#paceMs = header.paceMs ?? 0;
        cancelTimer();
        cancelTimer = this.#timers.set(LIFELINE_SILENCE_MS, giveUp);
        confirm(true);
      };
      const stream = this.#ports.open(endpoint, call, { message, end });
      let cancelTimer = this.#timers.set(LIFELINE_OPEN_MS, giveUp);
      const unsubscribe = onAbort(stop, end);
    });
    return { confirmed, ended };
  }

  /** A renewal acquits the client even if no lifeline can be opened, and otherwise reveals the loss. */
  async #saveLeases(stop: AbortSignal): Promise<void> {
    if (this.#leases.size === 0) return;
    const { renewer, runtime } = this.#ports;
    const delayMs = LIFELINE_SETTLE_MS + (LIFELINE_HARMLESS_MS - LIFELINE_SETTLE_MS) * runtime.random();
    renewer.doubt([...this.#leases]);
    await pause(this.#timers, delayMs, stop);
    renewer.renewNow([...this.#leases]);
  }

  #halfGraceMs(): number {
    return [...this.#leases].reduce((least, { crashGraceMs }) => Math.min(least, crashGraceMs), Infinity) / 2;
  }

  #warnOfRejection(end: WatchEnd, endpoint: string): void {
    if (end.type !== 'failure') return;
    const { retryable, code, message } = errorFromFailure(end.failure, endpoint);
    if (!retryable || code === 'QUOTA_EXCEEDED')
      this.#warnOnce(`The lifeline was rejected, so a lease with crashGraceMs relies on its TTL: ${message}`);
  }

  #warnOnce(text: string): void {
    if (!this.#hasWarned) this.#ports.warn(text);
    this.#hasWarned = true;
  }
}
