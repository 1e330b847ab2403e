/** Reads times as people, `date` and `journalctl` write them. */
import { casual, type ParsedResult } from 'chrono-node/en';
import { parseDuration } from '../../base/units.js';
import { monthsProblem } from './durations.js';
import { formatTime, localOffsetMs, TIME_FORM } from './format-time.js';

/** The time that a text names, in Unix milliseconds. `03:12` is a whole minute, and a date a whole day. */
export interface Period {
  readonly from: number;
  readonly to: number;
  readonly isRange?: true;
}

/** The end of a sentence that begins with the typed text. */
export interface TimeProblem {
  readonly problem: string;
}

type ParsedComponents = ParsedResult['start'];

const MINUTE_MS = 60_000;
const DAY_MS = 24 * 60 * MINUTE_MS;
/** The advice has no example with numbers, because a reader would take those for the zone's own offset. */
const ZONE_ADVICE = "remove the zone's name for local time, or replace it with its offset, as UTC+HH:MM or UTC-HH:MM";
const RANGE_ADVICE = 'write a zone like "01:00 UTC-04:00", or give --at a range like "01:00 to 04:00"';
const BACKWARDS_ADVICE = 'a range must begin before it ends, so give the date and the zone of both its ends';
const NOT_A_TIME: TimeProblem = { problem: `is not a time: write it like ${TIME_FORM}` };

/** The library would choose one meaning of these forms in silence. Each comes with the forms that work. */
const AMBIGUOUS_FORMS: readonly (readonly [form: RegExp, advice: string])[] = [
  // 01:00-04:00, whose end is also the offset of a real zone
  [/(?:^| )\d\d?:\d\d-(?:(?:0?\d|1[0-2]):00|0?[239]:30)$/, RANGE_ADVICE],
  // 03:12 -03
  [/:\d\d ?[+-]\d\d?$/, RANGE_ADVICE],
  // 02/03/2026 and 5.1.2026
  [/(?:^| )\d\d?(?:\/\d|[.-]\d\d?[.-]\d)/, 'write a date like 2026-05-04 or "May 4"'],
  // 2026-13-01
  [/\d{4}[-/.](?:1[3-9]|[2-9]\d)[-/.]/, 'write the month before the day, like 2026-05-14'],
  // 01:30 ET, which does not say whether summer time applies
  [/\b[cemp]t\b/i, ZONE_ADVICE],
  // friday midnight
  [/. midnight|midnight ./i, 'write the day that begins then, with 00:00'],
  [/\b(?:(?:to)?night|morning|afternoon|evening|week|month|quarter|year)/i, `write it like ${TIME_FORM}`],
];
/** Each of these names several zones, such as those of Chicago and of Shanghai. */
const SHARED_ABBREVIATION = /\b[abcinp]st\b/i;

/** Go prints the zone's name and a monotonic reading after the offset. The offset alone is exact. */
const GO_SUFFIX = /(?<=:\d\d(?:\.\d+)?) ([+-]\d{4}) (?:[a-z]{3,5}|[+-]\d{2,4})(?: m=[+-][\d.]+)?$/i;
/** In a zone without an abbreviation, `date` prints the offset's hours. The library needs the minutes too. */
const HOURS_BEFORE_YEAR = /(?<=:\d\d(?: [ap]m)? [+-]\d\d)(?= \d{4}$)/i;
/** PostgreSQL prints only the offset's hours too. */
const HOURS_AFTER_DATE = /(?<=^\d{4}-\d\d-\d\d[ T]\d\d:\d\d:\d\d(?:\.\d+)?[+-]\d\d)$/;
/** The library counts the digits of a fraction as milliseconds, and knows no decimal comma. */
const FRACTION = /(?<=:\d\d:\d\d)(?:\.|,(?!\d{4}$))(\d+)/g;
/** Splits a text at its last separator. That may also be the hyphen of a date, so the parts need not be times. */
const RANGE = /^(.+)(?: (?:to|until|till|through) | ?[-–~] ?)(\S.*)$/i;
/** The library reads a `Z` only after a date, and the table of tenures prints times without one. */
const Z_WITHOUT_DATE = /(?<=^[\d:.]+)Z$/i;
/** The library reads every fraction of a second only after a `T`, and {@link formatTime} prints a space. */
const BEFORE_FRACTION = /(?<=\d{4}-\d\d-\d\d) (?=\d\d:\d\d:\d\d\.\d)/g;

