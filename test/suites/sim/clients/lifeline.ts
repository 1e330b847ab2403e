import type { NodeId, RequestId } from '../../../../src/base/ids.js';
import type { LifelineCall } from '../../../../src/base/lifeline.js';
import { encodeCall } from '../../../../src/wire/public/methods.js';
import type { LifelineChecker } from '../checkers/lifelines.js';
import type { Server } from '../ports.js';
import { between } from '../random.js';
import type { SimProxy } from '../rpc/proxy.js';
import { SimSocket } from '../rpc/socket.js';
import { principalOf } from './channel.js';
import type { ChannelPorts } from './client-ports.js';

/** A client gives up an attempt that has no message after this time. */
export const FIRST_MESSAGE_MS = 3_000;
const SILENCE_MS = 25_000;
const RETRY_MS = [250, 8_000] as const;

/** The identity of a lifeline, and its way to the nodes. */
export interface LifelineOptions {
  readonly id: RequestId;
  readonly route: string;
  readonly firstNode: NodeId;
  readonly proxy: SimProxy;
  readonly checker: LifelineChecker;
}

/** One attempt. */
interface Stream {
  readonly call: LifelineCall;
  /** The number of messages that the node has sent and the client has not read. */
  unread: number;
  gaveUp: boolean;
}

/** Keeps a lifeline open. Unlike our clients, it closes a silent stream, so it needs every rule of the node. */
export class SimLifeline {
  /** The node of the current attempt. */
  node: NodeId;
  /** Whether the current attempt has had a message. */
  confirmed = false;
  /** Called when a confirmed stream breaks. */
  onBreak: () => void = () => undefined;
  /** Called when an attempt has its connection, and sends its request. */
  onRequest: () => void = () => undefined;
  readonly id: RequestId;
  readonly #ports: ChannelPorts;
  readonly #options: LifelineOptions;
  #number = 0;
  #resumed = false;
  #backoffMs: number = RETRY_MS[0];

  constructor(ports: ChannelPorts, options: LifelineOptions) {
    this.#ports = ports;
    this.#options = options;
    this.id = options.id;
    this.node = options.firstNode;
    this.#open();
  }

  #open(): void {
    const { id, route, proxy } = this.#options;
    const { process, servers, runtime } = this.#ports;
    const number = ++this.#number;
    const call = { type: 'lifeline', step: 'opened', id, number, route, resumed: this.#resumed } as const;
    const stream: Stream = { call, unread: 0, gaveUp: false };
    const end = (isBreak: boolean): void => {
      cancelTimeout();
      socket.close();
      this.#retry(isBreak);
    };
    const giveUp = (): void => {
      runtime.coverage.count('lifeline given up');
      stream.gaveUp = true;
      end(true);
    };
    let cancelTimeout = process.after(FIRST_MESSAGE_MS, giveUp);
    const ports = { ...this.#ports, servers: () => servers().map((each) => proxy.before(this.#tap(each, stream))) };
    const socket = new SimSocket(ports, this.node, ({ type }) => {
      if (type === 'ready') {
        socket.send({ type: 'lifeline', id: 1, bytes: encodeCall(call) });
        this.onRequest();
      } else if (type === 'message') {
        stream.unread--;
        this.confirmed = true;
        this.#resumed = false;
        this.#backoffMs = RETRY_MS[0];
        cancelTimeout();
        cancelTimeout = process.after(SILENCE_MS, giveUp);
      } else end(type === 'close');
    });
  }

  #retry(isBreak: boolean): void {
    const { process, servers, runtime } = this.#ports;
    const nodes = servers().map(({ node }) => node);
    const atOnce = isBreak && this.confirmed;
    const delayMs = (isBreak ? RETRY_MS[0] : this.#backoffMs) * between(runtime.random, 0.5, 1);
    if (!isBreak) {
      runtime.coverage.count('lifeline ended by its node');
      this.#backoffMs = Math.min(2 * this.#backoffMs, RETRY_MS[1]);
    }
    this.node = nodes[(nodes.indexOf(this.node) + 1) % nodes.length] ?? this.node;
    this.confirmed = false;
    this.#resumed ||= isBreak;
    process.after(atOnce ? 0 : delayMs, this.#open.bind(this));
    if (atOnce) this.onBreak();
  }

  /** Tells the checker the true cause of a close, when that reaches the node's machine. */
  #tap(server: Server, stream: Stream): Server {
    return {
      node: server.node,
      listening: server.listening,
      call: server.call.bind(server),
      watch: server.watch.bind(server),
      accept: (peer, toClient) => {
        let endedByNode = false;
        const toNode = server.accept(peer, (frame) => {
          if (frame.type === 'message') stream.unread++;
          else if (frame.type !== 'ready') endedByNode = true;
          toClient(frame);
        });
        return (frame) => {
          const nodeWasSilent = stream.gaveUp && stream.unread === 0;
          if (frame.type === 'close' && frame.timedOut !== true && !endedByNode && !nodeWasSilent)
            this.#options.checker.broke(principalOf(this.#ports.name), stream.call);
          toNode(frame);
        };
      },
    };
  }
}
