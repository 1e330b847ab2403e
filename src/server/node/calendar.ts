import { Cron } from 'croner';
import { errorMessage } from '../../base/error-message.js';
import type { Calendar } from '../../core/replica/ports.js';

/** The parsed expressions that a calendar keeps. Each takes about 2 kB. */
const MAX_PATTERNS = 1_000;

/** A parsed expression with its last result. That result holds for every start from `afterUnixMs` up to it. */
interface Pattern {
  readonly cron: Cron;
  afterUnixMs: number;
  nextUnixMs: number;
}

/** Returns a calendar. A search takes about 0.1 ms, so schedules with the same expression share its result. */
export function createCalendar(): Calendar {
  const patterns = new Map<string, Pattern>();
  const patternOf = (expression: string, timezone: string): Pattern => {
    const key = `${timezone}\n${expression}`;
    const known = patterns.get(key);
    if (known !== undefined) return known;
    // The library's own error for an unknown time zone is four sentences long.
    new Intl.DateTimeFormat('en', { timeZone: timezone });
    const cron = new Cron(expression, { timezone, mode: '5-or-6-parts' });
    if (cron.getOnce() !== null) throw new Error('it is a date; give five fields, such as "0 3 * * *"');
    if (patterns.size === MAX_PATTERNS) patterns.clear();
    const pattern = { cron, afterUnixMs: 0, nextUnixMs: 0 };
    patterns.set(key, pattern);
    return pattern;
  };
  return {
    nextAfter(expression, timeZone, afterUnixMs) {
      try {
        const pattern = patternOf(expression, timeZone);
        if (afterUnixMs >= pattern.afterUnixMs && afterUnixMs < pattern.nextUnixMs) return pattern.nextUnixMs;
        const nextUnixMs = pattern.cron.nextRun(new Date(afterUnixMs))?.getTime();
        if (nextUnixMs === undefined || nextUnixMs <= afterUnixMs) return { problem: 'no future date matches it' };
        Object.assign(pattern, { afterUnixMs, nextUnixMs });
        return nextUnixMs;
      } catch (error) {
        return { problem: errorMessage(error).replace(/^CronPattern: |\.$/g, '') };
      }
    },
  };
}
