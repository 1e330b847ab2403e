import * as grpc from '@grpc/grpc-js';
import type { Member } from '../../core/raft/types.js';
import type { Event, Hello } from '../../core/replica/types.js';
import { decodeChunk } from '../../wire/peer/chunk.js';
import { chunkArrivedFrame, decodeFrame, doneFrame } from '../../wire/peer/frames.js';
import { asBuffer } from './channel.js';
import type { Incoming, StreamHandler } from './incoming.js';

/**
 * The receiving end of a snapshot transfer. It reads the next chunk only when the previous one is durable. A fast
 * sender can therefore lead a slow disk only by gRPC's own buffers (16 frames of about 128 KiB).
 */
export class SnapshotReceiver implements StreamHandler {
  readonly from: Member;
  readonly #incoming: Incoming;
  readonly #emit: (event: Event) => void;
  readonly #onEnd: (receiver: SnapshotReceiver) => void;
  #awaiting: { readonly request: number; readonly sequence: number } | undefined;
  /** The request number, once the last chunk has arrived. */
  #complete: number | undefined;
  #settled = false;

  /** `onEnd` is called once, when the stream has ended. */
  constructor(
    incoming: Incoming,
    hello: Hello,
    emit: (event: Event) => void,
    onEnd: (receiver: SnapshotReceiver) => void,
  ) {
    this.from = { node: hello.node, directory: hello.directory };
    this.#incoming = incoming;
    this.#emit = emit;
    this.#onEnd = onEnd;
  }

  frame(bytes: Buffer): void {
    const { parts } = decodeFrame(bytes, 'snapshot frame');
    const [part] = parts;
    if (part === undefined || parts.length > 1)
      throw new Error(`a snapshot frame must carry one chunk, not ${parts.length}`);
    if (this.#complete !== undefined) throw new Error('a chunk arrived after the last one');
    const chunk = decodeChunk(part);
    this.#awaiting = { request: chunk.request, sequence: chunk.sequence };
    if (chunk.total !== undefined) this.#complete = chunk.request;
    this.#incoming.pause();
    this.#incoming.write(asBuffer(chunkArrivedFrame()), () => undefined);
    this.#emit({ type: 'chunk', from: this.from, chunk });
  }

  ended(): void {
    this.#onEnd(this);
    if (this.#complete === undefined && !this.#settled) this.#emit({ type: 'chunksEnded', from: this.from });
  }

  /** Resumes reading if this durable chunk is the one that the stream is waiting for. */
  staged(request: number, sequence: number): void {
    if (this.#awaiting?.request !== request || this.#awaiting.sequence !== sequence) return;
    this.#awaiting = undefined;
    this.#incoming.resume();
  }

  /** Tells the sender that the whole snapshot is staged, if `request` is this transfer. */
  done(request: number): void {
    if (this.#complete !== request) return;
    this.#settled = true;
    this.#incoming.write(asBuffer(doneFrame(request)), () => undefined);
    this.#incoming.end();
  }

  /** Rejects the snapshot and ends the stream. No `chunksEnded` event follows. */
  reject(reason: string): void {
    this.#settled = true;
    this.#incoming.reject(grpc.status.FAILED_PRECONDITION, reason);
  }
}
