/** Faults that leave a machine's link half working. They reach its connections to peers and to clients alike. */
import type { NodeId } from '../../../../src/base/ids.js';
import type { IncomingKind } from '../../../../src/server/transport/channel.js';
import type { SimRuntime } from '../ports.js';
import { chance } from '../random.js';

/** TCP's first timeout before it sends a lost packet again, in milliseconds. Each further loss doubles it. */
const RETRANSMIT_MS = 200;
/** The headers of a packet, and the framing of HTTP/2 and gRPC. */
const OVERHEAD_BYTES = 80;
const PACKET_BYTES = 1_400;
/** TCP divides a slow link among its busy connections, of which a node has about this many. */
export const SHARING_CONNECTIONS = 3;

/** What is wrong with one machine's link, or with one direction between two machines. */
export type Impairment =
  /** As with a wrong MTU, no message above `maxBytes` arrives. With `sparesClients`, only the peers are affected. */
  | { readonly type: 'size'; readonly maxBytes: number; readonly sparesClients: boolean }
  /** No message of this kind of stream arrives, even on a new connection. */
  | { readonly type: 'stream'; readonly kind: IncomingKind | 'client' }
  /** No connect arrives, but connections that were dialled in the other direction work. */
  | { readonly type: 'dial' }
  | { readonly type: 'delay'; readonly ms: number }
  /** With `kind`, only that kind of stream is slow. */
  | { readonly type: 'bandwidth'; readonly bytesPerSecond: number; readonly kind?: IncomingKind }
  | { readonly type: 'loss'; readonly perMille: number }
  | { readonly type: 'flapping'; readonly upMs: number; readonly downMs: number };

/** One direction of a connection. */
export interface Flow {
  /** The nodes at its ends. A client's connection has one. */
  readonly nodes: readonly NodeId[];
  readonly kind: string;
  /** The time until which a slow link is busy with its earlier messages. */
  busyUntil: number;
}

/** The impaired links of a run. */
export class Impairments {
  readonly #runtime: SimRuntime;
  readonly #byNode = new Map<NodeId, Impairment>();
  /** By `from>to`. */
  readonly #byLink = new Map<string, Impairment>();
  /** By `from>to`. A capacity is no fault, and outlasts {@link clear}. */
  readonly #capacities = new Map<string, Impairment>();

  constructor(runtime: SimRuntime) {
    this.#runtime = runtime;
  }

  /** Impairs the link of `node` until {@link clear}. */
  set(node: NodeId, impairment: Impairment): void {
    this.#runtime.trace(`impair ${node} ${JSON.stringify(impairment)}`);
    this.#byNode.set(node, impairment);
  }

  /** Impairs what `from` sends to `to`, until {@link clear}. */
  setLink(from: NodeId, to: NodeId, impairment: Impairment): void {
    this.#runtime.trace(`impair ${from}>${to} ${JSON.stringify(impairment)}`);
    this.#byLink.set(`${from}>${to}`, impairment);
  }

  /** Limits what `from` can send to `to`, for the rest of the run. */
  setCapacity(from: NodeId, to: NodeId, bytesPerSecond: number): void {
    this.#capacities.set(`${from}>${to}`, { type: 'bandwidth', bytesPerSecond });
  }

  blocksDial(from: NodeId, to: NodeId): boolean {
    return this.#byLink.size > 0 && this.#byLink.get(`${from}>${to}`)?.type === 'dial';
  }

  clear(): void {
    this.#byLink.clear();
    this.#byNode.clear();
  }

  /** Returns the further delay of a message that is sent now. With Infinity, it blocks its connection for good. */
  delayMs(flow: Flow, bytes: number): number {
    if (this.#byNode.size + this.#byLink.size + this.#capacities.size === 0) return 0;
    const link = flow.nodes.join('>');
    const ofNodes = flow.nodes.map((node) => this.#byNode.get(node));
    const impairments = [...ofNodes, this.#byLink.get(link)].filter((each) => each !== undefined);
    const capacity = this.#capacities.get(link);
    if (capacity !== undefined && !impairments.some(({ type }) => type === 'bandwidth')) impairments.push(capacity);
    return impairments.reduce((sum, impairment) => sum + this.#delayBy(impairment, flow, bytes + OVERHEAD_BYTES), 0);
  }

  #delayBy(impairment: Impairment, flow: Flow, bytes: number): number {
    const { scheduler, random } = this.#runtime;
    switch (impairment.type) {
      case 'size':
        return bytes > impairment.maxBytes && !(impairment.sparesClients && flow.kind === 'client') ? Infinity : 0;
      case 'stream':
        return flow.kind === impairment.kind ? Infinity : 0;
      case 'dial':
        return 0;
      case 'delay':
        return impairment.ms;
      case 'bandwidth': {
        if (flow.kind !== (impairment.kind ?? flow.kind)) return 0;
        const sendingMs = (1_000 * bytes * SHARING_CONNECTIONS) / impairment.bytesPerSecond;
        flow.busyUntil = Math.max(flow.busyUntil, scheduler.now) + sendingMs;
        return flow.busyUntil - scheduler.now;
      }
      case 'loss': {
        const packets = Array.from({ length: Math.ceil(bytes / PACKET_BYTES) });
        return Math.max(...packets.map(() => untilRetransmitted(() => chance(random, impairment.perMille))));
      }
      case 'flapping': {
        const { upMs, downMs } = impairment;
        return untilRetransmitted((afterMs) => (scheduler.now + afterMs) % (upMs + downMs) < downMs);
      }
    }
  }
}

/** Returns after how long TCP makes the first attempt that is not lost. */
function untilRetransmitted(isLost: (afterMs: number) => boolean): number {
  let afterMs = 0;
  for (let timeoutMs = RETRANSMIT_MS; isLost(afterMs); timeoutMs *= 2) {
    afterMs += timeoutMs;
    // The keepalive has ended the connection by then.
    if (afterMs > 10_000) return Infinity;
  }
  return afterMs;
}
