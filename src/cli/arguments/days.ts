/** Reads the day in a typed time. A day is the Unix time of its start in UTC, whatever zone it is meant in. */
import { DAY_MS } from './zones.js';

const WEEKDAYS = ['sunday', 'monday', 'tuesday', 'wednesday', 'thursday', 'friday', 'saturday'];
const MONTHS = 'january february march april may june july august september october november december'.split(' ');

const shortOrLong = (names: readonly string[]): string => names.flatMap((name) => [name, name.slice(0, 3)]).join('|');
const WEEKDAY = `(?:${shortOrLong(WEEKDAYS)})`;
/** The source of a regular expression for the name of a month in lower case. */
export const MONTH = `(?:sept|${shortOrLong(MONTHS)})`;
const ORDINAL = /\d\d?(?:st|nd|rd|th|\.)?/.source;
const NAMED_DATE = `(?:${MONTH} ${ORDINAL}|${ORDINAL} ${MONTH})(?: \\d{4})?`;
const NUMERIC_DATE = /\d{4}[-/]\d\d[-/]\d\d|\d\d?[./]\d\d?[./]\d{4}/.source;

/** The source of a regular expression for a day in lower case, without commas. */
export const DAY = `today|yesterday|(?:${WEEKDAY} )?(?:${NUMERIC_DATE}|${NAMED_DATE})|(?:last )?${WEEKDAY}`;

/** Returns the days that `text` may mean. A weekday, or a date without a year, is the latest one up to `today`. */
export function daysOf(text: string, today: number): number[] {
  if (!new RegExp(`^(?:${DAY})$`).test(text)) return [];
  if (text === 'today') return [today];
  if (text === 'yesterday') return [today - DAY_MS];
  const weekday = indexOfName(WEEKDAYS, text);
  if (/\d/.test(text)) return datesOf(text, today).filter((day) => weekday < 0 || weekdayOf(day) === weekday);
  const daysAgo = (weekdayOf(today) - weekday + 7) % 7;
  if (daysAgo > 0) return [today - daysAgo * DAY_MS];
  const weekAgo = today - 7 * DAY_MS;
  return text.startsWith('last') ? [weekAgo] : [today, weekAgo];
}

function datesOf(text: string, today: number): number[] {
  const [first = 0, second = 0, third = 0] = (text.match(/\d+/g) ?? []).map(Number);
  const month = indexOfName(MONTHS, text) + 1;
  if (month > 0) return second > 0 ? validDay(second, month, first) : latestDay(month, first, today);
  if (/\d{4}[-/]/.test(text)) return validDay(first, second, third);
  const dayFirst = validDay(third, second, first);
  // Only dates with slashes are also written with the month first.
  return text.includes('/') ? [...validDay(third, first, second), ...dayFirst] : dayFirst;
}

/** Tomorrow stays in this year. It is likely to come from another zone, and the caller rejects it as the future. */
function latestDay(month: number, day: number, today: number): number[] {
  const tomorrow = today + DAY_MS;
  const year = new Date(tomorrow).getUTCFullYear();
  return validDay(Date.UTC(year, month - 1, day) <= tomorrow ? year : year - 1, month, day);
}

/** `Date` would read 30 February as a day in March. */
function validDay(year: number, month: number, day: number): number[] {
  const date = new Date(Date.UTC(year, month - 1, day));
  return date.getUTCFullYear() === year && date.getUTCMonth() === month - 1 ? [date.getTime()] : [];
}

function indexOfName(names: readonly string[], text: string): number {
  return names.findIndex((name) => text.includes(name.slice(0, 3)));
}

function weekdayOf(day: number): number {
  return new Date(day).getUTCDay();
}
