import { AssertionFailed } from '../../../src/base/assert.js';
import type { Member } from '../../../src/raft/types.js';
import { CONNECT_TIMEOUT_MS } from '../../../src/transport/channel.js';
import { helloProblem } from '../../../src/transport/handshake.js';
import { decodeRecords } from '../../support/chunks.js';
import type { Dialled, Network } from './dialling.js';
import type { SimProcess } from './process.js';

/** The maximum number of chunks that have been sent but not read. */
const WINDOW = 3;

/** One transfer. */
export interface SnapshotJob {
  readonly to: Member;
  readonly term: number;
  readonly request: number;
}

/** How a transfer ended. `index` is the snapshot's index, or 0 if no chunk was read from the store. */
export interface SnapshotOutcome {
  readonly type: 'done' | 'failed' | 'aborted';
  readonly index: number;
}

/**
 * Sends one snapshot to one follower over a dedicated connection. Simulates `src/transport/snapshot-sender.ts`, and
 * reads the store through promises as that module does. The transfer stops when its process ends.
 */
export class SnapshotSender {
  readonly #network: Network;
  readonly #process: SimProcess;
  readonly #job: SnapshotJob;
  readonly #dial: Dialled;
  #phase: 'handshake' | 'sending' | 'ended' = 'handshake';
  #aborted = false;
  #failed = false;
  #done = false;
  #index = 0;
  /** The number of chunks that have been sent but not read. */
  #unread = 0;
  #wake: (() => void) | undefined;

  /** Starts the transfer. `onEnd` is called once, asynchronously, when it ends, unless the process has died. */
  constructor(network: Network, process: SimProcess, job: SnapshotJob, onEnd: (outcome: SnapshotOutcome) => void) {
    this.#network = network;
    this.#process = process;
    this.#job = job;
    network.wire.runtime.coverage.count('snapshot transfer begun');
    this.#dial = network.dial(process, job.to.node, 'snapshot', {
      admitted: (packed) => {
        const other = packed();
        const fits = helloProblem(process.hello, other, job.to.node) === undefined;
        if (!fits || other.directory !== job.to.directory) this.#end('the peer is not the intended recipient');
        else if (this.#phase === 'handshake') this.#phase = 'sending';
        this.#wake?.();
      },
      read: () => {
        this.#unread--;
        this.#wake?.();
      },
      done: (packed) => {
        if (packed() === job.request) this.#done = true;
        this.#wake?.();
      },
      lost: (reason) => {
        this.#end(reason);
      },
    });
    const report = (ended: 'done' | 'failed'): void => {
      process.run(() => {
        onEnd({ type: this.#aborted ? 'aborted' : ended, index: this.#index });
      });
    };
    this.#run().then(
      () => {
        report(this.#done ? 'done' : 'failed');
      },
      (error: unknown) => {
        if (error instanceof AssertionFailed) this.#network.raise(error);
        else report('failed');
      },
    );
  }

  /** Ends the transfer as failed. */
  fail(): void {
    this.#end('the node is no longer a peer');
  }

  /** Ends the transfer as aborted. */
  abort(): void {
    this.#aborted = true;
    this.#end('aborted');
  }

  async #run(): Promise<void> {
    const cancelWatchdog = this.#process.after(CONNECT_TIMEOUT_MS, () => {
      this.#end('no response');
    });
    try {
      await this.#until(() => this.#phase === 'sending');
      cancelWatchdog();
      if (!this.#failed) await this.#sendAll();
      await this.#until(() => this.#done);
    } finally {
      cancelWatchdog();
      this.#end('ended');
    }
  }

  async #sendAll(): Promise<void> {
    const { term, request } = this.#job;
    const reader = this.#process.endpoint.openSnapshot();
    try {
      let complete = false;
      for (let sequence = 0; !this.#failed; sequence++) {
        const piece = await reader.next(this.#network.wire.parameters.chunkBytes);
        await this.#process.running();
        if (piece === undefined) break;
        this.#index = piece.meta.index;
        complete = piece.total !== undefined;
        if (this.#hasFailed()) break;
        this.#unread++;
        this.#dial.send({
          type: 'chunk',
          packed: this.#network.codec.chunk({
            term,
            request,
            sequence,
            ...piece,
            records: decodeRecords(piece.records),
          }),
        });
        await this.#until(() => this.#unread < WINDOW);
      }
      if (!complete && !this.#failed) throw new Error('the snapshot ended without its last chunk');
    } finally {
      await reader.close();
    }
  }

  /** Waits until `condition` holds or the transfer fails. Only events on the stream may change `condition`. */
  async #until(condition: () => boolean): Promise<void> {
    while (!condition() && !this.#failed) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
  }

  /** This is a method because TypeScript would keep `#failed` narrowed across an `await`. */
  #hasFailed(): boolean {
    return this.#failed;
  }

  /** Stops sending and closes the stream. The transfer fails unless it was already done. */
  #end(reason: string): void {
    if (this.#phase === 'ended') return;
    this.#phase = 'ended';
    if (!this.#done) this.#failed = true;
    this.#dial.stream.close('dialer', 'reset', reason);
    this.#wake?.();
  }
}
