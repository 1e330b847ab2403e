/** Formats numbers, times and reasons for display. */

/** Formats a whole number with grouped digits. The spaces do not break. */
export function count(value: number): string {
  return String(Math.round(value)).replace(/\B(?=(\d{3})+$)/g, '\u202f');
}

/** Formats a measurement with up to three significant digits, such as `0.25`, `12.5` or `1.2k`. */
export function compact(value: number): string {
  const rounded = Number(value.toPrecision(value < 10 ? 2 : 3));
  return rounded >= 1_000 ? `${rounded / 1_000}k` : String(rounded);
}

/** Formats milliseconds in the largest one or two units that fit. */
export function duration(ms: number): string {
  if (ms < 999.5) return `${compact(Math.max(0, ms))} ms`;
  if (ms < 59_950) return `${(ms / 1_000).toFixed(1)} s`;
  const pair = (total: number, size: number, large: string, small: string): string =>
    `${Math.floor(total / size)} ${large}${total % size === 0 ? '' : ` ${total % size} ${small}`}`;
  const seconds = Math.round(ms / 1_000);
  if (seconds < 3_600) return pair(seconds, 60, 'min', 's');
  if (seconds < 86_400) return pair(Math.floor(seconds / 60), 60, 'h', 'min');
  return pair(Math.floor(seconds / 3_600), 24, 'd', 'h');
}

/** Formats the time of day in the browser's time zone, such as `03:12:00 UTC+1`. */
export function clock(unixMs: number): string {
  const date = new Date(unixMs);
  return `${date.toTimeString().slice(0, 8)} ${zoneOf(date)}`;
}

/** An offset is unambiguous, whereas an abbreviation such as IST names several zones. */
function zoneOf(date: Date): string {
  const minutesEast = -date.getTimezoneOffset();
  if (minutesEast === 0) return 'UTC';
  const hours = Math.floor(Math.abs(minutesEast) / 60);
  const minutes = Math.abs(minutesEast) % 60;
  return `UTC${minutesEast > 0 ? '+' : '-'}${hours}${minutes === 0 ? '' : `:${minutes}`}`;
}

/** Like {@link clock}, but with the date unless it is today. */
export function moment(unixMs: number): string {
  const [date, today] = [new Date(unixMs), new Date()];
  if (date.toDateString() === today.toDateString()) return clock(unixMs);
  const year = date.getFullYear() === today.getFullYear() ? '' : ` ${date.getFullYear()}`;
  return `${date.toDateString().slice(4, 10)}${year} ${clock(unixMs)}`;
}

/** Parses a time of the API. The API reports an unknown time as 0 or omits it. */
export function timeOf(unixMs: string | undefined): number | undefined {
  return Number(unixMs ?? 0) > 0 ? Number(unixMs) : undefined;
}

/** Control characters, line and paragraph separators, and the marks that reorder text. The CLI escapes the same. */
const UNSAFE = /[\p{Cc}\p{Zl}\p{Zp}\p{Bidi_Control}]/gu;
const SHORT: Readonly<Record<string, string>> = { '\n': '\\n', '\r': '\\r', '\t': '\\t' };
/** U+2800 is the empty Braille pattern. */
const BLANK = /^[\s\p{Default_Ignorable_Code_Point}\u2800]*$/u;

function escaped(unit: string): string {
  return SHORT[unit] ?? `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`;
}

/** Writes each unsafe character as an escape. */
export function printable(text: string): string {
  return text.replace(UNSAFE, escaped);
}

/** Quotes and escapes a text that would show as nothing. */
export function visible(text: string): string {
  return BLANK.test(text) ? `"${text.replace(/./gs, escaped)}"` : text;
}

/** The meaning of a colour. */
export type Tone = 'good' | 'info' | 'warn' | 'bad' | 'plain';

/** A state or an event, as a badge shows it. */
export interface Label {
  readonly text: string;
  readonly tone: Tone;
}

const END_REASONS = new Map<string | undefined, Label>([
  ['END_REASON_RELEASED', { text: 'released', tone: 'info' }],
  ['END_REASON_WITHDRAWN', { text: 'withdrawn', tone: 'info' }],
  ['END_REASON_EXPIRED', { text: 'expired', tone: 'bad' }],
  ['END_REASON_FORCE_RELEASED', { text: 'force-released', tone: 'bad' }],
]);

/** Names the reason why a lease ended. Exactly the losses have the tone `bad`. */
export function endLabel(reason: string | undefined): Label {
  return END_REASONS.get(reason) ?? { text: 'ended', tone: 'plain' };
}
