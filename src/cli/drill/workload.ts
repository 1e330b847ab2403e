/** What the drill has learned about the workers' use of their leases. */
import { shardsName } from '../../base/group.js';
import type { Lease } from './relay/tap.js';

/** Old samples are dropped, because a worker's first jobs are slower than its later ones. */
const SAMPLES = 5;

/** The steps of a job around its work: an Acquire that may wait, and the Release of a live lease. */
export type JobStep = 'wait' | 'release';

/** Which domains the workers compete for, and how long their work takes. */
export class Workload {
  /** Whether two workers have asked for one name. */
  hasContest = false;
  readonly #askers = new Map<string, Set<string>>();
  readonly #workMs = new Map<string, readonly number[]>();
  readonly #shortestTtlMs = new Map<JobStep, number>();
  #latestMs: readonly number[] = [];

  addRequest(name: string, worker: string): void {
    const askers = (this.#askers.get(name) ?? new Set()).add(worker);
    this.#askers.set(name, askers);
    this.hasContest ||= askers.size > 1;
  }

  /** A lease that only announces its worker is not contested, and never gets a successor. */
  isContested(domain: string): boolean {
    return (this.#askers.get(nameOf(domain))?.size ?? 0) > 1;
  }

  addStep(step: JobStep, ttlMs: number): void {
    this.#shortestTtlMs.set(step, Math.min(ttlMs, this.shortestTtlMs(step) ?? Infinity));
  }

  /** The shortest TTL of the jobs that have reached `step`. Undefined if none has. */
  shortestTtlMs(step: JobStep): number | undefined {
    return this.#shortestTtlMs.get(step);
  }

  /** Records the time from a grant to its release, for a holder that no fault has disturbed. */
  addWork(domain: string, ms: number): void {
    this.#workMs.set(nameOf(domain), [...this.workMs(domain), ms].slice(-SAMPLES));
    this.#latestMs = [...this.#latestMs, ms].slice(-SAMPLES);
  }

  /** The latest lengths of the work on a domain, or on any domain. Empty if no holder has released it. */
  workMs(domain?: string): readonly number[] {
    return domain === undefined ? this.#latestMs : (this.#workMs.get(nameOf(domain)) ?? []);
  }
}

/** A group holds its leases until its members change, so their time says nothing about the length of the work. */
export function groupRoleOf({ domain, metadata }: Pick<Lease, 'domain' | 'metadata'>): 'shard' | 'member' | undefined {
  if (!['member', 'shards'].every((label) => metadata.some(([key]) => key === label))) return undefined;
  return nameOf(domain).endsWith(shardsName('')) ? 'shard' : 'member';
}

function nameOf(domain: string): string {
  return domain.split('#')[0] ?? domain;
}
