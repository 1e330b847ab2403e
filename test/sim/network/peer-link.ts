import { assert } from '../../../src/base/assert.js';
import type { NodeId } from '../../../src/base/ids.js';
import type { Event } from '../../../src/replica/types.js';
import { CONNECT_TIMEOUT_MS, type StreamKind } from '../../../src/transport/channel.js';
import { ForwardIds } from '../../../src/transport/forward-ids.js';
import { helloProblem } from '../../../src/transport/handshake.js';
import { backoffMs, type LinkPhase, type LinkSignal, transition } from '../../../src/transport/peer-link.js';
import type { ForwardedResult } from '../../../src/wire/peer/forward.js';
import type { Packed } from './codec.js';
import type { Dialled, Network } from './dialling.js';
import type { Part } from './part.js';
import type { SimProcess } from './process.js';

/**
 * Keeps one outgoing stream to one peer open, and redials it when it ends. Simulates `src/transport/peer-link.ts`, with
 * the same state machine and the same events.
 */
export class SimPeerLink {
  readonly #network: Network;
  readonly #process: SimProcess;
  readonly #to: NodeId;
  readonly #kind: StreamKind;
  readonly #lost: Event;
  /** Only the forward link uses these ids. */
  readonly forwarded: ForwardIds;
  #phase: LinkPhase = { type: 'idle' };
  #dial: Dialled | undefined;
  #cancelTimer: (() => void) | undefined;
  #queue: Part[] = [];
  #dropped = false;

  constructor(network: Network, process: SimProcess, to: NodeId, kind: StreamKind) {
    this.#network = network;
    this.#process = process;
    this.#to = to;
    this.#kind = kind;
    this.forwarded = new ForwardIds(process.hello.boot);
    this.#lost = kind === 'forward' ? { type: 'forwardLost', node: to } : { type: 'unreachable', node: to };
  }

  /** Starts dialling. */
  start(): void {
    this.#signal('start');
  }

  /** Closes the stream, drops the pending parts, and stops dialling until the next {@link start}. */
  suspend(): void {
    this.#signal('suspend');
  }

  get isOpen(): boolean {
    return this.#phase.type === 'open';
  }

  /** Ends the backoff early, because the peer has just dialled this process. */
  wake(): void {
    this.#signal('wake');
  }

  /** Queues a part until the stream is open and has room. Returns false if the link is idle or the queue is full. */
  send(part: Part): boolean {
    if (this.#phase.type === 'idle') return false;
    if (this.#queue.length >= this.#network.wire.parameters.room) {
      this.#network.wire.runtime.coverage.count('dropped for lack of room');
      this.#dropped = true;
      return false;
    }
    this.#queue.push(part);
    this.#flush();
    return true;
  }

  #signal(signal: LinkSignal): void {
    const before = this.#phase;
    const after = transition(before, signal);
    if (after === before) return;
    this.#phase = after;
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
    if (after.type !== 'open') this.#drop(before.type === 'open');
    if (after.type === 'connecting') this.#connect();
    else if (after.type === 'open') this.#flush();
    else if (after.type === 'backoff') {
      this.#cancelTimer = this.#process.after(backoffMs(after.failures), () => {
        this.#signal('retry');
      });
    }
  }

  /** Closes the stream and drops the queued parts. At the end of a backoff, they are kept for the new dial instead. */
  #drop(wasOpen: boolean): void {
    const dial = this.#dial;
    this.#dial = undefined;
    dial?.stream.close('dialer', 'reset', 'closed by the dialler');
    if (dial === undefined && this.#phase.type === 'connecting') return;
    const waiting = this.#dropped || this.#queue.length > 0;
    this.#queue = [];
    this.#dropped = false;
    if (!wasOpen && !waiting) return;
    if (this.#kind === 'forward') this.#network.wire.runtime.coverage.count('forward lost');
    this.forwarded.clear();
    this.#process.emit(this.#lost);
  }

  #connect(): void {
    const dial: Dialled = this.#network.dial(this.#process, this.#to, this.#kind, {
      admitted: (packed) => {
        if (this.#dial !== dial) return;
        if (helloProblem(this.#process.hello, packed(), this.#to) === undefined) this.#signal('accepted');
        else this.#signal('ended');
      },
      result: (packed) => {
        if (this.#dial === dial) this.#onResult(packed);
      },
      message: (packed) => {
        if (this.#dial === dial) this.#process.emit({ type: 'message', message: packed() });
      },
      challenged: () => {
        if (this.#dial === dial && this.#phase.type === 'open') dial.send({ type: 'nothing' });
      },
      lost: () => {
        if (this.#dial === dial) this.#signal('ended');
      },
    });
    this.#dial = dial;
    dial.stream.whenDrained('dialer', () => {
      this.#process.run(() => {
        if (this.#dial === dial) this.#flush();
      });
    });
    this.#cancelTimer = this.#process.after(CONNECT_TIMEOUT_MS, () => {
      this.#signal('stuck');
    });
  }

  #onResult(packed: Packed<ForwardedResult>): void {
    assert(this.#kind === 'forward', () => `the result of a forwarded call arrived on the ${this.#kind} stream`);
    const { id: number, result } = packed();
    const id = this.forwarded.returned(number);
    if (id !== undefined) this.#process.emit({ type: 'forwardResult', from: this.#to, id, result });
  }

  #flush(): void {
    const dial = this.#dial;
    if (dial === undefined || this.#phase.type !== 'open') return;
    let sent = 0;
    for (const part of this.#queue) {
      if (dial.stream.inFlight('dialer') >= this.#network.wire.parameters.room) break;
      dial.send(part);
      sent++;
    }
    if (sent > 0) this.#queue = this.#queue.slice(sent);
    if (this.#queue.length > 0 || !this.#dropped) return;
    this.#dropped = false;
    // A forwarded call that did not fit has already failed with OVERLOADED.
    if (this.#kind !== 'forward') this.#process.emit(this.#lost);
  }
}
