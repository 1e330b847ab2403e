/** Takes and gives up shards until a worker has its target. */
import { shardNumber, shardsName } from '../../base/group.js';
import { follow, onAbort } from '../abort.js';
import { InvalidOptionsError, NotGrantedError } from '../errors.js';
import { hasHung, type Lease, markSelfReporting, suspendProgress } from '../lease/lease.js';
import { pause } from '../pause.js';
import { pauseBeforeRetry } from './listing.js';
import { type Failures, recordHang, runWork } from './work.js';
import type { Worker } from './worker.js';

/** The limit of open acquires. Without it, the first of many starting workers would ask for every shard at once. */
export const MAX_WAITING = 16;

/** The shards under one member lease. A claim stands for one shard, from its acquire to its release. */
export class Shards {
  readonly #worker: Worker;
  readonly #stop: AbortSignal;
  /** The claims that count towards the target, oldest first. An aborted claim leaves these sets at once. */
  readonly #waiting = new Set<AbortController>();
  readonly #held = new Map<AbortController, number>();
  readonly #failures: Failures = new Map();
  readonly #unfinished = new Set<Promise<void>>();
  /** The latest work on each shard. */
  readonly #runs = new Map<number, Promise<void>>();
  #target = 0;

  /** `stop` ends all claims. */
  constructor(worker: Worker, stop: AbortSignal) {
    this.#worker = worker;
    this.#stop = stop;
  }

  /** Sets the number of shards to hold. Open acquires are given up first, and then the newest shards. */
  resize(target: number): void {
    this.#target = target;
    for (const claim of [...this.#held.keys(), ...this.#waiting].slice(target)) claim.abort();
    this.#fill();
  }

  /** Resolves when all shards are released. Call it after `stop` has aborted. */
  async ended(): Promise<void> {
    await Promise.all(this.#unfinished);
  }

  /** Returns a time since which the work has started and failed on every shard, or −∞ unless all are failing. */
  failedAtMs(): number {
    return this.#held.size === 0 ? -Infinity : Math.min(...this.#failedRunStarts());
  }

  /** Whether at least one shard is failing. */
  isAnyFailing(): boolean {
    return this.#failedRunStarts().some((startMs) => startMs > -Infinity);
  }

  #failedRunStarts(): number[] {
    const nowMs = this.#worker.runtime.clocks.monotonicMs();
    return [...this.#held.values()].map((shard) => {
      const failure = this.#failures.get(shard);
      return failure !== undefined && nowMs < failure.untilMs ? failure.startMs : -Infinity;
    });
  }

  #fill(): void {
    while (!this.#stop.aborted && this.#waiting.size < Math.min(MAX_WAITING, this.#target - this.#held.size)) {
      const finished = this.#claim().finally(() => this.#unfinished.delete(finished));
      this.#unfinished.add(finished);
    }
  }

  async #claim(): Promise<void> {
    const { client, name, shards, terms, progressTimeoutMs, report, fail } = this.#worker;
    const claim = new AbortController();
    const { signal } = claim;
    this.#waiting.add(claim);
    onAbort(signal, () => {
      this.#waiting.delete(claim);
      this.#held.delete(claim);
      this.#fill();
    });
    const options = { ...terms, progressTimeoutMs, onRetry: report, slots: shards, signal };
    const unfollow = follow(this.#stop, claim);
    try {
      while (!signal.aborted) {
        await client.elect(shardsName(name), options, (lease) => this.#hold(claim, lease));
        await pauseBeforeRetry(this.#worker, signal);
      }
    } catch (error) {
      fail(error instanceof NotGrantedError && error.reason === 'slots_differ' ? resized(this.#worker, error) : error);
    }
    unfollow();
  }

  async #hold(claim: AbortController, lease: Lease): Promise<void> {
    const shard = shardNumber(lease.domain);
    // A semaphore that an operator has grown has slots that are not shards. The lowest free slot is granted first, so
    // a later attempt gets a shard once one is free.
    if (shard >= this.#worker.shards || claim.signal.aborted) return;
    this.#waiting.delete(claim);
    this.#held.set(claim, shard);
    markSelfReporting(lease);
    suspendProgress(lease);
    const { runtime, report } = this.#worker;
    const startMs = runtime.clocks.monotonicMs();
    const stop = new AbortController();
    let backoff: Promise<void> | undefined;
    const lost = (reason: unknown): void => {
      if (!hasHung(lease)) {
        claim.abort(reason);
        return;
      }
      // The claim outlasts its lease, so that the shard counts as failing and is not taken again at once.
      backoff = pause(runtime.timers, recordHang(this.#worker, shard, startMs, this.#failures), claim.signal);
      stop.abort(reason);
      report(reason, shard);
    };
    follow(claim.signal, stop);
    follow(lease.signal, { abort: lost });
    this.#fill();
    // A lost shard may come back while its earlier work is still stopping.
    await inTurn(this.#runs, shard, () => runWork(this.#worker, shard, lease, stop.signal, this.#failures));
    if (backoff !== undefined) await backoff;
    claim.abort();
    if (lease.state === 'lost' && !hasHung(lease)) report(lease.signal.reason, shard);
    await lease.release();
  }
}

/** Runs `task` after the earlier tasks with the same key. */
function inTurn(latest: Map<number, Promise<void>>, key: number, task: () => Promise<void>): Promise<void> {
  const done = (latest.get(key) ?? Promise.resolve()).then(task);
  latest.set(key, done);
  return done;
}

function resized({ name, shards }: Worker, cause: NotGrantedError): InvalidOptionsError {
  return new InvalidOptionsError(
    `group ${name}: this worker has shards: ${shards}, but the group was created with another number. Use the number ` +
      `that "fencepost semaphore list" shows, or stop all workers and run "fencepost semaphore delete ${shardsName(name)}".`,
    { cause },
  );
}
