import * as grpc from '@grpc/grpc-js';
import { SNAPSHOT_CHUNK_BYTES } from '../../base/limits.js';
import type { Member } from '../../core/raft/types.js';
import type { SnapshotReader } from '../../core/replica/ports.js';
import type { Hello } from '../../core/replica/types.js';
import { encodeChunk } from '../../wire/peer/chunk.js';
import { decodeFrame, decodeSnapshotResponse, helloFrame, partFrame } from '../../wire/peer/frames.js';
import { decodeHello, encodeHello } from '../../wire/peer/hello.js';
import { asBuffer, CONNECT_TIMEOUT_MS, peerErrorMessage } from './channel.js';
import { helloProblem } from './handshake.js';
import type { Dial, Platform } from './platform.js';
import { throttleAfter, THROTTLED_CHUNK_BYTES, QUIET_MS, speedUp } from './snapshot-throttle.js';

/** The parameters of one snapshot transfer. */
export interface SnapshotJob {
  readonly to: Member;
  /** `host:port` of the follower's peer listener. */
  readonly address: string;
  readonly self: Hello;
  readonly term: number;
  readonly request: number;
  /** Whether `snapshot-throttle.ts` limits the rate while clients call. Otherwise only the follower's speed does. */
  readonly throttled: boolean;
  readonly lastCallAt: () => number;
  readonly open: () => SnapshotReader;
  /** Called whenever the follower acknowledges a chunk. A socket takes chunks that it cannot deliver. */
  readonly onChunk: () => void;
}

/** How a transfer ended. */
export interface SnapshotOutcome {
  /** `done` means that the follower has staged the whole snapshot. */
  readonly type: 'done' | 'failed' | 'aborted';
  /** The snapshot's index, or 0 if no chunk was read. */
  readonly index: number;
  /** A description for the log. */
  readonly reason: string;
}

/** Sends one snapshot to one follower on its own connection. It reads a chunk only after the previous one is sent. */
export class SnapshotSender {
  readonly #job: SnapshotJob;
  readonly #platform: Platform;
  readonly #dial: Dial;
  /** Resolves when the transfer has ended and its reader and connection are closed. */
  readonly finished: Promise<void>;
  #phase: 'handshake' | 'sending' | 'ended' = 'handshake';
  #aborted = false;
  #index = 0;
  #wake: (() => void) | undefined;
  #failure: string | undefined;
  #done = false;

  /** Starts the transfer. `onEnd` is called once when the transfer ends, and never from within the constructor. */
  constructor(platform: Platform, job: SnapshotJob, onEnd: (outcome: SnapshotOutcome) => void) {
    this.#job = job;
    this.#platform = platform;
    this.#dial = platform.dial({ node: job.to.node, peerAddress: job.address }, 'snapshot');
    this.#listen();
    const report = (reason: string, ended: 'done' | 'failed'): void => {
      onEnd({ type: this.#aborted ? 'aborted' : ended, index: this.#index, reason });
    };
    this.finished = this.#run().then(
      (reason) => {
        report(reason, this.#done ? 'done' : 'failed');
      },
      (error: unknown) => {
        report(peerErrorMessage(error), 'failed');
      },
    );
  }

  /** Ends the transfer as failed. */
  fail(reason: string): void {
    this.#end(reason);
  }

  /** Ends the transfer as aborted. */
  abort(): void {
    this.#aborted = true;
    this.#end('aborted');
  }

  async #run(): Promise<string> {
    const cancelWatchdog = this.#platform.after(CONNECT_TIMEOUT_MS, () => {
      this.#end(`no response within ${CONNECT_TIMEOUT_MS} ms of dialling`);
    });
    try {
      this.#dial.stream.write(asBuffer(helloFrame(encodeHello(this.#job.self))));
      await this.#until(() => this.#phase === 'sending');
      cancelWatchdog();
      if (this.#failure === undefined) await this.#sendAll();
      await this.#until(() => this.#done);
      return this.#failure ?? 'staged';
    } finally {
      cancelWatchdog();
      this.#end('ended');
      this.#dial.connection.close();
    }
  }

  async #sendAll(): Promise<void> {
    const { term, request, throttled } = this.#job;
    const reader = this.#job.open();
    try {
      let complete = false;
      let chunkBytes = throttled ? THROTTLED_CHUNK_BYTES : SNAPSHOT_CHUNK_BYTES;
      for (let sequence = 0; this.#failure === undefined; sequence += 1) {
        const began = this.#platform.nowMs();
        const piece = await reader.next(chunkBytes);
        if (piece === undefined) break;
        this.#index = piece.meta.index;
        complete = piece.total !== undefined;
        await this.#write(asBuffer(partFrame(encodeChunk({ ...piece, term, request, sequence }))));
        if (!throttled || complete) continue;
        const now = this.#platform.nowMs();
        const hasClients = now - this.#job.lastCallAt() < QUIET_MS;
        const throttle = hasClients ? throttleAfter(piece.records, chunkBytes, now - began) : speedUp(chunkBytes);
        chunkBytes = throttle.chunkBytes;
        if (throttle.delayMs > 0) await this.#sleep(throttle.delayMs);
      }
      if (!complete && this.#failure === undefined) throw new Error('the snapshot ended without its last chunk');
    } finally {
      await reader.close();
    }
  }

  /** Resolves when the socket has accepted the frame, or when the transfer fails. */
  async #write(frame: Buffer): Promise<void> {
    if (this.#failure !== undefined) return;
    let taken = false;
    this.#dial.stream.write(frame, () => {
      taken = true;
      this.#wake?.();
    });
    await this.#until(() => taken);
  }

  /** Resolves after `ms`, or when the transfer fails. */
  async #sleep(ms: number): Promise<void> {
    let rested = false;
    const cancelTimer = this.#platform.after(ms, () => {
      rested = true;
      this.#wake?.();
    });
    await this.#until(() => rested);
    cancelTimer();
  }

  /** Waits until `condition` holds or the transfer fails. The condition is checked on every `#wake`. */
  async #until(condition: () => boolean): Promise<void> {
    while (!condition() && this.#failure === undefined) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
  }

  #listen(): void {
    this.#dial.stream.on('status', (status) => {
      this.#end(`${status.details} (${grpc.status[status.code]})`);
    });
    this.#dial.stream.on('data', (bytes: Buffer) => {
      try {
        this.#received(bytes);
      } catch (error) {
        this.#end(peerErrorMessage(error));
      }
    });
  }

  #received(bytes: Buffer): void {
    if (this.#phase === 'handshake') {
      const { to, self } = this.#job;
      const { hello } = decodeFrame(bytes, 'first response');
      if (hello === undefined) throw new Error('the first response carries no hello');
      const other = decodeHello(hello);
      const problem = helloProblem(self, other, to.node);
      if (problem !== undefined) throw new Error(problem);
      if (other.directory !== to.directory)
        throw new Error(`node ${to.node} runs with directory ${other.directory}, not ${to.directory}`);
      this.#phase = 'sending';
    } else if (bytes.byteLength > 0) {
      const { doneRequest, hasChunk } = decodeSnapshotResponse(bytes);
      if (hasChunk === true) this.#job.onChunk();
      if (doneRequest === this.#job.request) this.#done = true;
    }
    this.#wake?.();
  }

  /** Stops sending. Only the first reason is kept, and a completed transfer does not become a failure. */
  #end(reason: string): void {
    if (this.#phase === 'ended') return;
    this.#phase = 'ended';
    if (!this.#done) this.#failure = reason;
    this.#dial.stream.cancel();
    this.#wake?.();
  }
}
