/** The server for clients: leases, cluster, health and reflection over gRPC, and optionally the API port. */
import type { Socket } from 'node:net';
import { Server, ServerCredentials } from '@grpc/grpc-js';
import type { ConnectionPool } from '../base/connection-pool.js';
import { SAVE_SNAPSHOT_METHOD } from '../wire/public/backup.js';
import { CLUSTER_SERVICE, LEASE_SERVICE } from '../wire/public/methods.js';
import { PIPELINE_METHOD } from '../wire/public/pipeline.js';
import type { Caller } from './access/identity.js';
import { Backlog, BACKLOG_LIMITS, type BacklogBytes, type BacklogLimits } from './admission/backlog.js';
import { type BackupSource, createBackupHandler } from './admission/backup.js';
import { Intake } from './admission/intake.js';
import { addMeteredService } from './admission/meter.js';
import { createHandler, type HandlerContext } from './admission/unary.js';
import { createWatchHandler } from './admission/watch.js';
import { ApiCall } from './api/call.js';
import { type ApiOptions, ApiServer } from './api/server.js';
import { type AccountOf, CallAccounts, MAX_REQUEST_BYTES } from './grpc/http2.js';
import { addReflection } from './grpc/reflection.js';
import { addHealth } from './health.js';
import { Listener, type ListenerOptions } from './listener.js';
import { pacedMethod } from './paced-method.js';
import { Pipelines } from './pipeline/service.js';

const MAX_STREAMS_A_CONNECTION = 10_000;
/** A client that vanishes is detected after the sum of these two times. The client's own pings are never rejected. */
const KEEPALIVE_MS = 10_000;
const KEEPALIVE_TIMEOUT_MS = 5_000;

/** Health service names. The node as a whole and the lease service need a leader; the cluster service does not. */
const NEEDS_LEADER = ['', 'fencepost.v1.LeaseService'];
const ALWAYS = 'fencepost.v1.ClusterService';

/** Serves the clients of one node. */
export interface ClientServer {
  /** The bytes that the node currently holds for all client connections. */
  readonly backlog: BacklogBytes;
  /** Adds the backup service. Call it once, before `listen`. */
  serveBackups(source: BackupSource): void;
  /** Adds the API port, and returns it for the caller to `listen` on. `close` closes it too. Call it once. */
  serveApi(options: ApiOptions): Pick<ApiServer, 'listen'>;
  /** Binds and resolves with the port. Rejects with an error that names the address. */
  listen(): Promise<number>;
  /** Sets the status that `grpc.health.v1` reports for the node and the lease service. */
  setServing(serving: boolean): void;
  /** Stops accepting connections, gives open calls and streams `graceMs` to finish, then ends them. Call it once. */
  close(graceMs: number): Promise<void>;
}

/** The TLS configuration of the client port and the API port. */
export interface ClientTls {
  /** Whether every client must present a certificate. */
  readonly authenticates: boolean;
  /** Returns the handler for accepted sockets. It passes a socket to `secured` after a successful handshake. */
  readonly acceptor: (secured: (socket: Socket) => void, protocol: 'h2' | 'http/1.1') => (socket: Socket) => void;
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
  const server = new Server({
    'grpc.max_receive_message_length': MAX_REQUEST_BYTES,
    'grpc.max_concurrent_streams': MAX_STREAMS_A_CONNECTION,
    'grpc.keepalive_time_ms': KEEPALIVE_MS,
    'grpc.keepalive_timeout_ms': KEEPALIVE_TIMEOUT_MS,
    // Without channelz, `forceShutdown` closes no connection, so the listener closes them itself.
    'grpc.enable_channelz': 0,
  });
  const backlog = new Backlog(limits);
  const accounts = new CallAccounts(pool, backlog);
  const accountOf: AccountOf = (call) => (call instanceof ApiCall ? call.exchange : accounts.of(call));
  const injector = server.createConnectionInjector(ServerCredentials.createInsecure());
  const connected = (socket: Socket, tcp: Socket): void => {
    accounts.meter(server, tcp, () => {
      injector.injectConnection(socket);
    });
  };
  const acceptorOf = (protocol: 'h2' | 'http/1.1'): ListenerOptions['acceptor'] =>
    tls && ((secured) => tls.acceptor(secured, protocol));
  const listener = new Listener({ port: 'client', pool, acceptor: acceptorOf('h2'), connected, report });
  // The certificate is unavailable once the connection has closed. Such a call must not be served as unauthenticated.
  const identified =
    <C extends Caller, A extends unknown[]>(handle: (call: C, ...rest: A) => void) =>
    (call: C, ...rest: A): void => {
      if (tls?.authenticates !== true || call.getAuthContext().sslPeerCertificate !== undefined) handle(call, ...rest);
    };
  const handler = identified(createHandler(context, accountOf, report));
  const intake = new Intake();
  const acquire = pacedMethod(intake, LEASE_SERVICE.Acquire, handler);
  const renew = pacedMethod(intake, LEASE_SERVICE.Renew, handler);
  const pipelines = new Pipelines(context, accounts, intake, report);
  const leaseService = {
    ...LEASE_SERVICE,
    Acquire: acquire.definition,
    Renew: renew.definition,
    Pipeline: PIPELINE_METHOD,
  };
  const leaseMethods = addMeteredService(server, context.meter, leaseService, {
    Pipeline: identified(pipelines.handler),
    Acquire: acquire.handler,
    Renew: renew.handler,
    Release: handler,
    Withdraw: handler,
    Verify: handler,
    Get: handler,
    List: handler,
    Watch: identified(createWatchHandler(context, accountOf, report)),
  });
  const clusterMethods = addMeteredService(server, context.meter, CLUSTER_SERVICE, {
    GetStatus: handler,
    TransferLeadership: handler,
    ForceRelease: handler,
    ChangeLimits: handler,
    ChangeSemaphore: handler,
    ListSemaphores: handler,
    ChangeMembers: handler,
    GetStateHash: handler,
  });
  const { setHealth, unaryMethods: healthMethods } = addHealth(server);
  setHealth(ALWAYS, true);
  const setServing = (serving: boolean): void => {
    for (const name of NEEDS_LEADER) setHealth(name, serving);
  };
  setServing(false);
  addReflection(server, accounts);
  let api: ApiServer | undefined;
  return {
    backlog,
    setServing,
    serveBackups: (source) => {
      const SaveSnapshot = identified(createBackupHandler(context, source, report));
      addMeteredService(server, context.meter, { SaveSnapshot: SAVE_SNAPSHOT_METHOD }, { SaveSnapshot });
    },
    serveApi: (options) => {
      // HTTP/1.1 cannot carry a request stream.
      const methods = [...leaseMethods, ...clusterMethods, ...healthMethods].filter(
        ({ definition }) => !definition.requestStream,
      );
      const acceptor = acceptorOf('http/1.1');
      api = new ApiServer(options, { methods, pool, backlog, intake, access: context.access, acceptor, report });
      return api;
    },
    listen: () => listener.listen(address),
    close: async (graceMs) => {
      const draining = (): void => {
        server.tryShutdown(() => undefined);
        pipelines.close();
      };
      await Promise.all([listener.close(graceMs, draining), api?.close(graceMs)]);
    },
  };
}
