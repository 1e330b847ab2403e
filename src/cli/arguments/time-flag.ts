/** Reads the flags `--at` and `--since`, and decides what happens to an ambiguous time. */
import type { Io } from '../io.js';
import type { Reading } from './calendar-time.js';
import { monthsWarning } from './durations.js';
import type { Input } from './input.js';
import { formatTime, readingsOf, TIME_FORM } from './times.js';

/** The forms that can be ambiguous, and for which 0.5.0 took the first reading. */
const RELEASED_FORM =
  /^(?:today|yesterday|\d{4}[-/]\d\d[-/]\d\d)?(?:t|\s+at)?\s*\d[\d:.,]*\s*(?:[ap]m)?(?:-\d\d?:\d\d)?$/i;

/** Returns the period that a flag names, or undefined if it is absent or has a problem. Only `--at` takes a range. */
export function readTime(input: Input, io: Io, flag: 'at' | 'since'): Reading | undefined {
  const text = input.text(flag)?.trim();
  if (text === undefined) return undefined;
  const warning = monthsWarning(flag, text);
  if (warning !== undefined) io.err(`Warning: ${warning}.`);
  const now = Date.now();
  const all = readingsOf(text, now);
  const readings = all.filter(({ isRange }) => flag === 'at' || isRange === undefined);
  const [first] = readings;
  const quoted = JSON.stringify(text);
  if (all.length === 0) input.addProblem(`--${flag} must be like ${TIME_FORM}, not ${quoted}`);
  else if (first === undefined) input.addProblem(`--since must be one time, not ${quoted}; give a range to --at`);
  else if (first.from > now)
    input.addProblem(`--${flag} is ${formatTime(first.from)}, which is in the future; check the date and the zone`);
  else if (readings.length > 1) {
    const problem = `--${flag} ${quoted} is ambiguous: write ${readings.map(described).join(', or ')}`;
    // A program that worked must keep working, so only a person at a terminal loses a released form.
    const isPerson = io.colour && !input.has('json');
    if (!isPerson && RELEASED_FORM.test(text)) io.err(`Warning: ${problem}. The first is used.`);
    else input.addProblem(problem);
  }
  return first;
}

function described({ from, to, spelling, isRange }: Reading): string {
  const meaning = isRange ? `the range from ${formatTime(from)} to ${formatTime(to)}` : formatTime(from);
  return `"${spelling}" for ${meaning}`;
}
