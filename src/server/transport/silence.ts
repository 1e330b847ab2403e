/**
 * Finds connections that a firewall or a NAT has forgotten. They drop every packet, and the keepalive would need ten seconds to
 * notice. Silence alone proves nothing, because the peer may be paused, or may accept no new connection. So only the echo's
 * connection is replaced at first. The others follow if the new one opens, and the peer stays silent on the old ones.
 */
import { ECHO_PAUSE_MS } from '../../base/verdict.js';
import type { Platform } from './platform.js';

/** A peer that was only paused sends its next heartbeat or reply within this time. */
const GRACE_MS = 250;

/** The connections with one peer at one moment. Later ones are neither counted nor replaced. */
export interface Connections {
  /** Counts the frames that have arrived on the peer's control connection. */
  readonly countFrames: () => number;
  /** Replaces the echo's connection. Returns false if it is not open. */
  readonly redialEcho: () => boolean;
  readonly redialOthers: () => void;
}

/** The dependencies of a {@link SilenceCheck}. */
export interface SilencePorts {
  readonly platform: Platform;
  /** An echo is late after this many milliseconds. */
  readonly timeoutMs: number;
  readonly connections: () => Connections;
}

/** The check of the connections to one peer. */
export class SilenceCheck {
  readonly #ports: SilencePorts;
  #cancelTimer: (() => void) | undefined;
  /** The decision about the other connections, from the replacement of the echo's until it is made. */
  #decide: (() => void) | undefined;

  constructor(ports: SilencePorts) {
    this.#ports = ports;
  }

  /** Call it when an echo is sent on a path that has been steady. */
  sent(): void {
    this.stop();
    const { connections, timeoutMs } = this.#ports;
    const { countFrames, redialEcho, redialOthers } = connections();
    const halfMs = Math.max(timeoutMs, ECHO_PAUSE_MS) / 2;
    // Messages that were in flight when the fault began still arrive in the first half.
    this.#after(halfMs, () => {
      const before = countFrames();
      const isSilent = (): boolean => countFrames() === before;
      this.#after(halfMs, () => {
        if (isSilent() && redialEcho())
          this.#decide = () => {
            if (isSilent()) redialOthers();
          };
      });
    });
  }

  /** Call it when an echo returns. One on the new connection says nothing about the old ones. */
  echoed(): void {
    if (this.#decide === undefined) this.stop();
  }

  /** Call it when the echo's stream has opened. */
  opened(): void {
    if (this.#decide === undefined) {
      this.stop();
      return;
    }
    this.#after(GRACE_MS, () => {
      this.#decide?.();
      this.stop();
    });
  }

  stop(): void {
    this.#cancelTimer?.();
    this.#decide = undefined;
  }

  #after(ms: number, task: () => void): void {
    this.#cancelTimer?.();
    this.#cancelTimer = this.#ports.platform.after(ms, task);
  }
}
