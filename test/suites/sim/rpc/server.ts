import { Socket } from 'node:net';
import { ConnectionPool } from '../../../../src/server/connection-pool.js';
import type { Connection } from '../../../../src/server/api/admission/account.js';
import { Admission } from '../../../../src/server/api/admission/admission.js';
import { Backlog, BACKLOG_LIMITS } from '../../../../src/server/api/admission/backlog.js';
import type { StreamMethod, UnaryMethod } from '../../../../src/server/api/admission/call.js';
import type { Clock } from '../../../../src/server/api/admission/clock.js';
import { lifelineMethod } from '../../../../src/server/api/admission/lifeline.js';
import type { HandlerContext } from '../../../../src/server/api/admission/session.js';
import { unaryMethod } from '../../../../src/server/api/admission/unary.js';
import { Pipelines } from '../../../../src/server/api/pipeline/service.js';
import { UNARY_METHODS } from '../../../../src/wire/public/methods.js';
import type { Costs, Handshake } from '../processor.js';
import type { Accept, ClientFrame, NodeFrame, UnaryFrame } from './frames.js';
import { type CallPorts, type SimCall, SimServerStreamCall, SimStreamCall, SimUnaryCall } from './incoming.js';

const NO_EVICTION = { connections: Infinity, idleMs: Infinity, silentMs: Infinity };

/** The process that a {@link SimServer} runs in. */
export interface ServerPorts {
  readonly clock: Clock;
  readonly costs: Costs;
  readonly checksPerSecond: number;
  /** The number of unread responses of a stream that causes backpressure. */
  readonly window: number;
  /** Queues client work on the node's processor. */
  readonly work: (costMs: number, task: () => void) => void;
  /** Queues a handshake in the node's listen backlog. */
  readonly accept: (handshake: Handshake) => void;
  /** Receives unexpected errors. */
  readonly report: (error: unknown) => void;
}

/** The node's end of a connection. */
interface Accepted {
  readonly peer: string;
  readonly send: (frame: NodeFrame) => void;
  readonly calls: Map<number, SimCall>;
  /** Undefined until the handshake. */
  connection?: Connection;
  isDismissed?: boolean;
}

/** Takes the place of a node's gRPC server, in front of the production admission layer and pipeline. */
export class SimServer {
  readonly #ports: ServerPorts;
  readonly #pool: ConnectionPool;
  readonly #admission: Admission;
  readonly #pipelines: Pipelines;
  readonly #lifeline: StreamMethod;
  readonly #methods: ReadonlyMap<string, UnaryMethod>;
  readonly #accepted = new Set<Accepted>();
  #isAccepting = true;

  constructor(context: HandlerContext, ports: ServerPorts) {
    const { clock, report, checksPerSecond } = ports;
    this.#ports = ports;
    this.#pool = new ConnectionPool(
      NO_EVICTION,
      () => clock.nowMs(),
      (reason) => {
        report(new Error(`${context.node} dropped a client connection: ${reason}`));
      },
    );
    const options = { pool: this.#pool, backlog: new Backlog(BACKLOG_LIMITS), authenticates: false, report };
    this.#admission = new Admission(context, { ...options, checksPerSecond }, clock);
    this.#pipelines = new Pipelines(this.#admission);
    this.#lifeline = lifelineMethod(this.#admission);
    this.#methods = new Map(UNARY_METHODS.map((codec) => [codec.path, unaryMethod(this.#admission, codec)]));
  }

  /** Whether no pipelined operation counts as in flight. */
  get idle(): boolean {
    return this.#admission.scheduler.running === 0;
  }

