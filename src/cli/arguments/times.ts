/** Reads times as people type them, and prints them with their zone. */
import { parseDuration } from '../../base/units.js';

/** How a time is written, for help and error messages. */
export const TIME_FORM = '03:12, "yesterday 11pm", "2026-05-04 03:12 UTC", "2h ago" or a Unix time';

/** The period that a typed time names, in Unix milliseconds. `03:12` is a whole minute, and a date a whole day. */
export interface Period {
  readonly from: number;
  readonly to: number;
}

const DAY = /(?<day>today|yesterday|\d{4}[-/]\d\d[-/]\d\d)/.source;
const CLOCK =
  /(?<hour>\d\d?)(?=:| ?[ap]m)(?::(?<minute>[0-5]\d)(?::(?<second>[0-5]\d)(?:[.,](?<part>\d+))?)?)? ?(?<half>[ap]m)?/
    .source;
const ZONE = /(?<utc>z|utc|gmt)?(?:(?<sign>[+-])(?<hours>0?\d|1[0-4])(?::?(?<minutes>[0-5]\d))?)?/.source;
const TIME = new RegExp(`^${DAY}?(?:(?:^|t| | at )${CLOCK})? ?${ZONE}$`);
const MINUTE_MS = 60_000;

/** Returns undefined unless `text` is a time after 1970. A time without a zone is local, and without a day the latest. */
export function parseTime(text: string, now: number): Period | undefined {
  const typed = text.trim().toLowerCase().replace(/\s+/g, ' ');
  const ago = typed === 'now' ? 0 : parseDuration(typed.replace(/^-| ago$/, ''));
  const period = ago === undefined ? (unixTime(typed) ?? calendarTime(typed, now)) : lasting(now - ago, 1);
  return period !== undefined && period.from > 0 ? period : undefined;
}

/** Formats a time in the local zone, such as `2026-05-04 03:12:07.250+02:00`. {@link parseTime} accepts the result. */
export function formatTime(unixMs: number): string {
  const offsetMs = localOffsetMs(unixMs);
  const local = new Date(unixMs + offsetMs).toISOString().replace('T', ' ');
  const offset = new Date(Math.abs(offsetMs)).toISOString().slice(11, 16);
  return offsetMs === 0 ? local : local.replace('Z', `${offsetMs < 0 ? '-' : '+'}${offset}`);
}

function unixTime(typed: string): Period | undefined {
  const digits = /^@?(\d{10}|\d{13})$/.exec(typed)?.[1];
  if (digits === undefined) return undefined;
  const unitMs = digits.length === 10 ? 1_000 : 1;
  return lasting(Number(digits) * unitMs, unitMs);
}

function calendarTime(typed: string, now: number): Period | undefined {
  const fields: Partial<Record<string, string>> = TIME.exec(typed)?.groups ?? {};
  const { day, hour, minute = 0, second, part, half, utc, sign, hours = 0, minutes = 0 } = fields;
  if (day === undefined && hour === undefined) return undefined;
  if (Number(hour) > (half === undefined ? 23 : 12)) return undefined;
  const local = utc === undefined && sign === undefined;
  const zoneMinutes = Number(hours) * 60 + Number(minutes);
  const zoneOffsetMs = (sign === '-' ? -1 : 1) * zoneMinutes * MINUTE_MS;
  const offsetMs = local ? localOffsetMs(now) : zoneOffsetMs;
  const written = /^\d/.test(day ?? '') ? day?.replaceAll('/', '-') : undefined;
  const date = new Date(written ?? now + offsetMs);
  // Date would read 30 February as a day in March.
  if (written !== undefined && date.getUTCDate() !== Number(written.slice(-2))) return undefined;
  const hour24 = half === undefined ? Number(hour ?? 0) : (Number(hour) % 12) + (half === 'pm' ? 12 : 0);
  const millisecond = Number((part ?? '').padEnd(3, '0').slice(0, 3));
  const clock = [hour24, Number(minute), Number(second ?? 0), millisecond] as const;
  const onDay = (shift: number): number => {
    const parts = [date.getUTCFullYear(), date.getUTCMonth(), date.getUTCDate() + shift, ...clock] as const;
    return local ? new Date(...parts).getTime() : Date.UTC(...parts) - offsetMs;
  };
  const isYesterday = day === 'yesterday' || (day === undefined && onDay(0) > now);
  const shift = isYesterday ? -1 : 0;
  if (hour === undefined) return { from: onDay(shift), to: onDay(shift + 1) - 1 };
  if (second === undefined) return lasting(onDay(shift), MINUTE_MS);
  return lasting(onDay(shift), part === undefined ? 1_000 : 1);
}

function lasting(from: number, ms: number): Period {
  return { from, to: from + ms - 1 };
}

function localOffsetMs(unixMs: number): number {
  return -new Date(unixMs).getTimezoneOffset() * MINUTE_MS;
}
