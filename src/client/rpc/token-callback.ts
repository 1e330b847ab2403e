/**
 * Gets bearer tokens from a program's callback. Only calls prompt a refresh, so an idle client asks for no token.
 * `docs/operations/access.md` has the rules, which all four clients share.
 */
import { withoutBearerTokens } from '../../base/bearer-token.js';
import { errorMessage } from '../../base/error-message.js';
import {
  BEARER_CALLBACK_MS,
  BEARER_LIFETIME_MS,
  BEARER_PAUSE_MS,
  FINAL_DENIAL_MS,
  MAX_BEARER_PAUSE_MS,
} from '../../base/protocol-times.js';
import type { Runtime } from '../runtime.js';
import { A_TOKEN, type BearerTokenCallback, expiryOf, tokenIn } from './bearer-source.js';

/** The current token of one client. */
export class TokenCallback {
  /** The latest token, even if it has expired. */
  token = '';
  readonly #callback: BearerTokenCallback;
  readonly #runtime: Runtime;
  readonly #warn: (text: string) => void;
  readonly #waiters = new Set<() => void>();
  #run: { readonly abort: AbortController; readonly startedAt: number } | undefined;
  #problem: string | undefined;
  #pauseMs = BEARER_PAUSE_MS;
  #denied = false;
  /** In Unix milliseconds. The other times are monotonic. */
  #expiresAt = -Infinity;
  #refreshAt = -Infinity;
  #pausedUntil = -Infinity;
  #finalUntil = -Infinity;

  constructor(callback: BearerTokenCallback, runtime: Runtime, warn: (text: string) => void) {
    this.#callback = callback;
    this.#runtime = runtime;
    this.#warn = warn;
  }

  /** Starts the callback if that is due. Returns whether {@link token} can be sent. */
  poll(): boolean {
    const now = this.#nowMs();
    const isUsable = this.#isUsable();
    if (this.#run !== undefined && now - this.#run.startedAt >= BEARER_CALLBACK_MS)
      this.#fail(`it has not returned within ${BEARER_CALLBACK_MS / 1_000} s`);
    const isDue = !isUsable || this.#denied || now >= this.#refreshAt;
    if (isDue && this.#run === undefined && now >= this.#pausedUntil) this.#start();
    return isUsable;
  }

  /** Calls `done` at the next token, or with the problem after `timeoutMs`. The returned function cancels the wait. */
  wait(timeoutMs: number, done: (problem?: string) => void): () => void {
    const cancel = (): void => {
      cancelTimer();
      this.#waiters.delete(end);
    };
    const end = (problem?: string): void => {
      cancel();
      done(problem);
    };
    const cancelTimer = this.#runtime.timers.set(timeoutMs, () => {
      end(this.#problem ?? 'the source of bearer tokens has not returned yet');
    });
    this.#waiters.add(end);
    return cancel;
  }

  /** Records that a node has denied `sent`. Returns whether a retry may get another token. */
  replace(sent: string): boolean {
    if (sent !== this.token || !this.#isUsable()) return true;
    this.#denied = this.#nowMs() >= this.#finalUntil;
    return this.#denied;
  }

  /** Aborts the callback, and starts it no more. */
  close(): void {
    this.#abandon(Infinity);
  }

  #start(): void {
    const run = { abort: new AbortController(), startedAt: this.#nowMs() };
    this.#run = run;
    Promise.resolve(run.abort.signal)
      .then(this.#callback)
      .then(
        (result) => {
          if (this.#run === run) this.#accept(tokenIn(result));
        },
        (error: unknown) => {
          if (this.#run === run) this.#fail(withoutBearerTokens(errorMessage(error)));
        },
      );
  }

  #accept(token: string | undefined): void {
    if (token === undefined) {
      this.#fail(`its result must be only ${A_TOKEN}`);
      return;
    }
    const now = this.#nowMs();
    const expiry = expiryOf(token) ?? 0;
    const leftMs = expiry - this.#runtime.clocks.wallMs();
    this.token = token;
    // This machine's clock may be wrong, so the nodes decide about a token that seems to have expired already.
    this.#expiresAt = leftMs > 0 ? expiry : Infinity;
    const lifetimeMs = leftMs > 0 ? leftMs : BEARER_LIFETIME_MS;
    const aboutHalf = 0.4 + 0.2 * this.#runtime.random();
    this.#refreshAt = now + lifetimeMs * aboutHalf;
    this.#finalUntil = this.#denied ? now + FINAL_DENIAL_MS : -Infinity;
    this.#pausedUntil = now + BEARER_PAUSE_MS;
    this.#pauseMs = BEARER_PAUSE_MS;
    this.#denied = false;
    this.#run = this.#problem = undefined;
    for (const end of this.#waiters) end();
  }

  #fail(why: string): void {
    const isFirst = this.#problem === undefined;
    this.#problem = `the source of bearer tokens failed: ${why}`;
    this.#abandon(this.#pauseMs * (1 + this.#runtime.random() / 2));
    this.#pauseMs = Math.min(2 * this.#pauseMs, MAX_BEARER_PAUSE_MS);
    if (isFirst) this.#warn(this.#problem);
  }

  #abandon(pauseMs: number): void {
    this.#pausedUntil = this.#nowMs() + pauseMs;
    this.#run?.abort.abort();
    this.#run = undefined;
  }

  #isUsable(): boolean {
    return this.#runtime.clocks.wallMs() < this.#expiresAt;
  }

  #nowMs(): number {
    return this.#runtime.clocks.monotonicMs();
  }
}
