/** Reads the flags `--at` and `--since`. */
import { formatTime } from './format-time.js';
import type { Input } from './input.js';
import type { Period } from './times.js';

/** Returns the period that a flag names, or undefined if it is absent or has a problem. Only `--at` takes a range. */
export async function readTime(input: Input, flag: 'at' | 'since'): Promise<Period | undefined> {
  const text = input.text(flag)?.trim();
  if (text === undefined) return undefined;
  // The parser takes long to load, and most calls have no time.
  const { periodOf } = await import('./times.js');
  const now = Date.now();
  const period = periodOf(text, now);
  const quoted = JSON.stringify(text);
  if ('problem' in period) input.addProblem(`--${flag} ${quoted} ${period.problem}`);
  else if (period.isRange && flag === 'since')
    input.addProblem(`--since must be one time, not ${quoted}; give a range to --at`);
  else if (period.from > now)
    input.addProblem(`--${flag} is ${formatTime(period.from)}, which is in the future; check the date and the zone`);
  else return period;
  return undefined;
}