/** Returns the period that `text` names. A time without a zone is local, and one without a date is the latest up to `now`. */
export function periodOf(text: string, now: number): Period | TimeProblem {
  const typed = text
    .trim()
    .replace(/\s+/g, ' ')
    .replace(/ ?\.\. ?/, ' to ')
    .replace(FRACTION, (_, digits: string) => `.${digits.padEnd(3, '0').slice(0, 3)}`)
    .replace(GO_SUFFIX, '$1')
    .replace(HOURS_AFTER_DATE, ':00')
    .replace(HOURS_BEFORE_YEAR, '00')
    .replace(Z_WITHOUT_DATE, ' UTC')
    .replace(BEFORE_FRACTION, 'T');
  const [, start = '', end = ''] = RANGE.exec(typed) ?? [];
  const hasRelativeEnd = isRelative(end, now) || /^now$/i.test(start.trim());
  // The library would move the other end of such a range into the future, and then swap the two.
  if (hasRelativeEnd) return rangeBetween(periodOf(start, now), periodOf(end, now));
  const advice = monthsProblem(typed) ?? AMBIGUOUS_FORMS.find(([form]) => form.test(typed))?.[1];
  if (advice !== undefined) return ambiguous(advice);
  const period = countedPeriod(typed.toLowerCase(), now) ?? calendarPeriod(typed, now);
  return 'from' in period && period.from <= 0 ? NOT_A_TIME : period;
}

function ambiguous(advice: string): TimeProblem {
  return { problem: `is ambiguous: ${advice}` };
}

function isRelative(typed: string, now: number): boolean {
  return /^now$| ago$/i.test(typed) || countedPeriod(typed.toLowerCase(), now) !== undefined;
}

function rangeBetween(start: Period | TimeProblem, end: Period | TimeProblem): Period | TimeProblem {
  if ('problem' in start) return start;
  return 'problem' in end ? end : rangeOf(start.from, end.to);
}

function rangeOf(from: number, to: number): Period | TimeProblem {
  return from <= to ? { from, to, isRange: true } : ambiguous(BACKWARDS_ADVICE);
}

function lasting(from: number, ms: number): Period {
  return { from, to: from + ms - 1 };
}

/** Reads a duration before `now`, or a Unix time in seconds or milliseconds. */
function countedPeriod(typed: string, now: number): Period | undefined {
  const agoMs = parseDuration(typed.replace(/^-| ago$/, ''));
  if (agoMs !== undefined) return lasting(now - agoMs, 1);
  if (/^@?\d{13}$/.test(typed)) return lasting(Number(typed.replace('@', '')), 1);
  const [, seconds, fraction] = /^@?(\d{10})(?:\.(\d+))?$/.exec(typed) ?? [];
  if (seconds === undefined) return undefined;
  const fractionMs = Number((fraction ?? '').padEnd(3, '0').slice(0, 3));
  return lasting(Number(seconds) * 1_000 + fractionMs, fraction === undefined ? 1_000 : 1);
}

function calendarPeriod(typed: string, now: number): Period | TimeProblem {
  const result = latestOccurrence(typed, now);
  if (result === undefined) return NOT_A_TIME;
  const { start, end } = result;
  const problem = [start, end ?? start].map((time) => problemOf(time, typed)).find((each) => each !== undefined);
  if (problem !== undefined) return problem;
  return end ? rangeOf(spanOf(start).from, spanOf(end).to) : spanOf(start);
}

