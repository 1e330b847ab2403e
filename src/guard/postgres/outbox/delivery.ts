/** One attempt to deliver a message. */
import { brandError } from '../../../base/error-brand.js';
import { serializable } from '../../../base/json.js';
import { finished } from '../../core/finished.js';
import { withTimeout, workTimeoutOf } from '../../core/timeout.js';
import type { Claimed, Result } from './exchange.js';
import type { ReadPayload } from './large-payloads.js';
import { rareWarning } from './rare-warning.js';
import type { DispatcherOptions, StoredMessage } from './types.js';

const MAX_DELAY_MS = 86_400_000;
const MAX_CAUSES = 4;
const MAX_CAUSE_LENGTH = 500;

/** An error of `deliver` that says what becomes of the message. Any other error causes the usual retry. */
export class DeliveryError extends Error {
  static {
    brandError(this, 'DeliveryError');
  }

  /** Whether the message is parked at once, because no retry can help. Default: false. */
  readonly park: boolean;
  /** The least time before the next attempt, in milliseconds, limited to a day. */
  readonly retryAfterMs: number;
  /**
   * How long no message of the whole queue is claimed, in milliseconds, limited to a day. Use it when the receiver is
   * overloaded. The pause also binds the next dispatcher. Default: 0.
   */
  readonly pauseMs: number;

  /** Creates the error. `message` and `cause` are stored with the failed message. */
  constructor(
    message: string,
    options: {
      readonly park?: boolean;
      readonly retryAfterMs?: number;
      readonly pauseMs?: number;
      readonly cause?: unknown;
    } = {},
  ) {
    super(message, options);
    const { park = false, retryAfterMs = 0, pauseMs = 0 } = options;
    this.name = 'DeliveryError';
    this.park = park;
    this.retryAfterMs = boundedDelay(retryAfterMs);
    this.pauseMs = boundedDelay(pauseMs);
  }
}

function boundedDelay(ms: number): number {
  return ms > 0 ? Math.min(Math.ceil(ms), MAX_DELAY_MS) : 0;
}

/**
 * Makes one attempt, and never rejects. The caller and the timeout share `abort`, because `AbortSignal.any` is slow, and
 * would keep some memory for each message on the signal of a whole tenure.
 */
export type Send = (claimed: Claimed, abort: AbortController) => Promise<Result>;

export function senderOf(options: DispatcherOptions, readPayload: ReadPayload): Send {
  const { deliver } = options;
  const limitMs = workTimeoutOf(options);
  const warn = rareWarning();
  return async (claimed, abort) => {
    try {
      const json = claimed.json ?? (await readPayload(claimed.id, abort.signal));
      const message = messageOf(claimed, json, warn);
      const sent = deliver(message, abort.signal);
      // Nothing reads the result, so a generator would never run and its message would be lost.
      await withTimeout(Promise.resolve(sent).then(finished), limitMs, () => {
        const error = new Error(`not delivered within ${limitMs} ms`);
        abort.abort(error);
        return error;
      });
    } catch (error) {
      const { park = false, retryAfterMs = 0, pauseMs = 0 } = error instanceof DeliveryError ? error : {};
      return { claimed, failure: { error: textOf(error), park, retryAfterMs, pauseMs } };
    }
    return { claimed };
  };
}

function messageOf({ id, domain, token, attempt }: Claimed, json: string, warn: (text: string) => void): StoredMessage {
  let parsed: { readonly value: unknown } | undefined;
  const message = {
    id,
    domain,
    token: BigInt(token),
    get payload() {
      parsed ??= { value: parseExactly(json, id, warn) };
      return parsed.value;
    },
    attempt: Number(attempt),
    json,
  };
  // A program that forwards the whole message must not start to send a further field.
  return Object.defineProperty(serializable(message), 'json', { enumerable: false });
}

function parseExactly(json: string, id: string, warn: (text: string) => void): unknown {
  if (!losesDigits(json)) return JSON.parse(json);
  const error = new RangeError(`message.payload would round a number in the message ${id}: use message.json`);
  // The error counts as a failed delivery, which only the table records. No retry can correct it.
  warn(error.message);
  throw error;
}

function losesDigits(json: string): boolean {
  const withoutEscapes = json.replace(/\\./g, '');
  const withoutStrings = withoutEscapes.replace(/"[^"]*"/g, '');
  const longNumbers = withoutStrings.match(/[\d.]{16,}/g) ?? [];
  return longNumbers.some((written) => {
    const parsed = String(Number(written));
    return significantDigits(written) !== significantDigits(parsed);
  });
}

function significantDigits(number: string): string {
  const digits = number.replace(/\.|e.*/g, '');
  return digits.replace(/^0+|0+$/g, '');
}

/** Converts any thrown value and its causes to a string that PostgreSQL can store, which excludes U+0000. */
export function textOf(thrown: unknown, depth = 0): string {
  try {
    // A failed connection to several addresses has its reasons only in `errors`.
    const { errors, cause = errors?.[0] } = Object(thrown) as { errors?: unknown[]; cause?: unknown };
    const text = String(thrown).replaceAll('\0', '\ufffd');
    return cause === undefined || depth === MAX_CAUSES
      ? text
      : `${text}; caused by ${textOf(cause, depth + 1).slice(0, MAX_CAUSE_LENGTH)}`;
  } catch {
    return 'failed with something that has no text';
  }
}
