import * as grpc from '@grpc/grpc-js';
import { failure } from '../../base/errors.js';
import type { NodeId } from '../../base/ids.js';
import { MAX_PAGE_BYTES } from '../../base/limits.js';
import type { CallId, CallResult, Event, Hello } from '../../core/replica/types.js';
import { decodeForwardedCall, encodeForwardedResult } from '../../wire/peer/forward.js';
import { decodeFrame, partFrame } from '../../wire/peer/frames.js';
import { EMPTY_FRAME, MAX_FRAME_BYTES } from './channel.js';
import { Debt, FORWARD_ACK_MS } from './forward-watch.js';
import type { Incoming, StreamHandler } from './incoming.js';
import type { Platform } from './platform.js';
import { SendQueue } from './send-queue.js';

const MIB = 1024 * 1024;
/**
 * How many bytes may be queued for the peer, by the kind of result that is added. Bulk reads are rejected first, so
 * they cannot crowd out renewals. The last step is for the short errors that replace rejected results.
 */
const BACKLOG_BYTES = { bulk: 16 * MIB, response: 24 * MIB, error: 40 * MIB } as const;
/** Only reads and renewals of many ended leases are larger than this. */
const BULK_BYTES = 64 * 1024;

/**
 * The receiving end of a forward stream. It reports the client calls that a peer forwards, and returns their results.
 * The peer's claim about the principal is trusted. Without peer TLS, any process that reaches the port can make one.
 */
export class ForwardedStream implements StreamHandler {
  readonly node: NodeId;
  readonly #incoming: Incoming;
  readonly #emit: (event: Event) => void;
  readonly #onEnd: (stream: ForwardedStream) => void;
  readonly #results = new SendQueue({ count: Infinity, bytes: BACKLOG_BYTES.error });
  /** The calls of this stream that have no result yet. Results for an older stream's calls must not be sent here. */
  readonly #open = new Set<CallId>();
  readonly #acknowledgement: Debt;

  /** `onEnd` is called once, when the stream has ended. */
  constructor(
    platform: Platform,
    incoming: Incoming,
    hello: Hello,
    emit: (event: Event) => void,
    onEnd: (stream: ForwardedStream) => void,
  ) {
    this.node = hello.node;
    this.#incoming = incoming;
    this.#emit = emit;
    this.#onEnd = onEnd;
    this.#acknowledgement = new Debt(platform, FORWARD_ACK_MS, () => {
      this.#acknowledgement.settle();
      incoming.write(EMPTY_FRAME, () => undefined);
    });
    this.#results.attach((frame, flushed) => {
      this.#acknowledgement.settle();
      incoming.write(frame, flushed);
    });
  }

  frame(bytes: Buffer): void {
    const { parts, numbers } = decodeFrame(bytes, 'forward frame');
    if (parts.length > 0) this.#acknowledgement.incur();
    for (const part of parts) {
      const call = decodeForwardedCall(part);
      this.#open.add(call.id);
      this.#emit({ type: 'forwarded', from: this.node, ...call });
    }
    for (const id of numbers) if (this.#open.delete(id)) this.#emit({ type: 'forwardCancelled', from: this.node, id });
  }

  ended(): void {
    this.#acknowledgement.close();
    this.#results.detach();
    this.#onEnd(this);
    this.#emit({ type: 'forwarderLost', node: this.node });
  }

  /**
   * Sends a result back, unless the call belongs to another stream or was cancelled. A response that does not fit into
   * the queue fails only its own call. The stream ends only when the peer does not even read the errors.
   */
  sendResult(id: CallId, result: CallResult): void {
    if (!this.#open.delete(id)) return;
    const error = result.type === 'answer' ? this.#queueResponse(id, result) : result;
    if (error === undefined || this.#results.push(frameOf(id, error))) return;
    this.#incoming.reject(
      grpc.status.RESOURCE_EXHAUSTED,
      `more than ${BACKLOG_BYTES.error} bytes of results are queued: node ${this.node} does not read them`,
    );
  }

  /** Returns the error to send instead when the response cannot be queued. */
  #queueResponse(id: CallId, result: Extract<CallResult, { readonly type: 'answer' }>): CallResult | undefined {
    const { type } = result.answer;
    const outcome = type === 'list' || type === 'get' || type === 'verify' ? 'not-done' : 'unknown';
    // Encoding a page takes milliseconds. A flood of List calls must not spend them on pages that are then dropped.
    if (type !== 'list' || this.#results.bytes + MAX_PAGE_BYTES <= BACKLOG_BYTES.bulk) {
      const frame = frameOf(id, result);
      if (frame.byteLength > MAX_FRAME_BYTES) {
        const text = `the response has ${frame.byteLength} bytes; at most ${MAX_FRAME_BYTES} can be forwarded`;
        return { type: 'failure', failure: failure('INTERNAL', text, { outcome }) };
      }
      const kind = frame.byteLength > BULK_BYTES ? 'bulk' : 'response';
      if (this.#results.push(frame, BACKLOG_BYTES[kind])) return undefined;
    }
    const text = `${this.#results.bytes} bytes of responses are already queued for node ${this.node}`;
    return { type: 'failure', failure: failure('OVERLOADED', text, { outcome }) };
  }
}

function frameOf(id: CallId, result: CallResult): Uint8Array {
  return partFrame(encodeForwardedResult({ id, result }));
}
