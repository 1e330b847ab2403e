import type { LaneKind, Log } from './channel.js';

/** Members start and stop at slightly different times, so a peer may be absent this long without a warning. */
export const OUTAGE_GRACE_MS = 10_000;

/** Why a dial or a stream failed. */
export interface LinkFailure {
  readonly reason: string;
  /** True if the peer did not respond or is not ready. False if waiting cannot help, as with a rejected certificate. */
  readonly transient: boolean;
}

/**
 * Logs the connection failures of one peer. A transient failure becomes a warning after {@link OUTAGE_GRACE_MS}; any other
 * failure is a warning at once. No timer is needed, because a broken lane is redialled and fails again every few seconds.
 */
export class OutageLog {
  readonly #log: Log;
  readonly #peer: string;
  readonly #address: string;
  /** The time of the first failure of each lane that is down. */
  readonly #downSince = new Map<LaneKind, number>();
  /** The reason in the last warning, which is not repeated for every dial. */
  #warned: string | undefined;

  constructor(log: Log, peer: string, address: string) {
    this.#log = log;
    this.#peer = peer;
    this.#address = address;
  }

  /** Records that a lane is open. */
  opened(kind: LaneKind): void {
    this.#downSince.delete(kind);
    if (kind !== 'control') return;
    this.#warned = undefined;
    this.#log('info', 'connected to a peer', { peer: this.#peer, address: this.#address });
  }

  /** Records that a lane failed at `nowMs` on a monotonic clock. */
  failed(kind: LaneKind, { reason, transient }: LinkFailure, nowMs: number): void {
    const fields = { peer: this.#peer, address: this.#address };
    const outageBegins = this.#downSince.size === 0;
    const since = this.#downSince.get(kind) ?? nowMs;
    this.#downSince.set(kind, since);
    if (transient && nowMs - since < OUTAGE_GRACE_MS) {
      if (outageBegins) this.#log('info', 'waiting for a peer', fields);
    } else if (reason !== this.#warned) {
      this.#warned = reason;
      this.#log('warn', 'no connection to a peer', { ...fields, kind, reason });
    }
  }
}
