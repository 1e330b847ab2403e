/** Reads times as people, `date` and `journalctl` write them, and prints them with their zone. */
import { parseDuration } from '../../base/units.js';
import { calendarReadings, millisecondsOf, partsOf, type Reading } from './calendar-time.js';
import { MONTH } from './days.js';
import { DAY_MS, formatOffset, localZone, ZONE } from './zones.js';

/** How a time is written, for help and error messages. */
export const TIME_FORM = '03:12, "yesterday 11pm", "2026-05-04 03:12 UTC", "May 04 03:12:07", "2h ago" or a Unix time';

const RANGE = /^(?:from |between )?(.+?)(?: (?:to|until|and|-) | ?(?:\.\.|–) ?)(.+)$/;
const HYPHENATED_RANGE = /^(.+(?::\d\d|[ap]m))-(\d\d?(?::| ?[ap]m).*)$/;
/** Seconds or a `T` before the hyphen are the mark of a program's timestamp, whose offset is not in doubt. */
const RANGE_OR_OFFSET = /^(?:.* )?\d\d?:\d\d-\d\d?:\d\d$/;
const EXISTING_OFFSET = /-(?:(?:0?\d|1[0-2]):00|0?[239]:30)$/;
const HALF_OF_DAY = /[ap]m$/;
const TWO_DAYS = /(?<first>\d\d?) ?[-–] ?(?<last>\d\d?)/.source;
const YEAR_AND_ZONE = `(?<rest>(?: \\d{4})?(?: (?:${ZONE}))?)`;
const DAY_RANGES = [
  new RegExp(`^(?<month>${MONTH}) ${TWO_DAYS}${YEAR_AND_ZONE}$`),
  new RegExp(`^${TWO_DAYS} (?<month>${MONTH})${YEAR_AND_ZONE}$`),
];
/** Go prints the zone's name and a monotonic reading after the offset. The offset alone is exact. */
const GO_TIME = /^(\d{4}-\d\d-\d\d \d\d:\d\d:\d\d(?:\.\d+)? [+-]\d{4}) (?:[a-z]{3,5}|[+-]\d{2,4})(?: m=[+-][\d.]+)?$/;

/**
 * Returns every period after 1970 that `text` may name: none if it is not a time, and several if it is ambiguous. A time
 * without a zone is local. A reading in the future counts only if there is no other.
 */
export function readingsOf(text: string, now: number): Reading[] {
  const typed = text
    .trim()
    .toLowerCase()
    .replace(/,?\s+/g, ' ')
    .replace(/([ap])\.m\./g, '$1m')
    .replace(GO_TIME, '$1');
  const all = allReadings(withDayRangeSpelledOut(typed), now).filter(({ from }) => from > 0);
  const distinct = all.filter(
    (each, at) => at === all.findIndex(({ from, to }) => from === each.from && to === each.to),
  );
  const past = distinct.filter(({ from }) => from <= now);
  return past.length > 0 ? past : distinct.slice(0, 1);
}

/** Formats a time in the local zone, such as `2026-05-04 03:12:07.250+02:00`. {@link readingsOf} accepts the result. */
export function formatTime(unixMs: number): string {
  const offsetMs = localZone(unixMs);
  const local = new Date(unixMs + offsetMs).toISOString().replace('T', ' ');
  return offsetMs === 0 ? local : local.replace('Z', formatOffset(offsetMs));
}

/** Rewrites "jan 13-14", whose end would otherwise be read as the zone -14:00. */
function withDayRangeSpelledOut(typed: string): string {
  const fields = DAY_RANGES.map((form) => form.exec(typed)?.groups).find((groups) => groups !== undefined);
  const { month = '', first = '', last = '', rest = '' } = fields ?? {};
  return Number(last) > Number(first) ? `${month} ${first}${rest} to ${month} ${last}${rest}` : typed;
}

function allReadings(typed: string, now: number): Reading[] {
  const single = singleReadings(typed, now);
  const [, start, end] = RANGE.exec(typed) ?? HYPHENATED_RANGE.exec(typed) ?? [];
  if (start === undefined || end === undefined) return single;
  if (single.length > 0 && !RANGE_OR_OFFSET.test(typed)) return single;
  const ranges = rangeReadings(start, end, now);
  if (single.length === 0 || !EXISTING_OFFSET.test(typed)) return ranges;
  return [...respelled(single, `${start} UTC-${end}`), ...respelled(ranges, `${start} to ${end}`)];
}

/** Prefers a spelling that is close to the typed one, if that is enough to identify the reading. */
function respelled(readings: Reading[], spelling: string): Reading[] {
  return readings.length === 1 ? readings.map((reading) => ({ ...reading, spelling })) : readings;
}

function singleReadings(typed: string, now: number): Reading[] {
  const lasting = (from: number, ms: number): Reading[] => [{ from, to: from + ms - 1, spelling: typed }];
  const agoMs = typed === 'now' ? 0 : parseDuration(typed.replace(/^-| ago$/, '').replace(/^an? /, '1 '));
  if (agoMs !== undefined) return lasting(now - agoMs, 1);
  if (/^@?\d{13}$/.test(typed)) return lasting(Number(typed.replace('@', '')), 1);
  const [, seconds, fraction] = /^@?(\d{10})(?:\.(\d+))?$/.exec(typed) ?? [];
  if (seconds !== undefined)
    return lasting(Number(seconds) * 1_000 + millisecondsOf(fraction), fraction === undefined ? 1_000 : 1);
  const parts = partsOf(typed);
  return parts === undefined ? [] : calendarReadings(parts, now);
}

/** Each end of a range takes what it lacks from the other, as in "2:00 to 4:00pm UTC yesterday". */
function rangeReadings(start: string, end: string, now: number): Reading[] {
  const [first, last] = [partsOf(start), partsOf(end)];
  if (first === undefined || last === undefined)
    return singleReadings(start, now).flatMap((reading) => rangesFrom(reading, singleReadings(end, now)));
  const clock = withHalfOf(last.clock, first.clock);
  const starts = calendarReadings({ day: first.day || last.day, clock, zone: first.zone || last.zone }, now);
  const endParts = { ...last, zone: last.zone || first.zone };
  return starts
    .filter(({ from }) => from > 0)
    .flatMap((reading) => {
      if (last.day !== '') return rangesFrom(reading, calendarReadings(endParts, now));
      // The end is the next such time. Two steps also find it if a clock change has made the day shorter.
      const within = (ms: number): Reading[] => rangesFrom(reading, calendarReadings(endParts, reading.from + ms));
      const soon = within(DAY_MS / 2);
      return soon.length > 0 ? soon : within(DAY_MS);
    });
}

/** Gives the start of "2:00 to 4:00pm" the end's half of the day, but not that of "11:00 to 1:00pm". */
function withHalfOf(endClock: string, clock: string): string {
  const half = HALF_OF_DAY.exec(endClock)?.[0];
  if (half === undefined || !/^(?:[1-9]|1[0-2]):[\d:]+$/.test(clock)) return clock;
  const isSameHalf = parseInt(clock) % 12 <= parseInt(endClock) % 12;
  const otherHalf = half === 'am' ? 'pm' : 'am';
  return clock + (isSameHalf ? half : otherHalf);
}

function rangesFrom({ from, spelling }: Reading, ends: readonly Reading[]): Reading[] {
  return ends
    .filter(({ to }) => to >= from)
    .map((end) => ({ from, to: end.to, spelling: `${spelling} to ${end.spelling}`, isRange: true }));
}
