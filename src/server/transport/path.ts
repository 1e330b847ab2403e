/**
 * Tests whether the path to a peer carries full-size messages, before a request needs it. With a wrong MTU, heartbeats
 * arrive and larger messages do not. A message that is lost blocks its TCP connection, so the test has a stream of its own,
 * on which the peer returns each frame.
 */
import type { BootId } from '../../base/ids.js';
import { ECHO_PAUSE_MS } from '../../base/verdict.js';
import type { PathState } from '../../core/raft/types.js';
import { partFrame } from '../../wire/peer/frames.js';
import type { Incoming, StreamHandler } from './incoming.js';
import type { Platform } from './platform.js';
import { SendQueue } from './send-queue.js';
import type { SilenceCheck } from './silence.js';

/** It fills a packet of Ethernet's 1 500 bytes. */
const LARGE = partFrame(new Uint8Array(2_000));
/** It fills a jumbo frame of 9 000 bytes. It costs more, so it is sent less often. */
const JUMBO = partFrame(new Uint8Array(10_000));
const JUMBO_EVERY = 10;
/** After a late echo, a path is steady again with this many prompt ones in a row. */
const PROMPT_ECHOES = 3;
/** A chunk of a snapshot shows that the path works, for this many timeouts. The transfer itself may delay the echoes. */
const CHUNK_TIMEOUTS = 4;

/** The dependencies of a {@link PathTest}. */
export interface PathPorts {
  readonly platform: Platform;
  /** An echo is late after this many milliseconds. */
  readonly timeoutMs: number;
  /** Writes a frame to the stream, if that is open. */
  readonly send: (frame: Uint8Array) => void;
  readonly silence: Pick<SilenceCheck, 'sent' | 'echoed' | 'opened' | 'stop'>;
  /** Called with each new state. */
  readonly report: (state: PathState) => void;
}

/** The dialling end of the test. One frame is in flight at a time. */
export class PathTest {
  readonly #ports: PathPorts;
  /** What the echoes show. */
  #state: PathState = 'unknown';
  #reported: PathState = 'unknown';
  #blocksCalls = false;
  /** The peer's process, or undefined while the test is stopped. */
  #boot: BootId | undefined;
  #cancelTimer: (() => void) | undefined;
  #isWaiting = false;
  #isOverdue = false;
  /** The prompt echoes that are still needed until the path is steady. */
  #owed = 0;
  /** The frames on the current stream. */
  #sent = 0;
  #chunkAtMs = -Infinity;

  constructor(ports: PathPorts) {
    this.#ports = ports;
  }

  /** Starts the test. The silence of an earlier process says nothing about the path to this one. */
  start(boot: BootId): void {
    if (boot === this.#boot) return;
    this.stop();
    this.#boot = boot;
    this.#begin();
  }

  /** Ends the test, and forgets its results. */
  stop(): void {
    this.#cancelTimer?.();
    this.#ports.silence.stop();
    this.#boot = undefined;
    this.#isWaiting = false;
    this.#owed = 0;
    this.#enter('unknown');
  }

  /** Repeats the frame that the last stream has lost. A path that loses only jumbo frames must not seem to recover. */
  opened(): void {
    this.#ports.silence.opened();
    this.#sent = 0;
    if (this.#isWaiting) this.#send();
  }

  /** Handles the peer's echo. */
  echoed(): void {
    if (!this.#isWaiting) return;
    this.#isWaiting = false;
    this.#cancelTimer?.();
    this.#ports.silence.echoed();
    if (!this.#isOverdue) {
      this.#owed = Math.max(0, this.#owed - 1);
      this.#enter(this.#owed === 0 ? 'steady' : 'recovering');
    }
    this.#cancelTimer = this.#ports.platform.after(ECHO_PAUSE_MS, () => {
      this.#begin();
    });
  }

  /** Records that a chunk of a snapshot has passed to or from the peer. */
  noteChunk(): void {
    this.#chunkAtMs = this.#ports.platform.nowMs();
  }

  /** While forwarded calls get no response, the path is late whatever the echoes show. */
  noteForwarding(isBlocked: boolean): void {
    this.#blocksCalls = isBlocked;
    this.#enter(this.#state);
  }

  #begin(): void {
    if (this.#state === 'steady') this.#ports.silence.sent();
    this.#isWaiting = true;
    this.#isOverdue = false;
    this.#send();
    this.#awaitEcho();
  }

  #send(): void {
    this.#ports.send(this.#sent++ % JUMBO_EVERY === 0 ? JUMBO : LARGE);
  }

  #awaitEcho(): void {
    const { platform, timeoutMs } = this.#ports;
    this.#cancelTimer = platform.after(timeoutMs, () => {
      if (platform.nowMs() - this.#chunkAtMs < CHUNK_TIMEOUTS * timeoutMs) {
        this.#awaitEcho();
        return;
      }
      this.#isOverdue = true;
      this.#owed = PROMPT_ECHOES;
      this.#enter('late');
    });
  }

  #enter(state: PathState): void {
    this.#state = state;
    const reported = this.#blocksCalls ? 'late' : state;
    if (reported === this.#reported) return;
    this.#reported = reported;
    this.#ports.report(reported);
  }
}

/** Returns the accepting end of the test. It drops the frames of a peer that does not wait for their echoes. */
export function echoFrames(incoming: Incoming): StreamHandler {
  const echoes = new SendQueue({ count: 2, bytes: 2 * JUMBO.byteLength });
  echoes.attach((frame, flushed) => {
    incoming.write(frame, flushed);
  });
  return {
    frame(bytes) {
      echoes.push(bytes);
    },
    ended() {
      echoes.detach();
    },
  };
}
