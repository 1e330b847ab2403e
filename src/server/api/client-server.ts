/** The server for clients: leases, cluster, health and reflection over gRPC, and optionally the API port. */
import type { ConnectionPool } from '../connection-pool.js';
import { UNARY_METHODS } from '../../wire/public/methods.js';
import { Admission } from './admission/admission.js';
import { Backlog, BACKLOG_LIMITS, type BacklogBytes, type BacklogLimits } from './admission/backlog.js';
import { backupMethod, type BackupSource } from './admission/backup.js';
import { lifelineMethod } from './admission/lifeline.js';
import type { HandlerContext } from './admission/session.js';
import { unaryMethod } from './admission/unary.js';
import { watchMethod } from './admission/watch.js';
import { type ApiOptions, ApiServer } from './http/server.js';
import { GrpcServer } from './grpc/server.js';
import { Health } from './health.js';
import { type ClientTls, Listener } from './listener.js';
import { Pipelines } from './pipeline/service.js';

/** Serves the clients of one node. */
export interface ClientServer {
  /** The bytes that the node currently holds for all client connections, and the number of its clients. */
  readonly backlog: BacklogBytes & Pick<Backlog, 'clients'>;
  /** Adds the backup service. Call it once, before `listen`. */
  serveBackups(source: BackupSource): void;
  /** Adds the API port, and returns it for the caller to `listen` on. `close` closes it too. Call it once. */
  serveApi(options: ApiOptions): Pick<Listener, 'listen'>;
  /** Binds and resolves with the port. Rejects with an error that names the address. */
  listen(): Promise<number>;
  /** Sets the status that `grpc.health.v1` reports for the node and the lease service. */
  setServing(serving: boolean): void;
  /** Returns the number of connections that both ports have accepted so far. */
  accepted(): number;
  /** Whether the clients are too many to move to other nodes at once. */
  isCrowded(): boolean;
  /** Refuses new connections, sends the clients away within a few seconds, and then calls `done`. */
  dismissClients(done: () => void): void;
  /** Stops accepting connections, gives open calls and streams `graceMs` to finish, then ends them. Call it once. */
  close(graceMs: number): Promise<void>;
}

/** Creates a server for `address` (`host:port`). Without `tls` it uses plaintext. */
export function createClientServer(
  address: string,
  pool: ConnectionPool,
  context: HandlerContext,
  report: (error: unknown) => void,
  tls?: ClientTls,
  limits: BacklogLimits = BACKLOG_LIMITS,
): ClientServer {
  const backlog = new Backlog(limits);
  const admission = new Admission(context, { pool, backlog, authenticates: tls?.authenticates ?? false, report });
  const health = new Health();
  const pipelines = new Pipelines(admission);
  const methodsOfBothPorts = [
    ...UNARY_METHODS.map((codec) => unaryMethod(admission, codec)),
    watchMethod(admission, context),
    lifelineMethod(admission),
    pipelines.method,
    health.check,
    health.list,
  ];
  const grpc = new GrpcServer([...methodsOfBothPorts, health.watch], admission);
  const listener = new Listener(grpc, address, { pool, admission, tls });
  let apiListener: Listener | undefined;
  return {
    backlog,
    setServing: (serving) => {
      health.setServing(serving);
    },
    serveBackups: (source) => {
      grpc.add(backupMethod(admission, context, source));
    },
    serveApi: (options) => {
      const api = new ApiServer(methodsOfBothPorts, admission, options, () => health.serving);
      apiListener = new Listener(api, options.address, { pool, admission, tls });
      return apiListener;
    },
    listen: () => listener.listen(),
    accepted: () => listener.accepted + (apiListener?.accepted ?? 0),
    isCrowded: () => admission.fleetPace.isCrowded,
    dismissClients: (done) => {
      listener.stopAccepting();
      apiListener?.stopAccepting();
      admission.dismissAll({ usesTls: tls !== undefined }, done);
    },
    close: async (graceMs) => {
      pipelines.close();
      await Promise.all([listener.close(graceMs), apiListener?.close(graceMs)]);
    },
  };
}
