import { assert } from '../../../src/base/assert.js';
import type { NodeId } from '../../../src/base/ids.js';
import type { Message } from '../../../src/raft/types.js';
import type { CallId, CallResult, Hello } from '../../../src/replica/types.js';
import { helloProblem } from '../../../src/transport/handshake.js';
import type { Packed } from './codec.js';
import type { DialOwner, Network } from './dialling.js';
import { Incoming, type StreamHandler } from './incoming-stream.js';
import type { Part } from './part.js';
import type { SimProcess } from './process.js';
import { SnapshotReceiver } from './receiver.js';
import type { Stream } from './stream.js';

/** The interval and the number of the checks for a sign of life from a node's older process. */
const CHALLENGE_STEP_MS = 50;
const CHALLENGE_STEPS = 10;

/** The streams that peers have opened to one process. Simulates `src/transport/peer-server.ts` and its handlers. */
export class IncomingStreams {
  readonly receivers = new Map<NodeId, SnapshotReceiver>();
  readonly #network: Network;
  readonly #process: SimProcess;
  /** Is called when a node dials this process, so that the links to that node can end their backoff. */
  readonly #wake: (node: NodeId) => void;
  readonly #admitted = new Map<Stream, Incoming>();
  /** The control stream of each peer. It carries Raft replies to a peer that this process has no open stream to. */
  readonly #callers = new Map<NodeId, Incoming>();
  readonly #forwarded = new Map<NodeId, ForwardedStream>();

  constructor(network: Network, process: SimProcess, wake: (node: NodeId) => void) {
    this.#network = network;
    this.#process = process;
    this.#wake = wake;
  }

  /** Handles the hello on an accepted connection. */
  onHello(stream: Stream, hello: Packed<Hello>, owner: DialOwner): void {
    if (!stream.isOpen('acceptor')) return;
    const incoming = new Incoming(stream, hello(), owner);
    stream.accept({
      process: this.#process,
      lost: () => {
        this.#finish(incoming, false);
      },
    });
    this.#validate(incoming);
  }

  /** Handles a part. It is ignored if the stream has ended or has not been admitted. */
  onPart(stream: Stream, part: Part): void {
    const incoming = this.#admitted.get(stream);
    if (incoming === undefined) return;
    incoming.frames++;
    incoming.handler?.frame(part);
  }

  /** Sends the result of a forwarded call back. */
  sendResult(to: NodeId, id: CallId, result: CallResult): void {
    this.#forwarded.get(to)?.sendResult(id, result);
  }

  /** Sends a Raft reply over the control stream that its recipient opened. Returns false if there is no such stream. */
  sendReply(message: Message): boolean {
    const caller = this.#callers.get(message.to.node);
    if (caller === undefined) return false;
    this.#network.wire.runtime.coverage.count('answered over the stream of the asker');
    const packed = this.#network.codec.message(message);
    caller.sendBack(() => {
      caller.owner.message?.(packed);
    });
    return true;
  }

  /** Ends a stream and notifies its handler. */
  end(incoming: Incoming, reason: string, replaced = false): void {
    if (incoming.closed) return;
    incoming.stream.close('acceptor', 'flushed', reason);
    this.#finish(incoming, replaced);
  }

  #validate(incoming: Incoming): void {
    const { hello } = incoming;
    const problem = helloProblem(this.#process.hello, hello);
    if (problem !== undefined) {
      this.end(incoming, problem);
      return;
    }
    const rivals = this.#streamsOf(hello.node).filter((each) => each.hello.boot !== hello.boot);
    if (rivals.length === 0) this.#admit(incoming);
    else this.#challenge(incoming, rivals);
  }

  #streamsOf(node: NodeId): Incoming[] {
    return [...this.#admitted.values()].filter(({ hello }) => hello.node === node);
  }

