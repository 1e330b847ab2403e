/** Decides from the receiver's responses when the whole queue pauses, as Standard Webhooks recommends. */

const TOO_MANY_REQUESTS = 429;
/** The statuses of an endpoint that is gone, limits its rate, or is overloaded. */
const THROTTLING = [410, TOO_MANY_REQUESTS, 502, 503, 504];
/** A single message can cause a gateway's error. So many in a row show that the receiver as a whole is in trouble. */
const OVERLOAD_STREAK = 16;
const DEFAULT_PAUSE_MS = 1_000;
/** One wrong header must not stop all payments for a day. A receiver that needs more time can ask again. */
const MAX_PAUSE_MS = 300_000;

export class Throttle {
  #streak = 0;

  /** Takes every response, and returns the pause in milliseconds, or 0. */
  pauseAfter(status: number, askedMs: number): number {
    if (!THROTTLING.includes(status)) {
      this.#streak = 0;
      return 0;
    }
    this.#streak++;
    if (askedMs > 0) return Math.min(askedMs, MAX_PAUSE_MS);
    return status === TOO_MANY_REQUESTS || this.#streak >= OVERLOAD_STREAK ? DEFAULT_PAUSE_MS : 0;
  }
}

/** `Retry-After` holds seconds, or a date on the receiver's clock (RFC 9110 §10.2.3). Anything else gives NaN. */
export function retryAfterMsOf(headers: Readonly<Record<string, string | string[] | undefined>>): number {
  const first = (name: string): string => [headers[name]].flat()[0]?.trim() ?? '';
  const value = first('retry-after');
  if (/^\d+(\.\d+)?$/.test(value)) return Number(value) * 1_000;
  const receiverUnixMs = parseHttpDate(first('date')) || Date.now();
  return parseHttpDate(value) - receiverUnixMs;
}

/** The form of `asctime` names no zone. It means UTC, but `Date.parse` would take the local one. */
function parseHttpDate(text: string): number {
  const isAsctime = /:\d\d \d{4}$/.test(text);
  return Date.parse(isAsctime ? `${text} GMT` : text);
}
