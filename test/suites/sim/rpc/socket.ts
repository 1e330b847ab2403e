import type { NodeId } from '../../../../src/base/ids.js';
import type { ChannelPorts } from '../clients/client-ports.js';
import type { Flow } from '../network/impairments.js';
import { between, weighted } from '../random.js';
import type { ClientFrame, NodeFrame } from './frames.js';

/** The longest delay before TCP sends a lost segment again, or before an end learns of a reset, in milliseconds. */
const RETRANSMIT_MS = 200;
/** gRPC's keepalive ends a silent connection after this many milliseconds. */
const KEEP_ALIVE_MS = 25_000;

/** A frame in flight. It is delivered once it and all earlier frames of its direction have arrived. */
interface Segment {
  arrived: boolean;
  readonly deliver: () => void;
}

interface Direction extends Flow {
  readonly segments: Segment[];
}

/**
 * One TCP connection from a client process to a node. Each direction delivers a prefix of its frames, in order. A lost
 * frame is sent again, resets the connection, or leaves it silent like a middlebox that has dropped its state.
 */
export class SimSocket {
  readonly #ports: ChannelPorts;
  readonly #node: NodeId;
  readonly #receive: (frame: NodeFrame) => void;
  readonly #toNode: Direction;
  readonly #toClient: Direction;
  readonly #unread: NodeFrame[] = [];
  readonly #unregister: () => void;
  #atNode: ((frame: ClientFrame) => void) | undefined;
  #broken = false;
  #closed = false;

  /** Starts to connect. `receive` gets nothing after a `close` frame or a call of {@link close}. */
  constructor(ports: ChannelPorts, node: NodeId, receive: (frame: NodeFrame) => void) {
    this.#ports = ports;
    this.#node = node;
    this.#receive = receive;
    this.#toNode = { nodes: [node], kind: 'client', busyUntil: 0, segments: [] };
    this.#toClient = { ...this.#toNode, segments: [] };
    // The kernel closes the connections of a process that is killed.
    this.#unregister = ports.process.onEnd(() => {
      this.close();
    });
    this.#transmit(this.#toNode, () => {
      this.#connect();
    });
  }

  send(frame: ClientFrame): void {
    if (!this.#closed) this.#transmit(this.#toNode, () => this.#atNode?.(frame), frame);
  }

  close(): void {
    this.send({ type: 'close' });
    this.#closed = true;
    this.#unregister();
  }

  #connect(): void {
    const { servers, name, links } = this.#ports;
    const respond = (frame: NodeFrame): void => {
      this.#transmit(
        this.#toClient,
        () => {
          this.#atClient(frame);
        },
        frame,
      );
    };
    const server = servers().find(({ node }) => node === this.#node);
    if (server?.listening !== true) {
      respond({ type: 'close' });
      return;
    }
    this.#atNode = server.accept(`${name}:${links.nextPort()}`, respond);
    this.#atNode({ type: 'connect' });
  }

  /** A process that resumes handles its events in random order, so each event reads the oldest frame. */
  #atClient(arrived: NodeFrame): void {
    this.#unread.push(arrived);
    this.#ports.process.deliver(() => {
      const frame = this.#unread.shift();
      if (frame === undefined || this.#closed) return;
      if (frame.type === 'close') {
        this.#closed = true;
        this.#unregister();
      }
      this.#receive(frame);
    });
  }

  #transmit(direction: Direction, deliver: () => void, frame?: ClientFrame | NodeFrame): void {
    if (this.#broken) return;
    const { links, impairments, runtime } = this.#ports;
    const { segments } = direction;
    const segment = { arrived: false, deliver };
    segments.push(segment);
    const arrive = (): void => {
      segment.arrived = true;
      while (!this.#broken && segments[0]?.arrived === true) segments.shift()?.deliver();
    };
    const send = (): void => {
      links.transmit(this.#node, arrive, () => {
        this.#lost(send);
      });
    };
    const bytes = frame !== undefined && 'bytes' in frame ? frame.bytes.byteLength : 0;
    const impairedMs = impairments.delayMs(direction, bytes);
    if (impairedMs === Infinity) {
      runtime.scheduler.after(KEEP_ALIVE_MS, () => {
        this.#break(() => 0, true);
      });
    } else if (impairedMs > 0) runtime.scheduler.after(impairedMs, send);
    else if (links.losesFrame()) this.#lost(send);
    else send();
  }

  #lost(sendAgain: () => void): void {
    if (this.#broken) return;
    const { scheduler, coverage } = this.#ports.runtime;
    const random = this.#ports.streams('sockets');
    const fate = weighted(random, [
      ['delayed', 6],
      ['reset', 3],
      ['silent', 1],
    ] as const);
    coverage.count(`client connection ${fate}`);
    const delayMs = (): number => (fate === 'silent' ? KEEP_ALIVE_MS : between(random, 0, RETRANSMIT_MS));
    if (fate === 'delayed') {
      scheduler.after(delayMs(), sendAgain);
      return;
    }
    this.#break(delayMs, fate === 'silent');
  }

  /** Ends the connection. Each end learns of that after its own `delayMs`. */
  #break(delayMs: () => number, timedOut: boolean): void {
    if (this.#broken) return;
    const { scheduler } = this.#ports.runtime;
    this.#broken = true;
    scheduler.after(delayMs(), () => this.#atNode?.({ type: 'close', timedOut }));
    scheduler.after(delayMs(), () => {
      this.#atClient({ type: 'close' });
    });
  }
}
