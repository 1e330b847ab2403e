import type { NodeId } from '../../../src/base/ids.js';
import { nextInt, nextUint32 } from '../../../src/base/random.js';
import type { Surroundings } from '../ports.js';
import { type NetworkParameters, SPIKE_FACTOR } from './parameters.js';

/** The directed links between machines, with their latency, partitions and stalls. */
export class Wire {
  readonly surroundings: Surroundings;
  parameters: NetworkParameters;
  /** The blocked links, keyed `from>to`. Each partition of a link gets a unique number. */
  readonly #cuts = new Map<string, number>();
  #lastCut = 0;
  /** The time at which each stalled link recovers, keyed `from>to`. */
  readonly #clogged = new Map<string, number>();
  /** The pipes that hold blocked packets, in the order in which they were first blocked. */
  readonly #waiting = new Set<Pipe>();

  constructor(surroundings: Surroundings, parameters: NetworkParameters) {
    this.surroundings = surroundings;
    this.parameters = parameters;
  }

  /** Returns true with a probability of `perMille` / 1000. */
  chance(perMille: number): boolean {
    return perMille > 0 && nextInt(this.surroundings.random, 0, 999) < perMille;
  }

  /** Draws a number uniformly from the range. */
  between(low: number, high: number): number {
    return low + (nextUint32(this.surroundings.random) / 2 ** 32) * (high - low);
  }

  /** Draws the delay of a packet that is sent now, in milliseconds. */
  delay(from: NodeId, to: NodeId): number {
    const [low, high] = this.parameters.latencyMs;
    const ms = this.between(low, high) * (this.chance(this.parameters.spikeChance) ? SPIKE_FACTOR : 1);
    if (this.#clogged.size === 0) return ms;
    const clogged = (this.#clogged.get(`${from}>${to}`) ?? 0) - this.surroundings.scheduler.now;
    return ms + Math.max(0, clogged);
  }

  /** Draws the time that one end needs to notice an unresponsive peer, in milliseconds. */
  patience(): number {
    const { keepAliveMs } = this.parameters;
    return this.between(keepAliveMs / 2, keepAliveMs);
  }

  isCut(from: NodeId, to: NodeId): boolean {
    return this.#cuts.size > 0 && this.#cuts.has(`${from}>${to}`);
  }

  /**
   * Blocks a link. Returns a function that reports whether this same partition still lasts, or undefined if the link
   * was already blocked.
   */
  cut(from: NodeId, to: NodeId): (() => boolean) | undefined {
    const link = `${from}>${to}`;
    if (this.#cuts.has(link)) return undefined;
    const cut = ++this.#lastCut;
    this.#cuts.set(link, cut);
    return () => this.#cuts.get(link) === cut;
  }

  /** Unblocks a link. The blocked packets are sent again, as TCP would retransmit them. */
  mend(from: NodeId, to: NodeId): void {
    if (!this.#cuts.delete(`${from}>${to}`)) return;
    for (const pipe of [...this.#waiting]) if (pipe.joins(from, to)) pipe.release();
  }

  /** Ends all partitions and stalls. */
  mendAll(): void {
    this.#cuts.clear();
    this.#clogged.clear();
    for (const pipe of [...this.#waiting]) pipe.release();
  }

  /** Stalls a link for `ms`. Packets that are sent meanwhile arrive afterwards. */
  clog(from: NodeId, to: NodeId, ms: number): void {
    this.#clogged.set(`${from}>${to}`, this.surroundings.scheduler.now + ms);
  }

  /** Records whether a pipe holds blocked packets. */
  waits(pipe: Pipe, waiting: boolean): void {
    if (waiting) this.#waiting.add(pipe);
    else this.#waiting.delete(pipe);
  }
}

interface Parcel {
  readonly arrive: () => void;
  /** True for a connect, which needs both directions of the link. */
  readonly connect: boolean;
}

/**
 * How a packet is delivered:
 *
 * - `inOrder`: after all earlier ordered packets.
 * - `alone`: independently, like a datagram. It counts as reordered if it overtakes an earlier packet.
 * - `past`: independently, without being counted and without delaying later packets.
 * - `connect`: in order, as the packet that opens the pipe.
 */
export type Manner = 'inOrder' | 'alone' | 'past' | 'connect';

/** One direction of a connection. As with TCP, a blocked packet waits until the partition ends or the pipe closes. */
export class Pipe {
  /** The number of packets that have been sent but have not arrived. */
  underWay = 0;
  /** Is called after each arrival, when the sender may have room again. */
  drained: (() => void) | undefined;
  readonly #wire: Wire;
  readonly #from: NodeId;
  readonly #to: NodeId;
  /** The ordered packets in flight. Each timer delivers the first one, so rounding of times cannot reorder them. */
  readonly #queue: Parcel[] = [];
  #held: Parcel[] = [];
  #lastAt = 0;
  #closed = false;

  constructor(wire: Wire, from: NodeId, to: NodeId) {
    this.#wire = wire;
    this.#from = from;
    this.#to = to;
  }

  /** Sends a packet, and calls `arrive` when it has arrived. */
  send(arrive: () => void, manner: Manner = 'inOrder'): void {
    if (this.#closed) return;
    const { scheduler, coverage } = this.#wire.surroundings;
    const parcel: Parcel = { arrive, connect: manner === 'connect' };
    const at = scheduler.now + this.#wire.delay(this.#from, this.#to);
    this.underWay++;
    if (manner === 'alone' || manner === 'past') {
      if (manner === 'alone') {
        if (at < this.#lastAt) coverage.count('message reordered');
        this.#lastAt = Math.max(at, this.#lastAt);
      }
      scheduler.after(at - scheduler.now, () => {
        this.#arrived(parcel);
      });
      return;
    }
    this.#lastAt = Math.max(at, this.#lastAt);
    this.#queue.push(parcel);
    scheduler.after(this.#lastAt - scheduler.now, () => {
      const first = this.#queue.shift();
      if (first !== undefined) this.#arrived(first);
    });
  }

  /** Whether the pipe connects these two machines, in either direction. */
  joins(left: NodeId, right: NodeId): boolean {
    return (this.#from === left && this.#to === right) || (this.#from === right && this.#to === left);
  }

  /** Sends the blocked packets again. */
  release(): void {
    this.#wire.waits(this, false);
    const held = this.#held;
    this.#held = [];
    for (const { arrive, connect } of held) {
      this.underWay--;
      this.send(arrive, connect ? 'connect' : 'inOrder');
    }
  }

  /** Drops all packets, including any that are sent later. */
  close(): void {
    this.#closed = true;
    this.#held = [];
    this.#queue.length = 0;
    this.#wire.waits(this, false);
  }

  #arrived(parcel: Parcel): void {
    if (this.#closed) return;
    // The end of a partition releases all blocked packets at once, so this packet cannot overtake one that is held.
    if (this.#isBlocked(parcel)) {
      this.#held.push(parcel);
      this.#wire.waits(this, true);
      return;
    }
    this.underWay--;
    parcel.arrive();
    this.drained?.();
  }

  #isBlocked({ connect }: Parcel): boolean {
    return this.#wire.isCut(this.#from, this.#to) || (connect && this.#wire.isCut(this.#to, this.#from));
  }
}
