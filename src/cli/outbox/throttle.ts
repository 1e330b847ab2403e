/** Decides from the receiver's responses when the whole queue pauses, as Standard Webhooks recommends. */

/** The statuses of an endpoint that is gone, limits its rate, or is overloaded. */
const THROTTLING = [410, 429, 502, 503, 504];
/**
 * A receiver may limit a single account, and a single message can cause a gateway's error. Neither may stop the other
 * domains. So many different domains in a row show that the receiver as a whole needs a pause.
 */
const OVERLOAD_STREAK = 16;
const DEFAULT_PAUSE_MS = 1_000;
/** One wrong header must not stop all payments for a day. A receiver that needs more time can ask again. */
const MAX_PAUSE_MS = 300_000;

export class Throttle {
  /** The domains that were throttled since the last response of another kind. */
  readonly #streak = new Set<string>();

  /** Takes every response, and returns the pause in milliseconds, or 0. */
  pauseAfter(domain: string, status: number, askedMs: number): number {
    if (!THROTTLING.includes(status)) {
      this.#streak.clear();
      return 0;
    }
    if (this.#streak.size < OVERLOAD_STREAK) this.#streak.add(domain);
    if (this.#streak.size < OVERLOAD_STREAK) return 0;
    return askedMs > 0 ? Math.min(askedMs, MAX_PAUSE_MS) : DEFAULT_PAUSE_MS;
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
