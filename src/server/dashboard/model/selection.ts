import type { Domain, WatchEvent } from '../api/types.js';
import type { History } from './history.js';
import { type Problem, problemOf, REFRESH_MS, type Source } from './reads.js';
import type { Loop } from './task.js';

/** The selected domain: its lease and waiters, which Get reports, and its history. */
export class Selection implements Loop {
  readonly name: string;
  readonly history: History;
  /** Undefined before the first response. */
  domain: Domain | undefined;
  problem: Problem | undefined;
  readonly #source: Source;

  constructor(source: Source, history: History) {
    this.#source = source;
    this.name = history.name;
    this.history = history;
  }

  /** Whether an event concerns this domain. A watch by prefix also reports longer names. */
  covers({ granted, ended }: WatchEvent): boolean {
    const domain = (granted ?? ended?.lease)?.domain ?? '';
    return domain === this.name || domain.startsWith(`${this.name}#`);
  }

  async step(signal: AbortSignal): Promise<number> {
    this.domain = await this.#source.api.get(this.name, this.#source.freshness(), signal);
    this.problem = undefined;
    return REFRESH_MS;
  }

  failed(error: unknown): number {
    this.problem = problemOf(error);
    if (this.problem.kind !== 'unavailable') this.domain = undefined;
    return this.problem.retryMs;
  }
}
