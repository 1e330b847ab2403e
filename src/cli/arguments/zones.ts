/** Converts the readings of a wall clock in a typed time zone to Unix times. */

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
/** The length of a day on a wall clock. */
export const DAY_MS = 24 * HOUR_MS;

/** Returns a zone's offset from UTC at a moment, in milliseconds. */
export type Zone = (unixMs: number) => number;

/** The abbreviations that `date` prints, with their offsets in hours. Most other zones print a number. */
const ABBREVIATIONS: readonly (readonly [place: string, offsets: Readonly<Record<string, number>>])[] = [
  ['Europe/London', { bst: 1 }],
  ['Europe/Lisbon', { wet: 0, west: 1 }],
  ['Europe/Berlin', { cet: 1, cest: 2 }],
  ['Europe/Athens', { eet: 2, eest: 3 }],
  ['Europe/Moscow', { msk: 3 }],
  ['America/St_Johns', { nst: -3.5, ndt: -2.5 }],
  ['America/Halifax', { ast: -4, adt: -3 }],
  ['America/New_York', { est: -5, edt: -4 }],
  ['America/Chicago', { cst: -6, cdt: -5 }],
  ['America/Denver', { mst: -7, mdt: -6 }],
  ['America/Los_Angeles', { pst: -8, pdt: -7 }],
  ['America/Anchorage', { akst: -9, akdt: -8 }],
  ['Pacific/Honolulu', { hst: -10 }],
  ['Africa/Lagos', { wat: 1 }],
  ['Africa/Maputo', { cat: 2 }],
  ['Africa/Johannesburg', { sast: 2 }],
  ['Africa/Nairobi', { eat: 3 }],
  ['Asia/Karachi', { pkt: 5 }],
  ['Asia/Kolkata', { ist: 5.5 }],
  ['Asia/Jerusalem', { ist: 2, idt: 3 }],
  ['Europe/Dublin', { ist: 1 }],
  ['Asia/Jakarta', { wib: 7 }],
  ['Asia/Shanghai', { cst: 8 }],
  ['Asia/Manila', { pst: 8 }],
  ['Asia/Hong_Kong', { hkt: 8 }],
  ['Asia/Singapore', { sgt: 8 }],
  ['Asia/Seoul', { kst: 9 }],
  ['Asia/Tokyo', { jst: 9 }],
  ['Australia/Perth', { awst: 8 }],
  ['Australia/Adelaide', { acst: 9.5, acdt: 10.5 }],
  ['Australia/Sydney', { aest: 10, aedt: 11 }],
  ['Pacific/Auckland', { nzst: 12, nzdt: 13 }],
];

const OFFSET = /(?:z|utc|gmt)?(?:([+-])(0?\d|1[0-4])(?::?([0-5]\d))?)?/.source;
const PLACE = /[a-z]+(?:\/[a-z_-]+)+/.source;

/** The source of a regular expression for a zone in lower case. The empty text is the local zone. */
export const ZONE = [OFFSET, PLACE, ...ABBREVIATIONS.flatMap(([, offsets]) => Object.keys(offsets))].join('|');

/** The zone that `TZ` selects. */
export const localZone: Zone = (unixMs) => -new Date(unixMs).getTimezoneOffset() * MINUTE_MS;

/** Returns the zones that `text` may mean at about the time `nearUnixMs`. `text` matches {@link ZONE}. */
export function zonesOf(text: string, nearUnixMs: number): Zone[] {
  if (text === '') return [localZone];
  if (text.includes('/')) return zoneOfPlace(text);
  const offsetMs = offsetOf(text);
  if (offsetMs !== undefined) return [() => offsetMs];
  const meanings = ABBREVIATIONS.flatMap(([place, offsets]) => {
    const hours = offsets[text];
    return hours === undefined ? [] : [{ place, ms: hours * HOUR_MS }];
  });
  const local = meanings.find(({ ms }) => usesOffset(localZone, ms, nearUnixMs));
  if (local !== undefined) return [() => local.ms];
  // In summer, a person who writes CET often means the clocks of that region, which then show CEST.
  return meanings.flatMap(({ place, ms }) => [
    () => ms,
    ...zoneOfPlace(place).filter((zone) => !usesOffset(zone, ms, nearUnixMs)),
  ]);
}

/** Both abbreviations of a zone are in use around the hour that its clocks repeat. */
function usesOffset(zone: Zone, offsetMs: number, unixMs: number): boolean {
  return zone(unixMs - DAY_MS) === offsetMs || zone(unixMs + DAY_MS) === offsetMs;
}

/**
 * Returns the moments at which the clocks of a zone show `wallMs`, which counts like a time in UTC. The hour that a
 * clock change repeats has two. A skipped time is read as if the clocks had not been changed yet.
 */
export function momentsOf(wallMs: number, zone: Zone): [number, ...number[]] {
  const [before, after] = [wallMs - zone(wallMs - DAY_MS), wallMs - zone(wallMs + DAY_MS)];
  const shows = (unixMs: number): boolean => unixMs + zone(unixMs) === wallMs;
  if (before === after || !shows(after)) return [before];
  return shows(before) ? [before, after] : [after];
}

/** Formats an offset, such as `+02:00`. */
export function formatOffset(offsetMs: number): string {
  return (offsetMs < 0 ? '-' : '+') + new Date(Math.abs(offsetMs)).toISOString().slice(11, 16);
}

function offsetOf(text: string): number | undefined {
  const match = new RegExp(`^${OFFSET}$`).exec(text);
  if (match === null) return undefined;
  const [, sign, hours = 0, minutes = 0] = match;
  const ms = Number(hours) * HOUR_MS + Number(minutes) * MINUTE_MS;
  return sign === '-' ? -ms : ms;
}

/** Returns the zone of a name such as `Europe/Berlin`, or none if the name is unknown. */
function zoneOfPlace(timeZone: string): Zone[] {
  try {
    const format = new Intl.DateTimeFormat('en-US', { timeZone, timeZoneName: 'longOffset' });
    return [(unixMs) => offsetOf(/[+-]\d\d:\d\d/.exec(format.format(unixMs))?.[0] ?? '') ?? 0];
  } catch (error) {
    if (error instanceof RangeError) return [];
    throw error;
  }
}
