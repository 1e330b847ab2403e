import type { NodeId } from '../../../../src/base/ids.js';
import type { Random } from '../../../../src/base/random.js';
import type { SimRuntime } from '../ports.js';
import { between, chance, split, type Streams } from '../random.js';
import { type Flow, Impairments } from './impairments.js';
import { type NetworkParameters, SPIKE_FACTOR } from './parameters.js';

/** The directed links between machines, with their latency, partitions and stalls. */
export class Wire {
  readonly runtime: SimRuntime;
  readonly impairments: Impairments;
  parameters: NetworkParameters;
  /** The blocked links, keyed `from>to`. Each partition of a link gets a unique number. */
  readonly #partitions = new Map<string, number>();
  #lastPartition = 0;
  /** The time at which each stalled link recovers, keyed `from>to`. */
  readonly #stalledUntil = new Map<string, number>();
  /** The pipes that hold blocked packets, in the order in which they were first blocked. */
  readonly #waiting = new Set<Pipe>();
  readonly #streams: Streams;

  constructor(runtime: SimRuntime, parameters: NetworkParameters) {
    this.runtime = runtime;
    this.#streams = split(runtime.random);
    this.parameters = parameters;
    this.impairments = new Impairments({ ...runtime, random: this.#streams('impairments') });
  }

  /** Returns the random stream that one direction of a link has for `purpose`. */
  randomOf(from: NodeId, to: NodeId, purpose: string): Random {
    return this.#streams(`${from}>${to} ${purpose}`);
  }

  /** Draws the delay of a packet that is sent now, in milliseconds. */
  delay(from: NodeId, to: NodeId, random: Random): number {
    const [low, high] = this.parameters.latencyMs;
    const ms = between(random, low, high) * (chance(random, this.parameters.spikeChance) ? SPIKE_FACTOR : 1);
    if (this.#stalledUntil.size === 0) return ms;
    const stallMs = (this.#stalledUntil.get(`${from}>${to}`) ?? 0) - this.runtime.scheduler.now;
    return ms + Math.max(0, stallMs);
  }

  /** Draws the time that one end needs to notice an unresponsive peer, in milliseconds. */
  keepAliveTimeout(random: Random): number {
    const { keepAliveMs } = this.parameters;
    return between(random, keepAliveMs / 2, keepAliveMs);
  }

  isPartitioned(from: NodeId, to: NodeId): boolean {
    return this.#partitions.size > 0 && this.#partitions.has(`${from}>${to}`);
  }

  /**
   * Blocks a link. Returns a function that reports whether this same partition still lasts, or undefined if the link
   * was already blocked.
   */
  partition(from: NodeId, to: NodeId): (() => boolean) | undefined {
    const link = `${from}>${to}`;
    if (this.#partitions.has(link)) return undefined;
    const id = ++this.#lastPartition;
    this.#partitions.set(link, id);
    return () => this.#partitions.get(link) === id;
  }

  /** Unblocks a link. The blocked packets are sent again, as TCP would retransmit them. */
  healLink(from: NodeId, to: NodeId): void {
    if (!this.#partitions.delete(`${from}>${to}`)) return;
    for (const pipe of [...this.#waiting]) if (pipe.joins(from, to)) pipe.release();
  }

  /** Ends all partitions, stalls and impairments. */
  healAll(): void {
    this.impairments.clear();
    this.#partitions.clear();
    this.#stalledUntil.clear();
    for (const pipe of [...this.#waiting]) pipe.release();
  }

  /** Stalls a link for `ms`. Packets that are sent meanwhile arrive afterwards. */
  stall(from: NodeId, to: NodeId, ms: number): void {
    this.#stalledUntil.set(`${from}>${to}`, this.runtime.scheduler.now + ms);
  }

  /** Records whether a pipe holds blocked packets. */
  setBlocked(pipe: Pipe, waiting: boolean): void {
    if (waiting) this.#waiting.add(pipe);
    else this.#waiting.delete(pipe);
  }
}

interface Packet {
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
export type Delivery = 'inOrder' | 'alone' | 'past' | 'connect';

/** One direction of a connection. As with TCP, a blocked packet waits until the partition ends or the pipe closes. */
export class Pipe {
  /** The number of packets that have been sent but have not arrived. */
  inFlight = 0;
  /** Is called after each arrival, when the sender may have room again. */
  drained: (() => void) | undefined;
  /** Is called when a message blocks the pipe for good. */
  jammed: (() => void) | undefined;
  readonly #flow: Flow;
  readonly #wire: Wire;
  readonly #from: NodeId;
  readonly #to: NodeId;
  readonly #delays: Random;
  /** The ordered packets in flight. Each timer delivers the first one, so rounding of times cannot reorder them. */
  readonly #queue: Packet[] = [];
  #held: Packet[] = [];
  #lastAt = 0;
  #closed = false;
  #isJammed = false;

  constructor(wire: Wire, from: NodeId, to: NodeId, kind: string) {
    this.#wire = wire;
    this.#from = from;
    this.#to = to;
    this.#flow = { nodes: [from, to], kind, busyUntil: 0 };
    this.#delays = wire.randomOf(from, to, `${kind} delays`);
  }

  /** Sends a packet, and calls `arrive` when it has arrived. */
  send(arrive: () => void, delivery: Delivery = 'inOrder', bytes = 0): void {
    if (this.#closed || this.#isJammed) return;
    const { scheduler, coverage } = this.#wire.runtime;
    const packet: Packet = { arrive, connect: delivery === 'connect' };
    const { impairments } = this.#wire;
    const isDropped = packet.connect && impairments.blocksDial(this.#from, this.#to);
    const impairedMs = isDropped ? Infinity : impairments.delayMs(this.#flow, bytes);
    if (impairedMs === Infinity) {
      this.jam();
      return;
    }
    const at = scheduler.now + this.#wire.delay(this.#from, this.#to, this.#delays) + impairedMs;
    this.inFlight++;
    if (delivery === 'alone' || delivery === 'past') {
      if (delivery === 'alone') {
        if (at < this.#lastAt) coverage.count('message reordered');
        this.#lastAt = Math.max(at, this.#lastAt);
      }
      scheduler.after(at - scheduler.now, () => {
        this.#arrived(packet);
      });
      return;
    }
    this.#lastAt = Math.max(at, this.#lastAt);
    this.#queue.push(packet);
    scheduler.after(this.#lastAt - scheduler.now, () => {
      const first = this.#queue.shift();
      if (first !== undefined) this.#arrived(first);
    });
  }

  /** Drops all later packets, without telling either end. */
  jam(): void {
    this.#isJammed = true;
    this.jammed?.();
  }

  /** Whether the pipe connects these two machines, in either direction. */
  joins(left: NodeId, right: NodeId): boolean {
    return (this.#from === left && this.#to === right) || (this.#from === right && this.#to === left);
  }

  /** Sends the blocked packets again. */
  release(): void {
    this.#wire.setBlocked(this, false);
    const held = this.#held;
    this.#held = [];
    for (const { arrive, connect } of held) {
      this.inFlight--;
      this.send(arrive, connect ? 'connect' : 'inOrder');
    }
  }

  /** Drops all packets, including any that are sent later. */
  close(): void {
    this.#closed = true;
    this.#held = [];
    this.#queue.length = 0;
    this.#wire.setBlocked(this, false);
  }

  #arrived(packet: Packet): void {
    if (this.#closed) return;
    // The end of a partition releases all blocked packets at once, so this packet cannot overtake one that is held.
    if (this.#isBlocked(packet)) {
      this.#held.push(packet);
      this.#wire.setBlocked(this, true);
      return;
    }
    this.inFlight--;
    packet.arrive();
    this.drained?.();
  }

  #isBlocked({ connect }: Packet): boolean {
    return (
      this.#wire.isPartitioned(this.#from, this.#to) || (connect && this.#wire.isPartitioned(this.#to, this.#from))
    );
  }
}
