/** Turns the limit checks of all members into one list of missed work. The commands and the dashboard both show it. */

/** One limit of a monitored domain, as a node reports it. `LimitCheck` in `cluster.proto` describes the fields. */
export interface LimitCheckView {
  readonly domain: string;
  readonly limit: string;
  readonly limitMs: number;
  readonly ageMs: number;
  readonly verdict: string;
}

/** The checks of one node. */
interface NodeChecks {
  readonly isLeader: boolean;
  readonly checks: readonly LimitCheckView[];
}

const isExceeded = ({ verdict }: LimitCheckView): boolean => verdict === 'exceeded';
const isKnown = ({ verdict }: LimitCheckView): boolean => verdict === 'met' || verdict === 'exceeded';

/**
 * Returns the exceeded limits, and then those that no node can decide. The leader's verdict counts first, because the
 * times in the log come from its clock.
 */
export function missedWork(nodes: readonly NodeChecks[]): LimitCheckView[] {
  const leaderFirst = nodes.toSorted((a, b) => Number(b.isLeader) - Number(a.isLeader));
  const best = new Map<string, LimitCheckView>();
  for (const check of leaderFirst.flatMap(({ checks }) => checks)) {
    const key = `${check.domain} ${check.limit} ${check.limitMs}`;
    const earlier = best.get(key);
    if (earlier === undefined || (isKnown(check) && !isKnown(earlier))) best.set(key, check);
  }
  const checks = [...best.values()];
  return [...checks.filter(isExceeded), ...checks.filter((check) => !isKnown(check))];
}

/** Returns the words that follow the domain's name in a report. `duration` formats milliseconds. */
export function missedWorkText(check: LimitCheckView, duration: (ms: number) => string): string {
  const limit = duration(check.limitMs);
  const age = duration(check.ageMs);
  if (check.verdict === 'pending') return 'is not checked yet, because the nodes are still searching the history';
  if (!isExceeded(check) && check.limit === 'hold')
    return `has a lease of unknown age: a clock was wrong at its grant, and its limit is ${limit}`;
  if (!isExceeded(check))
    return `has an unknown last run: none is on record within its limit of ${limit}, but the history does not cover all of that time, or a clock was wrong`;
  switch (check.limit) {
    case 'every':
      return `is overdue: nobody has acquired it for ${age}, and its limit is ${limit}`;
    case 'hold':
      return `is held too long: its lease is ${age} old, and its limit is ${limit}`;
    case 'vacancy':
      return `is vacant: it has had no holder for ${age}, and its limit is ${limit}`;
    case 'late':
      return `is late: its oldest unfinished run was due ${age} ago`;
    case 'failing':
      return `is failing: no attempt has succeeded at the run that was due ${age} ago`;
    case 'suspended':
      return 'is suspended, and starts no run without an operator';
    default:
      return `has exceeded its limit ${check.limit} of ${limit}`;
  }
}

/** Whether the check concerns a schedule, and not a monitored domain. */
export function isOfSchedule({ limit }: LimitCheckView): boolean {
  return limit === 'late' || limit === 'failing' || limit === 'suspended';
}

/** The facts about a schedule that decide whether it needs an operator. */
interface ScheduleFacts {
  readonly isSuspended: boolean;
  /** The current or next attempt at the oldest unfinished run, from 1. */
  readonly attempt: number;
  readonly late: boolean;
  readonly replicas: number;
}

/** Why a schedule needs an operator. */
type ScheduleTrouble = 'suspended' | 'failing' | 'late' | 'no replica';

/** Returns the most serious trouble of a schedule, or undefined if it has none. */
export function scheduleTrouble({ isSuspended, attempt, late, replicas }: ScheduleFacts): ScheduleTrouble | undefined {
  if (isSuspended) return 'suspended';
  if (attempt > 1) return 'failing';
  if (late) return 'late';
  return replicas === 0 ? 'no replica' : undefined;
}
