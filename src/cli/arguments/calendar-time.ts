/** Reads a time that consists of a day, a time of day and a zone, each of which may be missing. */
import { DAY, daysOf } from './days.js';
import { DAY_MS, formatOffset, localZone, momentsOf, ZONE, type Zone, zonesOf } from './zones.js';

/** A period that a typed time may name, in Unix milliseconds. `03:12` is a whole minute, and a date a whole day. */
export interface Reading {
  readonly from: number;
  readonly to: number;
  /** How to type this reading, so that it is not mistaken for another one. */
  readonly spelling: string;
  readonly isRange?: true;
}

/** The parts of a typed time, in lower case. A missing part is ''. */
export interface TimeParts {
  readonly day: string;
  readonly clock: string;
  readonly zone: string;
}

interface TimeOfDay {
  readonly sinceMidnightMs: number;
  readonly lengthMs: number;
  /** In the 24-hour form. */
  readonly text: string;
}

const DIGITAL_CLOCK = /(\d\d?)(?=:| ?[ap]m)(?::([0-5]\d)(?::([0-5]\d)(?:[.,](\d+))?)?)?(?: ?([ap]m))?/;
const CLOCK = `(?:^|t| | at )(?<clock>midnight|noon|${DIGITAL_CLOCK.source})`;
/** `date` prints the year last, and people may name the whole day last. */
const REST_OF_DAY = `(?: on)? (?<rest>\\d{4}|${DAY})`;
const TIME = new RegExp(`^(?<day>${DAY})?(?:${CLOCK})? ?(?<zone>${ZONE})(?:${REST_OF_DAY})?$`);
const NAMED_CLOCKS: Readonly<Record<string, string>> = { midnight: '00:00', noon: '12:00' };

/** Splits a time in lower case, or returns undefined if it is not one. */
export function partsOf(typed: string): TimeParts | undefined {
  const fields: Partial<Record<string, string>> = TIME.exec(typed)?.groups ?? {};
  const { day = '', clock = '', zone = '', rest = '' } = fields;
  return day === '' && clock === '' ? undefined : { day: `${day} ${rest}`.trim(), clock, zone };
}

/** Returns all readings. A time without a day is the latest one up to `now`. */
export function calendarReadings(parts: TimeParts, now: number): Reading[] {
  const [near = now] = daysOf(parts.day, todayIn(localZone, now));
  return zonesOf(parts.zone, near).flatMap((zone) => readingsIn(zone, parts, now));
}

function readingsIn(zone: Zone, { day, clock }: TimeParts, now: number): Reading[] {
  const today = todayIn(zone, now);
  const days = daysOf(day, today);
  if (clock === '') return days.map((each) => wholeDay(each, zone));
  const time = timeOfDay(clock);
  if (time === undefined) return [];
  const on = (each: number): Reading[] =>
    momentsOf(each + time.sinceMidnightMs, zone).map((from) => {
      const offset = formatOffset(each + time.sinceMidnightMs - from);
      return { from, to: from + time.lengthMs - 1, spelling: `${formatDay(each)} ${time.text} UTC${offset}` };
    });
  if (day === '') return on(today).some(({ from }) => from <= now) ? on(today) : on(today - DAY_MS);
  // "Friday midnight" may be the start or the end of Friday.
  return days.flatMap((each) => (clock === 'midnight' ? [...on(each), ...on(each + DAY_MS)] : on(each)));
}

function wholeDay(day: number, zone: Zone): Reading {
  const [[from], [next]] = [momentsOf(day, zone), momentsOf(day + DAY_MS, zone)];
  return { from, to: next - 1, spelling: `${formatDay(day)} UTC${formatOffset(zone(from))}` };
}

function timeOfDay(clock: string): TimeOfDay | undefined {
  const [, hour, minute = 0, second, fraction, half] = DIGITAL_CLOCK.exec(NAMED_CLOCKS[clock] ?? clock) ?? [];
  if (Number(hour) > (half === undefined ? 23 : 12)) return undefined;
  const hour24 = half === undefined ? Number(hour) : (Number(hour) % 12) + (half === 'pm' ? 12 : 0);
  const sinceMidnightMs = Date.UTC(1970, 0, 1, hour24, Number(minute), Number(second ?? 0), millisecondsOf(fraction));
  const text = new Date(sinceMidnightMs).toISOString().slice(11, -1);
  if (second === undefined) return { sinceMidnightMs, lengthMs: 60_000, text: text.slice(0, 5) };
  if (fraction === undefined) return { sinceMidnightMs, lengthMs: 1_000, text: text.slice(0, 8) };
  return { sinceMidnightMs, lengthMs: 1, text };
}

/** Converts the digits after the decimal point of a second. */
export function millisecondsOf(fraction = ''): number {
  return Number(fraction.padEnd(3, '0').slice(0, 3));
}

function todayIn(zone: Zone, now: number): number {
  return Math.floor((now + zone(now)) / DAY_MS) * DAY_MS;
}

function formatDay(day: number): string {
  return new Date(day).toISOString().slice(0, 10);
}
