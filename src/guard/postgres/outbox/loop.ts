/** The loop of `run`. It refills each place as soon as its delivery has ended, so a slow domain delays no other. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Outcome, Rejected, Stale } from '../../core/types.js';
import type { Send } from './delivery.js';
import type { Claim, Request, Response, Result } from './exchange.js';
import type { Stop } from './stopping.js';

/** Bounds the memory of the payloads in flight, and the queue for their transfer. */
const MAX_LARGE_PLACES = 12;
/** A dispatcher without a free place still claims this often. After 30 s, `outbox status` would report that it is gone. */
const HEARTBEAT_MS = 10_000;
const POLL_MS = 500;
const MAX_BACKOFF_MS = 5_000;

interface Ports {
  readonly send: Send;
  /** Returns `retry` after an error that may pass. */
  readonly exchange: (request: Request) => Promise<Outcome<Response>>;
  readonly onRetry: (error: unknown, outageMs: number) => void;
}

/** Large messages leave a quarter of the places free, so that small ones never wait for their transfer. */
export function largePlaces(places: number): number {
  const threeQuarters = Math.floor((3 * places) / 4);
  return Math.max(1, Math.min(threeQuarters, MAX_LARGE_PLACES));
}

/** `places` is the maximum number of concurrent deliveries, each from a different domain. */
export async function runLoop(ports: Ports, places: number, stop: Stop): Promise<Stale | Rejected | undefined> {
  const flights = new Flights(ports.send, places, stop);
  let servedAt = performance.now();
  let exchangedAt = servedAt;
  try {
    while (!flights.isOver) {
      const results = [...flights.results];
      const { vacancy } = flights;
      const isClaimDue = vacancy.wanted > 0 || performance.now() - exchangedAt >= HEARTBEAT_MS;
      const claims = isClaimDue && !stop.claims.aborted;
      if (claims || results.length > 0) {
        const done = await ports.exchange({ results, claim: claims ? vacancy : undefined });
        if (done.status === 'stale' || done.status === 'rejected') return done;
        if (done.status !== 'applied') {
          // The results wait for the database, so its outage repeats no delivery.
          const outageMs = performance.now() - servedAt;
          if (done.status === 'retry') ports.onRetry(done.cause, outageMs);
          const signal = stop.claims.aborted ? stop.deliveries : stop.claims;
          await sleep(Math.min(POLL_MS + outageMs / 4, MAX_BACKOFF_MS), undefined, { signal }).catch(() => undefined);
          continue;
        }
        exchangedAt = performance.now();
        flights.replace(results, done.value);
      }
      servedAt = performance.now();
      await flights.untilResult();
    }
  } finally {
    await flights.stop();
  }
  if (flights.results.length === 0) return undefined;
  const last = await ports.exchange({ results: flights.results });
  return last.status === 'stale' || last.status === 'rejected' ? last : undefined;
}

interface Flight {
  readonly stop: AbortController;
  readonly ended: Promise<void>;
  readonly isLarge: boolean;
}

/** The deliveries in flight, and the results that the database does not know yet. */
class Flights {
  readonly results: Result[] = [];
  readonly #byDomain = new Map<string, Flight>();
  readonly #send: Send;
  readonly #places: number;
  readonly #stop: Stop;
  #wake: (() => void) | undefined;

  constructor(send: Send, places: number, stop: Stop) {
    this.#send = send;
    this.#places = places;
    this.#stop = stop;
    stop.claims.addEventListener('abort', this.#interrupt);
    stop.deliveries.addEventListener('abort', this.#abort);
  }

  /** Whether the dispatcher has been stopped, and need not wait for a delivery any more. */
  get isOver(): boolean {
    const { claims, deliveries } = this.#stop;
    return deliveries.aborted || (claims.aborted && this.#byDomain.size === 0);
  }

  /** The claim that would fill the free places. */
  get vacancy(): Claim {
    const busy = [...this.#byDomain.keys()];
    const large = [...this.#byDomain.values()].filter(({ isLarge }) => isLarge);
    return { wanted: this.#places - busy.length, large: largePlaces(this.#places) - large.length, busy };
  }

  /** Forgets the results that are recorded, and starts the new deliveries. */
  replace(recorded: readonly Result[], { claimed }: Response): void {
    this.results.splice(0, recorded.length);
    for (const message of claimed) {
      const stop = new AbortController();
      if (this.#stop.deliveries.aborted) stop.abort(this.#stop.deliveries.reason);
      const ended = this.#send(message, stop).then((result) => {
        this.#byDomain.delete(message.domain);
        this.results.push(result);
        this.#wake?.();
      });
      this.#byDomain.set(message.domain, { stop, ended, isLarge: message.json === null });
    }
  }

  /** Waits for a result or the abort, but only until the next poll. */
  async untilResult(): Promise<void> {
    if (this.results.length > 0 || this.isOver) return;
    let timer: ReturnType<typeof setTimeout> | undefined;
    await new Promise<void>((wake) => {
      this.#wake = wake;
      timer = setTimeout(wake, POLL_MS);
    });
    clearTimeout(timer);
  }

  async stop(): Promise<void> {
    this.#stop.claims.removeEventListener('abort', this.#interrupt);
    this.#stop.deliveries.removeEventListener('abort', this.#abort);
    this.#abort();
    await Promise.all([...this.#byDomain.values()].map(({ ended }) => ended));
  }

  readonly #interrupt = (): void => {
    this.#wake?.();
  };

  readonly #abort = (): void => {
    for (const { stop } of this.#byDomain.values()) stop.abort(this.#stop.deliveries.reason);
    this.#wake?.();
  };
}
