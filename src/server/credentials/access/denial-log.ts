import type { DenialReason } from '../../../base/errors.js';
import type { Log } from '../../log/log.js';
import type { Denial } from '../../../core/replica/types.js';

/** The length of one interval of the rate limit, in milliseconds. */
export const DENIAL_INTERVAL_MS = 60_000;
/** The limit on the lines of one interval for each reason. Strangers thus cannot crowd out a principal's denials. */
export const MAX_DENIAL_LINES = 100;

/**
 * Writes denials to the audit log at a bounded rate. An interval begins with a denial, and has one line for each
 * combination of principal, origin and kind of call. One more line at its end counts the denials that got none.
 */
export class DenialLog {
  /** The number of denials since the start, including those without a line. */
  readonly totals: Record<DenialReason, number> = { UNAUTHENTICATED: 0, PERMISSION_DENIED: 0 };
  readonly #log: Pick<Log, 'audit'>;
  readonly #logged: Record<DenialReason, Set<string>> = { UNAUTHENTICATED: new Set(), PERMISSION_DENIED: new Set() };
  #omitted = 0;
  #timer: NodeJS.Timeout | undefined;

  constructor(log: Pick<Log, 'audit'>) {
    this.#log = log;
  }

  /** Counts a denial, and logs it if the limits allow. */
  add(denial: Denial): void {
    const { reason, principal, from, call } = denial;
    this.totals[reason]++;
    this.#timer ??= setTimeout(() => {
      this.endInterval();
    }, DENIAL_INTERVAL_MS).unref();
    const logged = this.#logged[reason];
    const key = `${call} ${from} ${principal}`;
    if (logged.size >= MAX_DENIAL_LINES || logged.has(key)) {
      this.#omitted++;
      return;
    }
    logged.add(key);
    this.#log.audit('access denied', { ...denial });
  }

  /** Logs the number of omitted denials, and resets the limits. Also called at shutdown. */
  endInterval(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    if (this.#omitted > 0) this.#log.audit('further denials were not logged one by one', { denials: this.#omitted });
    this.#omitted = 0;
    for (const logged of Object.values(this.#logged)) logged.clear();
  }
}
