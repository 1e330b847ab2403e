import type { Domain } from '../api/types.js';
import { History } from './history.js';
import { type Problem, problemOf, REFRESH_MS, type Source } from './reads.js';
import type { Loop } from './task.js';

/** The selected domain: its lease and waiters, which Get reports, and its history, which the watch fills. */
export class Selection implements Loop {
  readonly name: string;
  readonly history: History;
  /** Undefined before the first response. */
  domain: Domain | undefined;
  problem: Problem | undefined;
  readonly #source: Source;

  constructor(source: Source, name: string) {
    this.#source = source;
    this.name = name;
    this.history = new History(name);
  }

  async step(signal: AbortSignal): Promise<number> {
    this.domain = await this.#source.api.get(this.name, this.#source.freshness(), signal);
    this.problem = undefined;
    if (this.domain.lease !== undefined) this.history.held(this.domain.lease);
    return REFRESH_MS;
  }

  failed(error: unknown): number {
    this.problem = problemOf(error);
    if (this.problem.kind !== 'unavailable') this.domain = undefined;
    return this.problem.retryMs;
  }
}
