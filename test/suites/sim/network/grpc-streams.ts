/** The two ends of a simulated connection, with the events and the flow control of grpc-js's streams. */
import { EventEmitter } from 'node:events';
import { status } from '@grpc/grpc-js';
import type { NodeId } from '../../../../src/base/ids.js';
import { asBuffer, type IncomingKind } from '../../../../src/server/transport/channel.js';
import type { ClientStream, ServerStream, Status } from '../../../../src/server/transport/platform.js';
import { decodeFrame, numberFrame, partFrame } from '../../../../src/wire/peer/frames.js';
import type { SimRuntime } from '../ports.js';
import type { SimNetwork } from './network.js';
import type { SimProcess } from './process.js';
import type { Stream } from './stream.js';

/** The number of snapshot chunks that fit into a connection whose receiver does not read. */
const CHUNK_WINDOW = 3;

/** The dialling end. The first frame travels with the connect. */
export class SimClientStream extends EventEmitter implements ClientStream {
  readonly #network: SimNetwork;
  readonly #process: SimProcess;
  readonly #to: NodeId;
  readonly #stream: Stream;
  #server: SimServerStream | undefined;
  #dialled = false;
  #greeted = false;
  #unreadChunks = 0;
  /** The callbacks of the writes that have filled the connection. */
  readonly #unflushed: (() => void)[] = [];

  constructor(network: SimNetwork, process: SimProcess, to: NodeId, kind: IncomingKind) {
    super();
    this.#network = network;
    this.#process = process;
    this.#to = to;
    this.#stream = network.createStream(kind, { process, lost: (ending) => this.emit('status', ending) }, to);
    this.#stream.whenDrained('dialer', () => {
      process.run(this.#flush);
    });
  }

  write(frame: Buffer, flushed?: () => void): void {
    if (!this.#process.alive || !this.#stream.isOpen('dialer')) return;
    if (this.#dialled) this.#send(frame);
    else this.#connect(frame);
    if (flushed !== undefined) this.#unflushed.push(flushed);
    this.#flush();
  }

  end(): void {
    this.#stream.send('dialer', () => this.#server?.receive('end'));
  }

  cancel(): void {
    if (this.#process.alive) this.#stream.close('dialer', 'reset', { code: status.CANCELLED, details: 'cancelled' });
  }

  receive(frame: Buffer): void {
    this.emit('data', frame);
    // The transport would only redial, which would hide the bug. The network never damages a frame.
    if (this.#greeted && !this.#stream.isOpen('dialer'))
      throw new Error(`${this.#process.node} rejected a frame of ${this.#to} on its ${this.#stream.kind} stream`);
    this.#greeted = true;
  }

  chunkRead(): void {
    this.#unreadChunks--;
    this.#flush();
  }

  #connect(hello: Buffer): void {
    this.#dialled = true;
    this.#network.connect(this.#stream, this.#to, (process, service) => {
      // A real restore outlasts the dials of the dead members. A new node that got one would wait for a restart.
      if (!this.#process.alive && process.identity === undefined) return;
      const server = new SimServerStream(this.#network.wire.runtime, process, this.#stream, this);
      this.#server = server;
      process.run(() => {
        service.accept(this.#stream.kind, server);
        server.emit('data', hello);
      });
    });
  }

  #send(frame: Buffer): void {
    const { wire, messageFaults } = this.#network;
    const packets = split(frame);
    if (packets.length === wire.parameters.room) wire.runtime.coverage.count('send queue full');
    if (this.#stream.kind === 'snapshot') this.#unreadChunks++;
    const route = `${this.#process.identity ?? ''} ${this.#to}`;
    for (const packet of packets)
      messageFaults.send(this.#stream, route, packet, (each) => this.#server?.receive(each));
  }

  readonly #flush = (): void => {
    const { room } = this.#network.wire.parameters;
    while (this.#unflushed.length > 0 && this.#unreadChunks < CHUNK_WINDOW && this.#stream.inFlight('dialer') < room)
      this.#unflushed.shift()?.();
  };
}

/** The accepting end. Its writes meet no backpressure. */
class SimServerStream extends EventEmitter implements ServerStream {
  readonly #runtime: SimRuntime;
  readonly #process: SimProcess;
  readonly #stream: Stream;
  readonly #client: SimClientStream;
  readonly #unread: (Buffer | 'end')[] = [];
  #paused = false;

  constructor(runtime: SimRuntime, process: SimProcess, stream: Stream, client: SimClientStream) {
    super();
    this.#runtime = runtime;
    this.#process = process;
    this.#stream = stream;
    this.#client = client;
    stream.accept({ process, lost: () => this.emit('cancelled') });
    this.on('error', (ending: Status) => {
      if (ending.details.startsWith('two processes')) runtime.coverage.count('second process refused');
      if (ending.details.startsWith('unresponsive')) runtime.coverage.count('silent process replaced');
      if (ending.details.startsWith('replaced')) runtime.coverage.count('stream replaced');
      // The network never damages a frame, so an invalid one shows a bug.
      if (ending.code === status.INVALID_ARGUMENT)
        throw new Error(`${process.node} rejected a frame: ${ending.details}`);
      stream.close('acceptor', 'flushed', ending);
    });
  }

  write(frame: Buffer, flushed?: () => void): void {
    if (!this.#process.alive) return;
    for (const packet of this.#stream.kind === 'snapshot' ? [frame] : split(frame))
      this.#stream.send(
        'acceptor',
        () => {
          this.#client.receive(packet);
        },
        'inOrder',
        packet.byteLength,
      );
    flushed?.();
  }

  end(): void {
    this.#stream.close('acceptor', 'flushed', { code: status.OK, details: 'OK' });
  }

  pause(): void {
    this.#paused = true;
  }

  resume(): void {
    this.#paused = false;
    if (this.#unread.length === 0) return;
    this.#runtime.scheduler.soon(() => {
      this.#process.run(this.#read);
    });
  }

  getPeer(): string {
    return 'simulated';
  }

  getAuthContext(): ReturnType<ServerStream['getAuthContext']> {
    return {};
  }

  receive(frame: Buffer | 'end'): void {
    this.#unread.push(frame);
    this.#read();
  }

  readonly #read = (): void => {
    while (!this.#paused && this.#stream.isOpen('acceptor')) {
      const frame = this.#unread.shift();
      if (frame === undefined) return;
      if (this.#stream.kind === 'snapshot')
        this.#stream.send('acceptor', () => {
          this.#client.chunkRead();
        });
      if (frame === 'end') this.emit('end');
      else this.emit('data', frame);
    }
  };
}

/** Gives each part of a batch its own frame, so that a delay or a fault can fall between any two messages. */
function split(frame: Buffer): Buffer[] {
  const { parts, numbers } = decodeFrame(frame, 'sent frame');
  if (parts.length + numbers.length <= 1) return [frame];
  return [...parts.map(partFrame), ...numbers.map(numberFrame)].map(asBuffer);
}
