/** Collects a node's warnings for its status and its log. Unlike an alarm, a warning changes no exit code or probe. */
import type { NodeWarning } from '../../base/api.js';
import type { Log } from '../log/log.js';

const CHECK_MS = 5_000;
/** A warning can last for weeks, and must not vanish with a rotated log. */
const REPEAT_MS = 6 * 3_600_000;

/**
 * Returns the warnings that apply now. Each status calls it, so it must be cheap and its result short. The log
 * recognizes a warning by its message, which must therefore contain no countdown or other changing value.
 */
export type WarningSource = () => readonly NodeWarning[];

/** The warnings of one node. */
export class Warnings {
  readonly #sources: WarningSource[] = [];

  add(source: WarningSource): void {
    this.#sources.push(source);
  }

  get current(): NodeWarning[] {
    return this.#sources.flatMap((source) => source());
  }

  /** Logs each warning when it appears, and again every six hours. Returns a function that stops. */
  keepLogging(log: Pick<Log, 'warn'>): () => void {
    const loggedAt = new Map<string, number>();
    const check = (): void => {
      const now = performance.now();
      // An ended warning is remembered too, so that one that comes and goes does not fill the log.
      for (const [message, at] of loggedAt) if (now - at >= REPEAT_MS) loggedAt.delete(message);
      for (const { message } of this.current) {
        if (loggedAt.has(message)) continue;
        loggedAt.set(message, now);
        log.warn(message);
      }
    };
    check();
    const timer = setInterval(check, CHECK_MS).unref();
    return () => {
      clearInterval(timer);
    };
  }
}
