/** The leases of one copy of the worker, as its relays report them. */
import { EventEmitter } from 'node:events';
import { DEFAULT_TTL_MS } from '../../base/limits.js';
import type { History } from './history.js';
import type { AcquireRequest, Lease, LeaseRef, Listener } from './relay/tap.js';
import { groupRoleOf, type JobStep, type Workload } from './workload.js';

/** A worker that has not renewed a late grant after this time uses it as it is. */
const CONFIRM_MS = 150;

/** A lease that has reached a worker. Times are those of `performance.now()`. */
export interface Holding {
  readonly domain: string;
  readonly token: bigint;
  /** The name and token by which the holder releases. They differ from the above for a reader's share. */
  readonly own: { readonly domain: string; readonly token: bigint };
  readonly ttlMs: number;
  readonly minHoldMs: number;
  readonly minHoldEndMs: number;
  readonly groupRole: ReturnType<typeof groupRoleOf>;
  /** When the work could begin. Undefined while the client confirms the grant. */
  begunMs: number | undefined;
  /** Whether the worker has sent its release, or has exited. */
  finished: boolean;
  /** Whether a fault has changed the length of the work. */
  disturbed: boolean;
}

interface Events {
  /** The response that starts the work. */
  begin: [Holding];
  wait: [domain: string, ttlMs: number];
  release: [domain: string, ttlMs: number];
}

/** Emits each event just before the relay forwards its message. */
export class Holdings extends EventEmitter<Events> implements Listener {
  readonly #worker: string;
  readonly #history: History;
  readonly #workload: Workload;
  readonly #held = new Map<string, Holding>();
  /** The writes to the worker that are held back. Undefined while they pass. */
  #delayed: (() => void)[] | undefined;

  constructor(worker: string, history: History, workload: Workload) {
    super();
    this.#worker = worker;
    this.#history = history;
    this.#workload = workload;
  }

  /** The leases that the worker has not released, and that the cluster has not reported as ended. */
  live(): Holding[] {
    return [...this.#held.values()].filter(({ own }) => !this.#history.hasEnded(own));
  }

  /** Records the exit of the process. A job that succeeds may leave its leases to expire. */
  exited(succeeded: boolean): void {
    for (const holding of this.#held.values()) {
      holding.disturbed ||= !succeeded;
      this.#finish(holding);
    }
    this.passResponses();
  }

  /** Holds the cluster's responses back, as a slow network would, so that the worker cannot learn of a loss. */
  delayResponses(): void {
    this.#delayed ??= [];
  }

  passResponses(): void {
    for (const send of this.#delayed ?? []) send();
    this.#delayed = undefined;
  }

  deliver(send: () => void): void {
    if (this.#delayed === undefined) send();
    else this.#delayed.push(send);
  }

  asked(request: AcquireRequest): void {
    const { domain, ttlMs, waitMs } = request;
    this.#workload.addRequest(domain, this.#worker);
    // A request need not be queued to count, because workers with many keys rarely meet a held one.
    if (waitMs > 0 && groupRoleOf(request) === undefined)
      this.#reach('wait', domain, ttlMs === 0 ? DEFAULT_TTL_MS : ttlMs);
  }

  granted(lease: Lease, callMs: number): void {
    const { domain, token } = lease.share ?? lease;
    const own = { domain, token: BigInt(token) };
    if ((this.#held.get(domain)?.own.token ?? 0n) >= own.token) return;
    const holding: Holding = {
      domain: lease.domain,
      token: BigInt(lease.token),
      own,
      ttlMs: lease.ttlMs,
      minHoldMs: lease.minHoldMs,
      minHoldEndMs: performance.now() + lease.minHoldMs,
      groupRole: groupRoleOf(lease),
      begunMs: undefined,
      finished: false,
      disturbed: false,
    };
    this.#held.set(domain, holding);
    // The clients renew a grant that took a third of its TTL before they start the work.
    if (callMs > lease.ttlMs / 3) setTimeout(this.#begin, CONFIRM_MS, holding).unref();
    else this.#begin(holding);
  }

  renewed(): void {
    for (const holding of this.#held.values()) this.#begin(holding);
  }

  released({ domain, token }: LeaseRef): void {
    const holding = this.#held.get(domain);
    if (holding?.own.token !== BigInt(token)) return;
    this.#finish(holding);
    // A holder that has lost its lease has probably committed nothing.
    const endsJob = holding.groupRole === undefined && !this.#history.hasEnded(holding.own);
    if (endsJob) this.#reach('release', holding.domain, holding.ttlMs);
  }

  #reach(step: JobStep, domain: string, ttlMs: number): void {
    this.#workload.addStep(step, ttlMs);
    this.emit(step, domain, ttlMs);
  }

  readonly #begin = (holding: Holding): void => {
    if (holding.begunMs !== undefined) return;
    holding.begunMs = performance.now();
    this.emit('begin', holding);
  };

  #finish(holding: Holding): void {
    const { domain, own, begunMs, disturbed, groupRole } = holding;
    holding.finished = true;
    this.#held.delete(own.domain);
    if (begunMs !== undefined && !disturbed && groupRole === undefined && !this.#history.hasEnded(own))
      this.#workload.addWork(domain, performance.now() - begunMs);
  }
}
