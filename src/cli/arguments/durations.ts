/** Gives every flag that takes milliseconds, such as `--ttl-ms`, a second spelling with a unit, such as `--ttl 30s`. */
import { DURATION_FORM, parseDuration } from '../../base/units.js';

const SUFFIX = '-ms';
const DAYS_PER_MONTH = 30;

/** The value of `--wait` that has no limit. */
export const FOREVER = 'forever';

/** Returns the spelling with a unit, or undefined if `flag` takes no milliseconds. */
export function durationFlagOf(flag: string): string | undefined {
  return flag.endsWith(SUFFIX) ? flag.slice(0, -SUFFIX.length) : undefined;
}

/** Returns `options` with each duration stored under its flag in milliseconds. Adds what is invalid to `problems`. */
export function inMilliseconds(
  options: Readonly<Record<string, unknown>>,
  problems: string[],
): Readonly<Record<string, unknown>> {
  const converted = { ...options };
  for (const [flag, value] of Object.entries(options)) {
    const short = durationFlagOf(flag);
    if (short === undefined) continue;
    const typed = options[short];
    const given = typed ?? value;
    const advice = typeof given === 'string' ? monthsProblem(given) : undefined;
    if (advice !== undefined) problems.push(`--${short} ${JSON.stringify(given)} is ambiguous: ${advice}`);
    if (typed === undefined) {
      if (typeof value === 'string') converted[flag] = millisecondsOf(value) ?? value;
    } else if (value !== undefined) problems.push(`give either --${short} or --${flag}, not both`);
    else if (typeof typed !== 'string') problems.push(`--${short} needs a value`);
    else {
      converted[flag] = millisecondsOf(typed);
      if (converted[flag] === undefined)
        problems.push(`--${short} must be ${DURATION_FORM}, not ${JSON.stringify(typed)}`);
    }
  }
  return converted;
}

/** Returns the forms that work in place of a duration such as `6M`, which other tools read as months. */
export function monthsProblem(typed: string): string | undefined {
  const amount = /^-?([\d.]+) ?M(?: ago)?$/.exec(typed.trim())?.[1];
  if (amount === undefined) return undefined;
  const days = Math.round(Number(amount) * DAYS_PER_MONTH);
  return `write ${amount}m for minutes, or ${days}d for months`;
}

function millisecondsOf(text: string): string | undefined {
  return text.toLowerCase() === FOREVER ? FOREVER : parseDuration(text)?.toString();
}
