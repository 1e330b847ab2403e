/** Terminates TLS in front of gRPC, because grpc-js does not report which client failed a handshake, or why. */
import { constants } from 'node:crypto';
import type { Socket } from 'node:net';
import { createServer, type PeerCertificate, type SecureContext, type TLSSocket } from 'node:tls';
import { handshakeReason, type TlsError } from '../../../base/handshake.js';
import { MAX_LONG_POLL_MS } from '../../../base/limits.js';
import { closeAtExpiry } from '../../transport/certificate-expiry.js';
import type { Log } from '../../log/log.js';
import type { Certificates, Port } from './certificates.js';

/** A connection is closed if its handshake takes longer than this. */
const HANDSHAKE_MS = 10_000;
/** Failed handshakes must not flood the log. Each interval logs one line per host and reason, up to `MAX_REPORTS`. */
const REPORT_MS = 60_000;
const MAX_REPORTS = 64;
const IDLE_CHECK_MS = 10_000;
/**
 * A connection is dead if this many consecutive checks find no new bytes. A peer responds to a ping at least every 15 s,
 * and a client of a large fleet within three paces. Counting checks instead of elapsed time means that a pause of this process
 * closes no connection.
 */
const MAX_IDLE_CHECKS: Readonly<Record<Port, number>> = { peer: 3, client: (3 * MAX_LONG_POLL_MS) / IDLE_CHECK_MS + 1 };

/** No public API leads from a TLS socket to the underlying TCP socket. */
type AcceptedSocket = TLSSocket & { readonly _parent?: Socket };

/** What is known about a connection before its handshake. A closed socket no longer has its address. */
interface Arrival {
  readonly host: string | undefined;
  readonly context: SecureContext;
}

/**
 * Returns the handler for a port's accepted sockets, which passes each socket to `secured` after the handshake. If the
 * port has CAs, the remote end must present a certificate from one of them for which `problemOf` returns undefined.
 * `distrusted` is called if either end seems to have rejected the other's certificate.
 */
export function createAcceptor(
  certificates: Certificates,
  problemOf: (certificate: PeerCertificate) => string | undefined,
  secured: (socket: TLSSocket) => void,
  log: Log,
  protocol: 'h2' | 'http/1.1' = 'h2',
  distrusted?: () => void,
): (socket: Socket) => void {
  const requestCert = certificates.material.authorities.length > 0;
  const report = reporter(certificates.port, log);
  const server = createServer({
    requestCert,
    rejectUnauthorized: true,
    ALPNProtocols: [protocol],
    handshakeTimeout: HANDSHAKE_MS,
  });
  const arrivals = new WeakMap<Socket, Arrival>();
  const arrivalOf = (socket: AcceptedSocket): Arrival | undefined => socket._parent && arrivals.get(socket._parent);
  // Keys exist only after a ClientHello, which a TCP probe does not send. No other public event marks that point.
  const greeted = new WeakSet<TLSSocket>();
  if (distrusted !== undefined) server.on('keylog', (_, socket) => greeted.add(socket));
  server.on('tlsClientError', (error: TlsError, socket: TLSSocket) => {
    // Despite its type, this is an error code or null. In that case `error` only says that the socket was closed.
    const code = (socket.authorizationError as unknown as string | null) ?? undefined;
    const host = arrivalOf(socket)?.host;
    if (code !== undefined) report(host, handshakeReason({ code, message: code }));
    // A reset comes from a TCP probe, or from a client that rejected this node's certificate and reports that itself.
    else if (error.code !== 'ECONNRESET') report(host, handshakeReason(error));
    if (code !== undefined || (error.code === 'ECONNRESET' && greeted.has(socket))) distrusted?.();
    socket.destroy();
  });
  server.on('secureConnection', (socket) => {
    // HTTP/2 notices the close. An error without a listener would crash the process (nodejs/node #35824).
    socket.on('error', () => undefined);
    socket.disableRenegotiation();
    // HTTP/1.1 has no pings, so a client that reads a watch sends nothing.
    if (protocol === 'h2') closeWhenDead(socket, MAX_IDLE_CHECKS[certificates.port]);
    const certificate = socket.getPeerCertificate(true);
    // grpc-js reads the certificate on every call, and Node.js would parse and hash it each time.
    socket.getPeerCertificate = () => certificate;
    if (requestCert) {
      closeAtExpiry(socket);
      certificates.connections.add(socket, arrivalOf(socket)?.context);
      if (socket.destroyed) return;
    }
    const problem = requestCert ? problemOf(certificate) : undefined;
    if (problem === undefined) secured(socket);
    else {
      report(socket.remoteAddress, problem);
      socket.destroy();
    }
  });
  let inUse: Certificates['material'] | undefined;
  return (socket) => {
    if (inUse !== certificates.material) {
      inUse = certificates.material;
      // Session tickets are disabled, because resumption would admit a certificate that has since expired.
      server.setSecureContext({ ...inUse.options, secureOptions: constants.SSL_OP_NO_TICKET });
    }
    arrivals.set(socket, { host: socket.remoteAddress, context: inUse.context });
    server.emit('connection', socket);
  };
}

/**
 * If a client disappears during a write, HTTP/2 over TLS may wait for that write forever (seen on Node.js 20). The
 * socket then gets no event and keeps its file descriptor, even after gRPC has destroyed the session.
 */
function closeWhenDead(socket: Socket, maxIdleChecks: number): void {
  let read = 0;
  let idleChecks = 0;
  const timer = setInterval(() => {
    idleChecks = socket.bytesRead === read ? idleChecks + 1 : 0;
    read = socket.bytesRead;
    if (idleChecks === maxIdleChecks) socket.destroy();
  }, IDLE_CHECK_MS).unref();
  socket.once('close', () => {
    clearInterval(timer);
  });
}

function reporter(port: Port, log: Log): (remote: string | undefined, reason: string) => void {
  const reported = new Set<string>();
  let since = -Infinity;
  return (remote = 'unknown', reason) => {
    if (performance.now() - since > REPORT_MS) {
      reported.clear();
      since = performance.now();
    }
    const key = `${remote} ${reason}`;
    if (reported.has(key) || reported.size >= MAX_REPORTS) return;
    reported.add(key);
    log.warn('rejected a TLS connection', { port, remote, reason });
  };
}
