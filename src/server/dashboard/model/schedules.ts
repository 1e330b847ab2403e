/** Reads the schedules under a prefix, and names their states. */
import { scheduleTrouble } from '../../../base/missed-work.js';
import type { Api } from '../api/client.js';
import type { Schedule } from '../api/types.js';
import type { ScheduleState } from '../generated/v1.js';
import { duration, type Label } from './format.js';
import { type Problem, problemOf, REFRESH_MS } from './reads.js';
import type { Loop } from './task.js';

/** The leader computes each page of 200 schedules, so an open tab must not read all of a large cluster's. */
const MAX_PAGES = 5;
/** The pause after a read that has found no schedule. Most clusters without one never get one. */
const UNUSED_PAUSE_MS = 5 * REFRESH_MS;

const STATES: Readonly<Partial<Record<ScheduleState, Label>>> = {
  SCHEDULE_STATE_IDLE: { text: 'on time', tone: 'good' },
  SCHEDULE_STATE_DUE: { text: 'due', tone: 'info' },
  SCHEDULE_STATE_RUNNING: { text: 'running', tone: 'info' },
};

function troubleOf({ state, run, late = false, replicas = 0 }: Schedule): string | undefined {
  const isSuspended = state === 'SCHEDULE_STATE_SUSPENDED';
  return scheduleTrouble({ isSuspended, attempt: run?.attempt ?? 1, late, replicas });
}

/** Whether the schedule needs an operator. */
export function needsAttention(schedule: Schedule): boolean {
  return troubleOf(schedule) !== undefined;
}

/** Names the trouble of a schedule, or else its state. */
export function scheduleLabel(schedule: Schedule): Label {
  const trouble = troubleOf(schedule);
  if (trouble !== undefined) return { text: trouble, tone: trouble === 'no replica' ? 'warn' : 'bad' };
  return STATES[schedule.state ?? 'SCHEDULE_STATE_UNSPECIFIED'] ?? { text: 'scheduled', tone: 'plain' };
}

/** Says when the runs of a schedule are due. */
export function timingText({ spec = {} }: Schedule): string {
  const { cron = '', timeZone = '', everyMs = 0, latestOnly = false } = spec;
  const when = cron === '' ? `every ${duration(everyMs)}` : `${cron} (${timeZone})`;
  return latestOnly ? `${when}, latest only` : when;
}

/** The schedules under one prefix that the principal may read. */
export class Schedules implements Loop {
  readonly prefix: string;
  /** Those that need attention come first. */
  all: readonly Schedule[] = [];
  /** Whether the prefix has schedules that were not read. */
  hasMore = false;
  problem: Problem | undefined;
  #byDomain = new Map<string, Schedule>();
  readonly #api: Pick<Api, 'schedules'>;
  readonly #readablePrefixes: () => readonly string[];
  readonly #maxPages: number;

  constructor(
    api: Pick<Api, 'schedules'>,
    prefix: string,
    readablePrefixes: () => readonly string[],
    maxPages = MAX_PAGES,
  ) {
    this.#api = api;
    this.prefix = prefix;
    this.#readablePrefixes = readablePrefixes;
    this.#maxPages = maxPages;
  }

  /** Returns the schedule of a domain, if it was read. */
  of(domain: string): Schedule | undefined {
    return this.#byDomain.get(domain);
  }

  async step(signal: AbortSignal): Promise<number> {
    const found = new Map<string, Schedule>();
    let hasMore = false;
    let pages = 0;
    for (const prefix of this.#prefixesToRead()) {
      let pageToken = '';
      do {
        const page = await this.#api.schedules(prefix, pageToken, signal);
        for (const schedule of page.schedules ?? []) found.set(schedule.domain, schedule);
        pageToken = page.nextPageToken ?? '';
      } while (++pages < this.#maxPages && pageToken !== '');
      hasMore ||= pageToken !== '';
    }
    this.#byDomain = found;
    this.all = [...found.values()].sort((a, b) => Number(needsAttention(b)) - Number(needsAttention(a)));
    this.hasMore = hasMore;
    this.problem = undefined;
    return found.size === 0 ? UNUSED_PAUSE_MS : REFRESH_MS * (1 + pages);
  }

  failed(error: unknown): number {
    this.problem = problemOf(error);
    if (this.problem.kind !== 'unavailable') {
      this.all = [];
      this.#byDomain.clear();
    }
    return Math.max(this.problem.retryMs, UNUSED_PAUSE_MS);
  }

  /** Returns the readable parts of the prefix, because every denial is audited. A slot has no schedule. */
  #prefixesToRead(): string[] {
    const readable = this.#readablePrefixes();
    if (this.prefix.includes('#')) return [];
    if (readable.some((each) => this.prefix.startsWith(each))) return [this.prefix];
    return readable.filter((each) => each.startsWith(this.prefix));
  }
}
