import { EventEmitter } from 'node:events';
import { Metadata, status, type StatusObject } from '@grpc/grpc-js';
import type { NodeId } from '../../../../src/base/ids.js';
import type { Link, RawStream, UnaryCallback } from '../../../../src/client/rpc/link.js';
import type { ChannelPorts } from '../clients/client-ports.js';
import { between } from '../random.js';
import type { ClientFrame, NodeFrame } from './frames.js';
import type { Recorder } from './recorder.js';
import { SimSocket } from './socket.js';
import { SendWindow } from './window.js';

/** The first and the longest pause between connection attempts, as in `src/client/rpc/connection.ts`. */
const BACKOFF_MS = [100, 1_000] as const;
const REFUSED = 'No connection established. Last error: connect ECONNREFUSED';

interface OpenCall {
  /** The frames that wait for the connection. */
  readonly unsent: ClientFrame[];
  readonly ended: UnaryCallback;
  readonly message?: (bytes: Buffer) => void;
}

/** Takes the place of a grpc-js client. After a failed attempt, it fails all calls until it has reconnected. */
export class SimLink implements Link {
  readonly phase = 'HTTP/2 handshake';
  readonly #ports: ChannelPorts;
  readonly #node: NodeId;
  readonly #recorder: Recorder;
  readonly #calls = new Map<number, OpenCall>();
  readonly #listeners = new Set<() => void>();
  #state: 'idle' | 'connecting' | 'ready' | 'failing' = 'idle';
  #socket: SimSocket | undefined;
  #backoffMs: number = BACKOFF_MS[0];
  #connects = 0;
  #lastId = 0;
  #closed = false;

  constructor(ports: ChannelPorts, node: NodeId, recorder: Recorder) {
    this.#ports = ports;
    this.#node = node;
    this.#recorder = recorder;
  }

  isReady(): boolean {
    if (this.#state === 'idle') {
      this.#state = 'connecting';
      this.#connect();
    }
    return this.#state === 'ready' && !this.#closed;
  }

  mayHaveSent(): () => boolean {
    const before = this.#state === 'ready' ? -1 : this.#connects;
    return () => this.#connects > before;
  }

  onReady(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => {
      this.#listeners.delete(listener);
    };
  }

  unary(path: string, bytes: Buffer, timeoutMs: number, done: UnaryCallback): { cancel(): void } {
    const id = this.#open((...result) => {
      cancelDeadline();
      done(...result);
    });
    const cancelDeadline = this.#ports.process.after(timeoutMs, () => {
      this.#abort(id, 'DEADLINE_EXCEEDED');
    });
    this.#send({ type: 'unary', id, path, timeoutMs, bytes, carried: this.#recorder.inUnary(path, bytes) });
    return { cancel: this.#abort.bind(this, id, 'CANCELLED') };
  }

  pipeline(): RawStream {
    const { process, parameters, runtime } = this.#ports;
    const events = new EventEmitter();
    const window = new SendWindow(parameters.window, () => {
      process.soon(() => events.emit('drain'));
    });
    const id = this.#open(
      (error) => events.emit('status', error ?? localStatus('OK')),
      (bytes) => events.emit('data', bytes),
    );
    runtime.coverage.count('pipeline opened');
    this.#send({ type: 'pipeline', id });
    return Object.assign(events, {
      write: (bytes: Buffer) => {
        this.#send({ type: 'message', id, bytes, read: window.read, carried: this.#recorder.inBatch(bytes) });
        return window.sent();
      },
      end: this.#send.bind(this, { type: 'end', id }),
      cancel: this.#abort.bind(this, id, 'CANCELLED'),
    });
  }

  close(): void {
    this.#closed = true;
    if (this.#state !== 'ready') this.#failAll('Channel closed before call started');
    this.#closeIfUnused();
  }

  #open(ended: UnaryCallback, message?: OpenCall['message']): number {
    const id = ++this.#lastId;
    this.#calls.set(id, { unsent: [], ended, ...(message && { message }) });
    if (!this.isReady() && this.#state === 'failing') this.#failAll(REFUSED);
    return id;
  }

  #send(frame: Extract<ClientFrame, { readonly id: number }>): void {
    const call = this.#calls.get(frame.id);
    if (call !== undefined && this.#state === 'ready') this.#socket?.send(frame);
    else call?.unsent.push(frame);
  }

  #connect(): void {
    if (this.#closed || this.#ports.process.ended) return;
    this.#socket = new SimSocket(this.#ports, this.#node, this.#receive.bind(this));
  }

  #receive(frame: NodeFrame): void {
    switch (frame.type) {
      case 'ready':
        this.#state = 'ready';
        this.#connects++;
        this.#backoffMs = BACKOFF_MS[0];
        for (const { unsent } of this.#calls.values()) for (const each of unsent.splice(0)) this.#socket?.send(each);
        for (const listener of this.#listeners) listener();
        return;
      case 'message':
        frame.read();
        this.#calls.get(frame.id)?.message?.(frame.bytes);
        return;
      case 'status':
        this.#remove(frame.id)?.ended(frame.error ?? null, frame.bytes);
        return;
      case 'close':
        this.#disconnected();
    }
  }

  #disconnected(): void {
    if (this.#state === 'ready') {
      this.#state = 'idle';
      this.#failAll('Connection dropped');
      return;
    }
    const { process, streams } = this.#ports;
    this.#state = 'failing';
    this.#failAll(REFUSED);
    process.after(this.#backoffMs * between(streams('backoff'), 0.8, 1.2), this.#connect.bind(this));
    this.#backoffMs = Math.min(1.6 * this.#backoffMs, BACKOFF_MS[1]);
  }

  #abort(id: number, code: keyof typeof status): void {
    this.#send({ type: 'cancel', id });
    this.#fail(id, localStatus(code));
  }

  #failAll(details: string): void {
    for (const id of this.#calls.keys()) this.#fail(id, localStatus('UNAVAILABLE', details));
  }

  /** grpc-js never reports a status synchronously. */
  #fail(id: number, error: StatusObject): void {
    const call = this.#remove(id);
    if (call === undefined) return;
    this.#ports.process.soon(() => {
      call.ended(error);
    });
  }

  #remove(id: number): OpenCall | undefined {
    const call = this.#calls.get(id);
    this.#calls.delete(id);
    this.#closeIfUnused();
    return call;
  }

  #closeIfUnused(): void {
    if (this.#closed && this.#calls.size === 0) this.#socket?.close();
  }
}

function localStatus(code: keyof typeof status, details = ''): StatusObject {
  return { code: status[code], details, metadata: new Metadata() };
}
