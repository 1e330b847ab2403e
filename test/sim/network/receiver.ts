import { assert } from '../../../src/base/assert.js';
import type { Member } from '../../../src/raft/types.js';
import type { SnapshotChunk } from '../../../src/replica/types.js';
import type { Network } from './dialling.js';
import type { Incoming, StreamHandler } from './incoming-stream.js';
import type { Part } from './part.js';
import type { SimProcess } from './process.js';

/**
 * The receiving end of a snapshot transfer. Simulates `src/transport/snapshot-receiver.ts`. It reads the next chunk
 * only when the previous one is durable.
 */
export class SnapshotReceiver implements StreamHandler {
  readonly from: Member;
  readonly #network: Network;
  readonly #process: SimProcess;
  readonly #incoming: Incoming;
  readonly #end: (reason: string) => void;
  readonly #onEnd: () => void;
  /** The chunks that have arrived but have not been read. */
  readonly #buffer: SnapshotChunk[] = [];
  #awaiting: SnapshotChunk | undefined;
  /** The request number of the transfer, once its last chunk has been read. */
  #complete: number | undefined;
  #settled = false;

  /** `end` closes the stream, which calls {@link ended}. `onEnd` is called once the stream has ended. */
  constructor(
    network: Network,
    process: SimProcess,
    incoming: Incoming,
    end: (reason: string) => void,
    onEnd: () => void,
  ) {
    const { node, directory } = incoming.hello;
    this.from = { node, directory };
    this.#network = network;
    this.#process = process;
    this.#incoming = incoming;
    this.#end = end;
    this.#onEnd = onEnd;
  }

  frame(part: Part): void {
    assert(part.type === 'chunk', () => `a part of type ${part.type} arrived on a snapshot connection`);
    this.#buffer.push(part.packed());
    this.#read();
  }

  ended(): void {
    this.#onEnd();
    const { coverage } = this.#network.wire.runtime;
    if (this.#complete !== undefined || this.#settled) return;
    coverage.count('snapshot transfer broken off');
    this.#process.emit({ type: 'chunksEnded', from: this.from });
  }

  /** Handles the report that a chunk is durable. If the receiver was waiting for that chunk, it reads the next. */
  staged(request: number, sequence: number): void {
    if (this.#awaiting?.request !== request || this.#awaiting.sequence !== sequence) return;
    this.#awaiting = undefined;
    this.#read();
  }

  /** Tells the sender that the node has finished with the snapshot. Does nothing if `request` is another transfer. */
  done(request: number): void {
    if (this.#complete !== request) return;
    this.#settled = true;
    const packed = this.#network.codec.done(request);
    this.#incoming.sendBack(() => {
      this.#incoming.owner.done?.(packed);
    });
    this.#end('done');
  }

  /** Rejects the transfer. No `chunksEnded` event follows. */
  refuse(reason: string): void {
    this.#settled = true;
    this.#network.wire.runtime.coverage.count('snapshot transfer refused');
    this.#end(reason);
  }

  #read(): void {
    if (this.#awaiting !== undefined || this.#incoming.closed) return;
    const chunk = this.#buffer.shift();
    if (chunk === undefined) return;
    assert(this.#complete === undefined, 'a chunk arrived after the last chunk of the snapshot');
    this.#awaiting = chunk;
    if (chunk.total !== undefined) this.#complete = chunk.request;
    this.#incoming.sendBack(() => this.#incoming.owner.read?.());
    this.#process.emit({ type: 'chunk', from: this.from, chunk });
  }
}
