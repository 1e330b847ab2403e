import type { StreamKind, Log } from './channel.js';

/** Members start and stop at slightly different times, so a peer may be absent this long without a warning. */
export const OUTAGE_GRACE_MS = 10_000;

/** Why a dial or a stream failed. */
export interface LinkFailure {
  readonly reason: string;
  /** True if the peer did not respond or is not ready. False if waiting cannot help, as with a bad certificate. */
  readonly transient: boolean;
}

/**
 * Logs the connection failures of one peer. A transient failure becomes a warning after {@link OUTAGE_GRACE_MS}; any
 * other failure is a warning at once. No timer is needed, because a broken stream is redialled and fails again every
 * few seconds.
 */
export class OutageLog {
  readonly #log: Log;
  readonly #peer: string;
  readonly #address: string;
  /** The time of the first failure of each stream that is down. */
  readonly #downSince = new Map<StreamKind, number>();
  /** The last reason logged at each level, which is not repeated for every dial. */
  readonly #logged = new Map<'info' | 'warn', string>();

  constructor(log: Log, peer: string, address: string) {
    this.#log = log;
    this.#peer = peer;
    this.#address = address;
  }

  /** Records that a stream is open. */
  opened(kind: StreamKind): void {
    this.#downSince.delete(kind);
    if (kind !== 'control') return;
    this.#logged.clear();
    this.#log('info', 'connected to a peer', { peer: this.#peer, address: this.#address });
  }

  /** Records that a stream failed at `nowMs` on a monotonic clock. */
  failed(kind: StreamKind, { reason, transient }: LinkFailure, nowMs: number): void {
    const since = this.#downSince.get(kind) ?? nowMs;
    this.#downSince.set(kind, since);
    const level = transient && nowMs - since < OUTAGE_GRACE_MS ? 'info' : 'warn';
    if (this.#logged.get(level) === reason) return;
    this.#logged.set(level, reason);
    const message = level === 'info' ? 'waiting for a peer' : 'no connection to a peer';
    this.#log(level, message, { peer: this.#peer, address: this.#address, kind, reason });
  }
}
