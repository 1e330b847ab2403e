/** Prints times with their zone. */

/** How a time is written, for help and error messages. */
export const TIME_FORM = '03:12, "yesterday 11pm", "2026-05-04 03:12 UTC", "May 04 03:12:07", "2h ago" or a Unix time';

/** Formats a time in the local zone, such as `2026-05-04 03:12:07.250+02:00`. A time flag accepts the result. */
export function formatTime(unixMs: number): string {
  const offsetMs = localOffsetMs(unixMs);
  const local = new Date(unixMs + offsetMs).toISOString().replace('T', ' ');
  if (offsetMs === 0) return local;
  const offset = (offsetMs < 0 ? '-' : '+') + new Date(Math.abs(offsetMs)).toISOString().slice(11, 16);
  return local.replace('Z', offset);
}

/** Returns the offset from UTC of the zone that `TZ` selects. */
export function localOffsetMs(unixMs: number): number {
  return -new Date(unixMs).getTimezoneOffset() * 60_000;
}
