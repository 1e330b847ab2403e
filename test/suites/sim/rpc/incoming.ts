/** Presents the calls of a simulated connection to the admission layer, as `src/server/api/grpc/call.ts` does. */
import { EventEmitter } from 'node:events';
import type { CallAccount } from '../../../../src/server/api/admission/account.js';
import type {
  Codec,
  Messages,
  Rejection,
  StreamCall,
  StreamingCall,
  UnaryCall,
} from '../../../../src/server/api/admission/call.js';
import { type CallError, CANCELLED } from '../../../../src/server/api/admission/meter.js';
import { grpcError } from '../../../../src/server/api/grpc/errors.js';
import type { Attempt } from '../clients/attempts.js';
import type { Carried, MessageFrame, NodeFrame } from './frames.js';
import { SendWindow } from './window.js';

/** A call's place on its connection. */
export interface CallPorts {
  readonly id: number;
  readonly peer: string;
  readonly account: CallAccount;
  readonly send: (frame: NodeFrame) => void;
  /** Runs `task` in the node's process, after the current task. */
  readonly soon: (task: () => void) => void;
}

/** A call at a node. It is its own caller. */
export class SimCall extends EventEmitter {
  readonly caller = this;
  readonly certificate = undefined;
  readonly authorization = undefined;
  readonly peer: string;
  readonly account: CallAccount;
  /** The attempts that the call has carried, by operation id. */
  readonly attempts = new Map<number, Attempt>();
  ending: CallError | undefined = CANCELLED;
  closed = false;
  protected readonly ports: CallPorts;

  constructor(ports: CallPorts) {
    super();
    this.ports = ports;
    this.peer = ports.peer;
    this.account = ports.account;
  }

  onClose(listener: () => void): void {
    this.once('close', listener);
  }

  /** Charges a request message to the call's account. Simulated requests are too small to be rejected. */
  arrived(bytes: Buffer, carried: Carried): void {
    for (const [id, attempt] of carried) this.attempts.set(id, attempt);
    this.account.requestAnnounced(bytes.length);
    this.account.requestArrived();
  }

  fail(error: Rejection): void {
    // oxlint-disable-next-line typescript/no-unsafe-enum-assignment -- The error table holds gRPC's codes.
    this.finish({ error: grpcError(error) }, 'reason' in error ? error : undefined);
  }

  /** Ends the call without a status. As with grpc-js, its handlers never learn of that synchronously. */
  close(): void {
    if (this.closed) return;
    this.closed = true;
    queueMicrotask(() => {
      this.emit('close');
      this.account.close();
    });
  }

  protected finish(status: Omit<Extract<NodeFrame, { type: 'status' }>, 'type' | 'id'>, ending?: CallError): void {
    if (this.closed) return;
    this.ending = ending;
    this.ports.send({ type: 'status', id: this.ports.id, ...status });
    this.close();
  }
}

/** A call with one response. */
export class SimUnaryCall extends SimCall implements UnaryCall {
  readonly repeatsPolls = false;
  readonly deadline: number;
  readonly #codec: Codec;

  constructor(ports: CallPorts, codec: Codec, deadline: number) {
    super(ports);
    this.#codec = codec;
    this.deadline = deadline;
  }

  respond(response: unknown): void {
    this.finish({ bytes: this.#codec.responseSerialize(response) });
  }
}

/** A call without a deadline, whose few responses cause no backpressure. */
export class SimServerStreamCall extends SimCall implements StreamCall {
  readonly deadline = Infinity;
  readonly #codec: Codec;

  constructor(ports: CallPorts, codec: Codec) {
    super(ports);
    this.#codec = codec;
  }

  send(response: unknown, sent: () => void): void {
    if (this.closed) return;
    const bytes = this.#codec.responseSerialize(response);
    this.ports.send({ type: 'message', id: this.ports.id, bytes, read: () => undefined });
    queueMicrotask(sent);
  }

  end(): void {
    this.finish({});
  }
}

/** A bidirectional call with its messages. */
export class SimStreamCall extends SimCall implements StreamingCall, Messages {
  readonly #window: SendWindow;
  readonly #unread: (MessageFrame | 'end')[] = [];
  #paused = false;

  /** `window` is the number of unread responses that causes backpressure. */
  constructor(ports: CallPorts, window: number) {
    super(ports);
    this.#window = new SendWindow(window, () => {
      ports.soon(() => this.emit('drain'));
    });
  }

  /** Takes the client's next message, or its half-close. */
  push(next: MessageFrame | 'end'): void {
    this.#unread.push(next);
    this.#flow();
  }

  write(bytes: Buffer, sent: () => void): boolean {
    if (this.closed) return false;
    this.ports.send({ type: 'message', id: this.ports.id, bytes, read: this.#window.read });
    queueMicrotask(sent);
    return this.#window.sent();
  }

  pause(): void {
    this.#paused = true;
  }

  resume(): void {
    this.#paused = false;
    this.ports.soon(this.#flow.bind(this));
  }

  end(): void {
    this.finish({});
  }

  #flow(): void {
    while (!this.#paused && !this.closed) {
      const next = this.#unread.shift();
      if (next === undefined) return;
      if (next === 'end') this.emit('end');
      else {
        next.read();
        this.emit('data', next.bytes);
      }
    }
  }
}