  /**
   * Decides between two processes that claim to be the same node. Admitting both could let one voter vote twice. The
   * older process stays if it shows a sign of life; otherwise the new one replaces it.
   */
  #challenge(incoming: Incoming, rivals: readonly Incoming[]): void {
    const before = rivals.map(({ frames }) => frames);
    for (const rival of rivals) if (rival.kind !== 'snapshot') rival.sendBack(() => rival.owner.challenged?.());
    let steps = 0;
    const check = (): void => {
      steps++;
      if (incoming.closed) return;
      const responded = rivals.some(({ frames }, at) => frames !== before[at]);
      const gone = rivals.every(({ closed: ended }) => ended);
      if (!responded && !gone && steps < CHALLENGE_STEPS) {
        this.#process.after(CHALLENGE_STEP_MS, check);
        return;
      }
      const { coverage } = this.#network.wire.runtime;
      if (responded) {
        coverage.count('second process refused');
        this.end(incoming, 'another process is already running as this node');
        return;
      }
      if (!gone) coverage.count('silent process replaced');
      for (const rival of rivals) this.end(rival, 'did not respond, and was replaced by a newer process of this node');
      // Another new process may have been admitted meanwhile.
      this.#validate(incoming);
    };
    this.#process.after(CHALLENGE_STEP_MS, check);
  }

  #admit(incoming: Incoming): void {
    const { hello, kind } = incoming;
    for (const older of this.#streamsOf(hello.node))
      if (older.kind === kind && older.hello.boot === hello.boot) {
        this.#network.wire.runtime.coverage.count(`${kind} stream replaced`);
        this.end(older, 'replaced by a newer stream of this node', true);
      }
    this.#admitted.set(incoming.stream, incoming);
    const { node, directory, boot, format } = hello;
    this.#process.emit({ type: 'hello', node, directory, boot, format });
    this.#wake(node);
    incoming.handler = this.#handlerOf(incoming);
    if (kind === 'control') this.#callers.set(node, incoming);
    const ownHello = this.#network.codec.hello(this.#process.hello);
    incoming.sendBack(() => {
      incoming.owner.admitted(ownHello);
    });
  }

  #handlerOf(incoming: Incoming): StreamHandler {
    const { hello, kind } = incoming;
    switch (kind) {
      case 'control':
      case 'append':
        return messageStream(this.#process, hello);
      case 'forward': {
        const stream = new ForwardedStream(this.#network, this.#process, incoming, () => {
          if (this.#forwarded.get(hello.node) === stream) this.#forwarded.delete(hello.node);
        });
        this.#forwarded.set(hello.node, stream);
        return stream;
      }
      case 'snapshot': {
        const receiver = new SnapshotReceiver(
          this.#network,
          this.#process,
          incoming,
          (reason) => {
            this.end(incoming, reason);
          },
          () => {
            if (this.receivers.get(hello.node) === receiver) this.receivers.delete(hello.node);
          },
        );
        this.receivers.set(hello.node, receiver);
        return receiver;
      }
    }
  }

  #finish(incoming: Incoming, replaced: boolean): void {
    if (incoming.closed) return;
    incoming.closed = true;
    this.#admitted.delete(incoming.stream);
    const { node } = incoming.hello;
    if (this.#callers.get(node) === incoming) this.#callers.delete(node);
    incoming.handler?.ended(replaced);
  }
}

/** Returns the handler for Raft messages. Each message must come from the member that the hello named. */
function messageStream(process: SimProcess, hello: Hello): StreamHandler {
  return {
    frame(part) {
      if (part.type !== 'message') return;
      const message = part.packed();
      const { from, to, type } = message;
      assert(
        from.node === hello.node && from.directory === hello.directory && to.node === process.node,
        () =>
          `a message from ${from.node}/${from.directory} to ${to.node} arrived on the stream from ${hello.node}/${hello.directory} to ${process.node}`,
      );
      assert(type !== 'installSnapshot', 'a snapshot must arrive in chunks on its own connection');
      process.emit({ type: 'message', message });
    },
    ended(replaced) {
      if (!replaced) process.emit({ type: 'streamEnded', node: hello.node });
    },
  };
}

/** Receives the calls that a peer forwards, and returns their results. */
class ForwardedStream implements StreamHandler {
  readonly #network: Network;
  readonly #process: SimProcess;
  readonly #incoming: Incoming;
  readonly #onEnd: () => void;
  /** The calls on this stream that await a result. The result of a call from an older stream must not be sent here. */
  readonly #open = new Set<CallId>();

  constructor(network: Network, process: SimProcess, incoming: Incoming, ended: () => void) {
    this.#network = network;
    this.#process = process;
    this.#incoming = incoming;
    this.#onEnd = ended;
  }

  frame(part: Part): void {
    const { node } = this.#incoming.hello;
    if (part.type === 'call') {
      const call = part.packed();
      this.#open.add(call.id);
      this.#process.emit({ type: 'forwarded', from: node, ...call });
    } else if (part.type === 'cancel') {
      const id = part.packed();
      if (this.#open.delete(id)) this.#process.emit({ type: 'forwardCancelled', from: node, id });
    }
  }

  ended(): void {
    this.#onEnd();
    this.#process.emit({ type: 'forwarderLost', node: this.#incoming.hello.node });
  }

  /** Sends a result back. Does nothing if the call came on another stream or was cancelled. */
  sendResult(id: CallId, result: CallResult): void {
    if (!this.#open.delete(id)) return;
    const packed = this.#network.codec.result({ id, result });
    this.#incoming.sendBack(() => {
      this.#incoming.owner.result?.(packed);
    });
  }
}