/** The library takes the occurrence nearest to a reference, so earlier references find the latest one up to `now`. */
function latestOccurrence(typed: string, now: number): ParsedResult | undefined {
  // "yesterday 23:00 UTC" means yesterday in UTC, so the reference needs the typed zone.
  const typedStart = casual.parse(typed, new Date(now))[0]?.start;
  const zone = typedStart?.isCertain('timezoneOffset') ? { timezone: typedStart.get('timezoneOffset') ?? 0 } : {};
  const readAt = (days: number): ParsedResult | undefined =>
    // The library skips words that it does not know, such as the name of a zone.
    casual.parse(typed, { instant: new Date(now + days * DAY_MS), ...zone }).find((result) => result.text === typed);
  const nearest = readAt(0);
  if (nearest === undefined || nearest.start.isCertain('year')) return nearest;
  const { start } = nearest;
  // Tomorrow's date is likely to come from another zone, and the caller rejects it as the future.
  if (start.isCertain('day')) return spanOf(start).from > now + DAY_MS ? readAt(-365) : nearest;
  const references = start.isCertain('weekday') ? [0, -7] : [1, 0, -1, -2];
  return references.map(readAt).find((result) => result !== undefined && spanOf(result.start).from <= now);
}

function problemOf(time: ParsedComponents, typed: string): TimeProblem | undefined {
  const isWrongWeekday = time.isCertain('weekday') && time.get('weekday') !== new Date(dayOf(time)).getUTCDay();
  const isMonthAlone = time.isCertain('month') && !time.isCertain('day');
  const namesAnything = time.isCertain('day') || time.isCertain('weekday') || time.isCertain('hour');
  if (isWrongWeekday || isMonthAlone || !namesAnything) return NOT_A_TIME;
  const { from } = spanOf(time);
  if (!time.isCertain('timezoneOffset')) {
    // The library takes the first of the two occurrences.
    const setBackMs = localOffsetMs(from) - localOffsetMs(from + DAY_MS);
    const occursTwice = setBackMs > 0 && localOffsetMs(from + setBackMs) < localOffsetMs(from);
    if (!occursTwice || !time.isCertain('hour')) return undefined;
    return ambiguous(`the clocks showed it twice, so write "${formatTime(from)}" or "${formatTime(from + setBackMs)}"`);
  }
  const offsetMinutes = time.get('timezoneOffset') ?? 0;
  const isLocal = offsetMinutes * MINUTE_MS === localOffsetMs(from);
  // In summer the library reads CET as CEST, but a program that prints CET always means UTC+01:00.
  const isSummerCet = /\bcet\b/i.test(typed) && offsetMinutes !== 60;
  return isSummerCet || (SHARED_ABBREVIATION.test(typed) && !isLocal) ? ambiguous(ZONE_ADVICE) : undefined;
}

/** A time lasts as long as its smallest typed unit, and at least a minute if it has no seconds. */
function spanOf(time: ParsedComponents): Period {
  const unixMs = time.date().getTime();
  if (time.isCertain('millisecond')) return lasting(unixMs, 1);
  if (time.isCertain('second')) return lasting(unixMs, 1_000);
  if (time.isCertain('hour')) return lasting(unixMs - (unixMs % MINUTE_MS), MINUTE_MS);
  const day = new Date(dayOf(time));
  if (time.isCertain('timezoneOffset'))
    return lasting(day.getTime() - (time.get('timezoneOffset') ?? 0) * MINUTE_MS, DAY_MS);
  const midnight = (days: number): number =>
    new Date(day.getUTCFullYear(), day.getUTCMonth(), day.getUTCDate() + days).getTime();
  return { from: midnight(0), to: midnight(1) - 1 };
}

/** Returns the start of the date in UTC, whatever zone it is meant in. */
function dayOf(time: ParsedComponents): number {
  return Date.UTC(time.get('year') ?? 0, (time.get('month') ?? 1) - 1, time.get('day') ?? 1);
}
