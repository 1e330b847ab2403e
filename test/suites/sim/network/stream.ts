import { status } from '@grpc/grpc-js';
import type { NodeId } from '../../../../src/base/ids.js';
import type { Random } from '../../../../src/base/random.js';
import type { IncomingKind } from '../../../../src/server/transport/channel.js';
import type { Status } from '../../../../src/server/transport/platform.js';
import { chance } from '../random.js';
import type { SimProcess } from './process.js';
import { type Delivery, Pipe, type Wire } from './wire.js';

const BROKEN: Status = { code: status.UNAVAILABLE, details: 'the connection failed' };

/** The two ends of a stream. */
export type Side = 'dialer' | 'acceptor';

/** One end of a stream. */
export interface End {
  readonly process: SimProcess;
  /** Reports that the other end has gone, or seems to have. Runs at most once, and never after a local close. */
  readonly lost: (reason: Status) => void;
}

/** One connection between two processes, which carries one stream. Holds the state of both ends. */
export class Stream {
  readonly kind: IncomingKind;
  readonly #wire: Wire;
  readonly #onClosed: (stream: Stream) => void;
  readonly #nodes: Readonly<Record<Side, NodeId>>;
  /** The outgoing pipe of each side. */
  readonly #pipes: Readonly<Record<Side, Pipe>>;
  /** The open ends. A process that lost power keeps its end until the other end has noticed. */
  readonly #ends: Record<Side, End | undefined>;

  /** `onClosed` is called once both ends are closed. */
  constructor(wire: Wire, kind: IncomingKind, dialer: End, acceptor: NodeId, onClosed: (stream: Stream) => void) {
    this.kind = kind;
    this.#wire = wire;
    this.#onClosed = onClosed;
    this.#nodes = { dialer: dialer.process.node, acceptor };
    this.#pipes = {
      dialer: new Pipe(wire, dialer.process.node, acceptor, kind),
      acceptor: new Pipe(wire, acceptor, dialer.process.node, kind),
    };
    this.#ends = { dialer, acceptor: undefined };
  }

  /** Returns the random stream that the link from this side has for `purpose`. */
  randomOf(side: Side, purpose: string): Random {
    return this.#wire.randomOf(this.#nodes[side], this.#nodes[otherSide(side)], purpose);
  }

  /** Whether this end has neither closed nor learned that the other end has. */
  isOpen(side: Side): boolean {
    return this.#ends[side] !== undefined;
  }

  /** Returns the number of packets from this side that have not arrived. */
  inFlight(side: Side): number {
    return this.#pipes[side].inFlight;
  }

  /** Calls `drained` whenever a packet from this side has arrived. */
  whenDrained(side: Side, drained: () => void): void {
    this.#pipes[side].drained = drained;
  }

  /** Calls `jammed` when a message blocks one direction for good. */
  whenJammed(jammed: () => void): void {
    this.#pipes.dialer.jammed = this.#pipes.acceptor.jammed = jammed;
  }

  /** Blocks both directions for good. */
  jam(): void {
    this.#pipes.dialer.jam();
    this.#pipes.acceptor.jam();
  }

  /** Whether the stream connects these two machines, in either direction. */
  joins(left: NodeId, right: NodeId): boolean {
    return this.#pipes.dialer.joins(left, right);
  }

  /** Returns the side at which `process` has an open end, if any. */
  sideOf(process: SimProcess): Side | undefined {
    if (this.#ends.dialer?.process === process) return 'dialer';
    return this.#ends.acceptor?.process === process ? 'acceptor' : undefined;
  }

  /** Returns the side on this machine whose process lost power, if any. */
  deadSide(node: NodeId): Side | undefined {
    for (const side of ['dialer', 'acceptor'] as const)
      if (this.#nodes[side] === node && this.#ends[side]?.process.alive === false) return side;
    return undefined;
  }

  /** Whether either side is on this machine. */
  touches(node: NodeId): boolean {
    return this.#nodes.dialer === node || this.#nodes.acceptor === node;
  }

  /** Sends the connect. `arrived` is called when it reaches the other machine, before any process there sees it. */
  connect(arrived: () => void): void {
    this.#pipes.dialer.send(arrived, 'connect');
  }

  /** Attaches the accepting process. */
  accept(end: End): void {
    this.#ends.acceptor = end;
  }

  /** Makes the accepting machine refuse the connection. */
  refuse(): void {
    this.#pipes.acceptor.send(() => {
      this.#lose('dialer', BROKEN);
    });
  }

  /** Sends a packet. On arrival `task` runs in the process at the other end, if that end is still open. */
  send(from: Side, task: () => void, delivery: Delivery = 'inOrder', bytes = 0): void {
    const to = otherSide(from);
    this.#pipes[from].send(
      () => {
        this.#runAt(to, task);
      },
      delivery,
      bytes,
    );
  }

  /** Closes this end and notifies the other. After a `reset`, packets in flight may be lost. */
  close(side: Side, how: 'flushed' | 'reset', reason = BROKEN): void {
    if (this.#ends[side] === undefined) return;
    this.#ends[side] = undefined;
    this.notifyClosed(side, how, reason);
    this.#settle();
  }

  /** Sends the end opposite `side` a notice that the stream has ended. */
  notifyClosed(side: Side, how: 'flushed' | 'reset', reason = BROKEN): void {
    const other = otherSide(side);
    if (this.#ends[other] === undefined) return;
    const lose = (): void => {
      this.#lose(other, reason);
    };
    // A reset may overtake packets in flight, which are then lost.
    this.#pipes[side].send(lose, how === 'reset' && chance(this.randomOf(side, 'resets'), 500) ? 'past' : 'inOrder');
  }

  /** Resets the connection from outside. Both ends are notified after the usual latency. */
  reset(): void {
    this.notifyClosed('dialer', 'reset');
    this.notifyClosed('acceptor', 'reset');
  }

  /** Like {@link reset}, but both ends are notified at once and all packets in flight are lost. */
  sever(): void {
    this.#lose('dialer', BROKEN);
    this.#lose('acceptor', BROKEN);
  }

  /** Closes this end because its keepalive has timed out. */
  timeOut(side: Side): void {
    this.#runAt(side, (end) => {
      this.#wire.runtime.coverage.count('stream ended by keep-alive');
      this.#ends[side] = undefined;
      this.notifyClosed(side, 'reset');
      end.lost(BROKEN);
      this.#settle();
    });
  }

  #lose(side: Side, reason: Status): void {
    this.#runAt(side, (end) => {
      this.#ends[side] = undefined;
      end.lost(reason);
      this.#settle();
    });
  }

  /** Runs `task` in the process at this end, if the end is still open when the process runs. */
  #runAt(side: Side, task: (end: End) => void): void {
    this.#ends[side]?.process.run(() => {
      const end = this.#ends[side];
      if (end !== undefined) task(end);
    });
  }

  #settle(): void {
    const { dialer, acceptor } = this.#ends;
    if (dialer?.process.alive === true || acceptor?.process.alive === true) return;
    this.#pipes.dialer.close();
    this.#pipes.acceptor.close();
    this.#onClosed(this);
  }
}

/** Returns the opposite side. */
export function otherSide(side: Side): Side {
  return side === 'dialer' ? 'acceptor' : 'dialer';
}
