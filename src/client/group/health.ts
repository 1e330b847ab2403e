/** Makes a worker whose work keeps failing give way, but only to a worker that does better. */
import { failingPrefix, membersPrefix, probePrefix, roleIn } from '../../base/group.js';
import type { Lease } from '../lease/lease.js';
import { pause } from '../pause.js';
import { listLeases } from './listing.js';
import type { Shards } from './shards.js';
import type { Worker } from './worker.js';

const CHECKS_PER_PERIOD = 3;
/** The first and the longest rest, in periods. */
const MIN_REST = 8;
const MAX_REST = 64;

/** The rests of one worker. They outlast its member leases. */
export class Health {
  readonly #worker: Worker;
  #restPeriods = MIN_REST;
  /** The planned end of the last rest. An early return does not allow an early next rest. */
  #restEndMs = -Infinity;

  constructor(worker: Worker) {
    this.#worker = worker;
  }

  /** Resolves with true when the worker must give way, or with false when `stop` aborts. */
  async watch(shards: Shards, stop: AbortSignal): Promise<boolean> {
    const { name, periodMs } = this.#worker;
    let mark: Lease | undefined;
    let aloneSinceMs = Infinity;
    try {
      while (await this.#nextCheck(stop)) {
        const failedAtMs = shards.failedAtMs();
        // In an outage for all, a shard with nothing to write must not make its worker look healthy.
        if (!shards.isAnyFailing()) await mark?.release();
        else if (mark?.isHeld() !== true) {
          await mark?.release();
          mark = await this.#tryAcquire(failingPrefix(name), stop);
        } else {
          // A mark that fills the quota would keep a healthy replacement out.
          const probe = await this.#tryAcquire(probePrefix(name), stop);
          await (probe ?? mark).release();
        }
        const areAllFailing = failedAtMs > -Infinity;
        const isAlone = areAllFailing && mark?.isHeld() === true && (await this.#hasHealthyWorker(stop));
        aloneSinceMs = isAlone ? Math.min(aloneSinceMs, this.#now()) : Infinity;
        // Only new failures count. After a common outage, this worker may merely be the last to try again.
        if (failedAtMs > Math.max(aloneSinceMs + periodMs, this.#restEndMs)) return true;
      }
      return false;
    } finally {
      await mark?.release();
    }
  }

  /** Stays out of the group until the rest is over, no healthy worker is left, or `quit` aborts. */
  async rest(quit: AbortSignal): Promise<void> {
    const { periodMs, rebalanceDelayMs, warn } = this.#worker;
    const isRelapse = this.#now() < this.#restEndMs + rebalanceDelayMs + MAX_REST * periodMs;
    this.#restPeriods = isRelapse ? Math.min(2 * this.#restPeriods, MAX_REST) : MIN_REST;
    const restMs = rebalanceDelayMs + this.#restPeriods * periodMs;
    this.#restEndMs = this.#now() + restMs;
    warn(`The work keeps failing on all shards of this worker, so it gives way to the others for up to ${restMs} ms.`);
    while (await this.#nextCheck(quit))
      if (this.#now() >= this.#restEndMs || !(await this.#hasHealthyWorker(quit))) return;
  }

  #tryAcquire(prefix: string, signal: AbortSignal): Promise<Lease | undefined> {
    const { client, id, terms } = this.#worker;
    // The next check tries again, and the other calls of the worker report an outage.
    return client.acquireOptional(prefix + id, { ...terms, signal }).catch(() => undefined);
  }

  async #hasHealthyWorker(stop: AbortSignal): Promise<boolean> {
    const { name } = this.#worker;
    try {
      const marks = await listLeases(this.#worker, failingPrefix(name), stop);
      const failing = new Set(marks.leases.map(({ metadata }) => metadata['member']));
      const { leases } = await listLeases(this.#worker, membersPrefix(name), stop);
      return leases.some((lease) => roleIn(name, lease) !== undefined && !failing.has(lease.metadata['member']));
    } catch {
      // In doubt, a worker belongs in its group.
      return false;
    }
  }

  async #nextCheck(stop: AbortSignal): Promise<boolean> {
    await pause(this.#worker.runtime.timers, this.#worker.periodMs / CHECKS_PER_PERIOD, stop);
    return !stop.aborted;
  }

  #now(): number {
    return this.#worker.runtime.clocks.monotonicMs();
  }
}
