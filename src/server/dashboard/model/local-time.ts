/** Converts the value of a `datetime-local` field, which is a minute in the browser's time zone. */

export const MINUTE_MS = 60_000;
const DAY_MS = 86_400_000;

const behindUtcMs = (unixMs: number): number => new Date(unixMs).getTimezoneOffset() * MINUTE_MS;

/** Returns a value such as `2027-03-01T03:12`. */
export function localMinute(unixMs: number): string {
  return new Date(unixMs - behindUtcMs(unixMs)).toISOString().slice(0, 16);
}

/** Returns a value such as `2027-03-01T02:12Z`, for a link or a command. */
export function utcMinute(unixMs: number): string {
  return `${new Date(unixMs).toISOString().slice(0, 16)}Z`;
}

/** Returns the Unix milliseconds that a value can mean. When the clocks change, there are two readings or none. */
export function readingsOf(value: string): number[] {
  const asUtc = Date.parse(`${value}Z`);
  const candidates = new Set([-DAY_MS, DAY_MS].map((shift) => asUtc + behindUtcMs(asUtc + shift)));
  return [...candidates].filter((unixMs) => unixMs - behindUtcMs(unixMs) === asUtc);
}