  readonly accept: Accept = (peer, send) => {
    const accepted: Accepted = { peer, send, calls: new Map() };
    if (!this.#isAccepting) {
      send({ type: 'close' });
      return () => undefined;
    }
    this.#accepted.add(accepted);
    return (frame) => {
      const costMs = costOf(frame, this.#ports.costs);
      const isAbandoned = (): boolean => !this.#accepted.has(accepted);
      const complete = (): void => {
        if (!isAbandoned()) this.#receive(accepted, frame);
      };
      if (frame.type === 'connect') this.#ports.accept({ costMs, isAbandoned, complete });
      else this.#ports.work(costMs, complete);
    };
  };

  get isCrowded(): boolean {
    return this.#admission.fleetPace.isCrowded;
  }

  /** Works like `ClientServer.dismissClients`. */
  dismissClients(done: () => void): void {
    this.#isAccepting = false;
    this.#admission.dismissAll({ usesTls: false }, done);
  }

  /** Ends each stream after its last result, because the node is stopping. */
  drain(): void {
    this.#pipelines.close();
  }

  /** Closes all connections, because the process has ended. */
  end(): void {
    for (const { send } of this.#accepted) send({ type: 'close' });
    this.#accepted.clear();
  }

  #receive(accepted: Accepted, frame: ClientFrame): void {
    switch (frame.type) {
      case 'connect': {
        // The socket is never connected. It only identifies the connection, and reports its end.
        const tcp = new Socket();
        this.#pool.admit(tcp);
        accepted.connection = this.#admission.connect(tcp);
        accepted.connection.onDismissal(() => {
          accepted.isDismissed = true;
          this.#closeIfDrained(accepted);
        });
        accepted.send({ type: 'ready' });
        return;
      }
      case 'close':
        this.#accepted.delete(accepted);
        if (frame.timedOut !== true) accepted.connection?.hangUp();
        for (const call of accepted.calls.values()) call.close();
        accepted.connection?.tcp.destroy();
        return;
      case 'unary':
        this.#serveUnary(accepted, frame);
        return;
      case 'lifeline': {
        const { codec } = this.#lifeline;
        const call = this.#open(accepted, frame.id, (ports) => new SimServerStreamCall(ports, codec));
        call.account.requestsEnded();
        this.#lifeline.serve(call, codec.requestDeserialize(frame.bytes));
        return;
      }
      case 'pipeline': {
        const call = this.#open(accepted, frame.id, (ports) => new SimStreamCall(ports, this.#ports.window));
        this.#pipelines.method.serve(call, call);
        return;
      }
      case 'message':
      case 'end': {
        const call = accepted.calls.get(frame.id);
        if (!(call instanceof SimStreamCall)) return;
        if (frame.type === 'message') call.arrived(frame.bytes, frame.carried);
        call.push(frame.type === 'message' ? frame : 'end');
        return;
      }
      case 'cancel':
        accepted.calls.get(frame.id)?.close();
    }
  }

  /** Stands for a GOAWAY. */
  #closeIfDrained(accepted: Accepted): void {
    if (accepted.isDismissed !== true || accepted.calls.size > 0 || !this.#accepted.delete(accepted)) return;
    accepted.send({ type: 'close' });
    accepted.connection?.tcp.destroy();
  }

  #serveUnary(accepted: Accepted, { id, path, timeoutMs, bytes, carried }: UnaryFrame): void {
    const { clock } = this.#ports;
    const method = this.#methods.get(path);
    if (method === undefined) throw new Error(`there is no method ${path}`);
    const call = this.#open(accepted, id, (ports) => new SimUnaryCall(ports, method.codec, clock.unixMs() + timeoutMs));
    call.onClose(clock.after(timeoutMs, call.close.bind(call)));
    call.arrived(bytes, carried);
    call.account.requestsEnded();
    method.serve(call, method.codec.requestDeserialize(bytes));
  }

  #open<C extends SimCall>(accepted: Accepted, id: number, create: (ports: CallPorts) => C): C {
    const { peer, send, calls, connection } = accepted;
    if (connection === undefined) throw new Error(`${peer} sent a call before its handshake`);
    const soon = (task: () => void): unknown => this.#ports.clock.after(0, task);
    const call = create({ id, peer, send, soon, account: connection.openCall() });
    calls.set(id, call);
    call.onClose(() => {
      calls.delete(id);
      this.#closeIfDrained(accepted);
    });
    return call;
  }
}

function costOf({ type }: ClientFrame, { connectionMs, callMs, messageMs }: Costs): number {
  switch (type) {
    case 'connect':
      return connectionMs;
    case 'unary':
    case 'lifeline':
      return callMs + messageMs;
    case 'pipeline':
      return callMs;
    case 'message':
      return messageMs;
    case 'end':
    case 'cancel':
    case 'close':
      return 0;
  }
}
