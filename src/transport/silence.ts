/**
 * Finds connections that a firewall or a NAT has forgotten. They drop every packet, and the keepalive would need ten seconds to
 * notice. Silence alone proves nothing, because the peer may be paused, or may accept no new connection. So only the echo's
 * connection is replaced at first. The others follow if the new one opens, and the peer stays silent on the old ones.
 */
import { ECHO_PAUSE_MS } from '../base/verdict.js';
import type { Platform } from './platform.js';

/** A peer that was only paused sends its next heartbeat or reply within this time. */
const GRACE_MS = 250;

/** The dependencies of a {@link SilenceCheck}. */
export interface SilencePorts {
  readonly platform: Platform;
  /** An echo is late after this many milliseconds. */
  readonly timeoutMs: number;
  /** Returns a counter of the frames on the peer's present control connection. It ignores any later connection. */
  readonly frameCounter: () => () => number;
  /** Replaces the echo's connection. Returns false if none was open. */
  readonly redialEcho: () => boolean;
  readonly redialOthers: () => void;
}

/** The check of the connections to one peer. */
export class SilenceCheck {
  readonly #ports: SilencePorts;
  #cancelTimer: (() => void) | undefined;
  /** Set from the replacement of the echo's connection until the decision. */
  #isStillSilent: (() => boolean) | undefined;

  constructor(ports: SilencePorts) {
    this.#ports = ports;
  }

  /** Call it when an echo is sent on a path that has been steady. */
  sent(): void {
    this.stop();
    const { frameCounter, redialEcho, timeoutMs } = this.#ports;
    const countFrames = frameCounter();
    const halfMs = Math.max(timeoutMs, ECHO_PAUSE_MS) / 2;
    // Messages that were in flight when the fault began still arrive in the first half.
    this.#after(halfMs, () => {
      const before = countFrames();
      const isSilent = (): boolean => countFrames() === before;
      this.#after(halfMs, () => {
        if (isSilent() && redialEcho()) this.#isStillSilent = isSilent;
      });
    });
  }

  /** Call it when an echo returns. One on the new connection says nothing about the old ones. */
  echoed(): void {
    if (this.#isStillSilent === undefined) this.stop();
  }

  /** Call it when the echo's stream has opened. */
  opened(): void {
    if (this.#isStillSilent === undefined) {
      this.stop();
      return;
    }
    this.#after(GRACE_MS, () => {
      if (this.#isStillSilent?.() === true) this.#ports.redialOthers();
      this.stop();
    });
  }

  stop(): void {
    this.#cancelTimer?.();
    this.#isStillSilent = undefined;
  }

  #after(ms: number, task: () => void): void {
    this.#cancelTimer?.();
    this.#cancelTimer = this.#ports.platform.after(ms, task);
  }
}
