import type { Socket } from 'node:net';
import type { ConnectionPool } from '../../connection-pool.js';
import { failure, type Failure } from '../../../base/errors.js';
import { NODE_CHECKS_PER_SECOND } from '../../../base/protocol-times.js';
import type { Caller } from '../access/identity.js';
import { type Connection, openConnection } from './account.js';
import type { Backlog } from './backlog.js';
import { type IncomingCall, type StreamingCall, UNEXPECTED } from './call.js';
import { type Clock, SYSTEM_CLOCK } from './clock.js';
import { dismissGradually } from './dismissal.js';
import { FleetPace } from './fleet-pace.js';
import { Intake } from './intake.js';
import type { CallMeter } from './meter.js';
import { StreamScheduler } from './scheduler.js';
import { type HandlerContext, Session } from './session.js';

const INTAKE_FULL = failure(
  'OVERLOADED',
  'too many large requests of this connection wait to be decoded; send fewer at a time',
);

/** The settings of an {@link Admission}. */
export interface AdmissionOptions {
  readonly pool: ConnectionPool;
  readonly backlog: Backlog;
  /** Whether every client must present a certificate. */
  readonly authenticates: boolean;
  /** The simulator scales this budget down with its fleet. */
  readonly checksPerSecond?: number;
  /** Receives unexpected errors. */
  readonly report: (error: unknown) => void;
}

/** Admits the connections and calls of a node's clients. All ports share it, so each limit applies to their sum. */
export class Admission {
  readonly clock: Clock;
  readonly intake: Intake;
  readonly fleetPace: FleetPace;
  readonly scheduler: StreamScheduler;
  readonly meter: CallMeter | undefined;
  readonly report: AdmissionOptions['report'];
  readonly #context: HandlerContext;
  readonly #options: AdmissionOptions;
  readonly #connections = new Set<Connection>();

  constructor(context: HandlerContext, options: AdmissionOptions, clock = SYSTEM_CLOCK) {
    this.clock = clock;
    this.intake = new Intake(() => clock.nowMs());
    this.scheduler = new StreamScheduler(clock);
    this.fleetPace = new FleetPace(options.backlog, clock, options.checksPerSecond ?? NODE_CHECKS_PER_SECOND);
    this.#context = context;
    this.#options = options;
    this.meter = context.meter;
    this.report = options.report;
  }

  /** Opens the account of a connection that the pool has accepted. */
  connect(tcp: Socket): Connection {
    const connection = openConnection(tcp, this.#options.pool, this.#options.backlog);
    this.#connections.add(connection);
    tcp.once('close', () => this.#connections.delete(connection));
    return connection;
  }

  /** Dismisses all connections within a few seconds, and then calls `done`. The ports must accept no further ones. */
  dismissAll({ usesTls }: { readonly usesTls: boolean }, done: () => void): void {
    const holders = [...this.#connections].filter((connection) => this.fleetPace.hasRenewed(connection));
    const others = [...this.#connections].filter((connection) => !this.fleetPace.hasRenewed(connection));
    dismissGradually({ holders, others, usesTls }, this.clock, done);
  }

  /**
   * Runs `decode` when a request of this size has its turn, unless the call has closed by then. Returns an error instead
   * if too many requests are waiting. `decode` must not throw.
   */
  queueDecoding(call: IncomingCall, bytes: number, decode: () => void): Failure | undefined {
    const { peer } = call.caller;
    if (!this.intake.hasRoom(peer, bytes)) return INTAKE_FULL;
    this.intake.submit(peer, bytes, () => {
      if (!call.closed) decode();
    });
    return undefined;
  }

  /** Identifies the sender of `call`, and passes its session to `serve`, unless the call has closed by then. */
  withSession(call: IncomingCall, serve: (session: Session) => void): void {
    const { caller, account } = call;
    // The certificate is unavailable once the connection has closed. Such a call must not be served as unauthenticated.
    if (this.#options.authenticates && caller.certificate === undefined) return;
    const identity = this.#context.access.identify(caller);
    if (!(identity instanceof Promise)) {
      serve(new Session(this.#context, identity, account, this.fleetPace));
      return;
    }
    identity
      .then((verified) => {
        if (!call.closed) serve(new Session(this.#context, verified, account, this.fleetPace));
      })
      .catch((error: unknown) => {
        this.report(error);
        call.fail(UNEXPECTED);
      });
  }

  /** Returns the denial if `caller` may not see the node's status. */
  async statusDenial(caller: Caller): Promise<Failure | undefined> {
    const { access } = this.#context;
    return access.check(await access.identify(caller), { type: 'getStatus' });
  }

  /** Returns the handler of the streaming method `name`. It counts each call, and passes it to `serve` with a session. */
  streamHandler<Call extends StreamingCall, Request>(
    name: string,
    serve: (session: Session, call: Call, request: Request) => void,
  ): (call: Call, request: Request) => void {
    const meter = this.meter?.method(name, 'stream');
    return (call, request) => {
      meter?.opened();
      call.onClose(() => meter?.ended(call.ending));
      this.withSession(call, (session) => {
        serve(session, call, request);
      });
    };
  }
}
