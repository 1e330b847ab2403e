/** The listening side of TLS, in front of gRPC: grpc-js would not say whose handshake failed, nor why. */
import { constants } from 'node:crypto';
import type { Socket } from 'node:net';
import { createServer, type PeerCertificate, type TLSSocket } from 'node:tls';
import { handshakeReason, type TlsError } from '../../base/handshake.js';
import type { Log } from '../log.js';
import type { Certificates, Port } from './certificates.js';

/** A connection that has not finished its handshake by then is closed, in milliseconds. */
const HANDSHAKE_MS = 10_000;
/** Strangers cannot fill the log: in so many milliseconds each host and reason gets one line, and all together so many. */
const REPORT_MS = 60_000;
const MAX_REPORTS = 64;
/**
 * A connection is dead when so many looks in a row, so many milliseconds apart, find nothing read: both ports ping, and
 * have an answer at least every 15 s. Looks are counted, not time, so a pause of this process closes nothing.
 */
const SILENT_LOOKS = 3;
const LOOK_MS = 10_000;

/**
 * Makes what takes the accepted sockets of a port. Where the port has authorities, only a socket with a certificate of
 * theirs, against which `faultOf` has nothing, goes on to `secured`.
 */
export function createAcceptor(
  certificates: Certificates,
  faultOf: (certificate: PeerCertificate) => string | undefined,
  secured: (socket: Socket) => void,
  log: Log,
): (socket: Socket) => void {
  const requestCert = certificates.material.authorities.length > 0;
  const report = reporter(certificates.port, log);
  const server = createServer({
    requestCert,
    rejectUnauthorized: true,
    ALPNProtocols: ['h2'],
    handshakeTimeout: HANDSHAKE_MS,
  });
  const hosts = new WeakMap<Socket, string | undefined>();
  server.on('tlsClientError', (error: TlsError, socket: TLSSocket & { readonly _parent?: Socket }) => {
    // A code or null, whatever its type says; the error beside it tells only that the socket was closed.
    const code = (socket.authorizationError as unknown as string | null) ?? undefined;
    // A closed socket has forgotten its address, and nothing public leads to the one below it.
    const host = socket._parent && hosts.get(socket._parent);
    if (code !== undefined) report(host, handshakeReason({ code, message: code }));
    // Probes connect and leave; who leaves because of this node's certificate says so at its own end.
    else if (error.code !== 'ECONNRESET') report(host, handshakeReason(error));
    socket.destroy();
  });
  server.on('secureConnection', (socket) => {
    // HTTP/2 notices the end; an error without a listener would end the process (nodejs/node #35824).
    socket.on('error', () => undefined);
    socket.disableRenegotiation();
    closeWhenSilent(socket);
    const certificate = socket.getPeerCertificate(true);
    // grpc-js asks at every call, and Node.js would parse and hash the certificate each time.
    socket.getPeerCertificate = () => certificate;
    const fault = requestCert ? faultOf(certificate) : undefined;
    if (fault === undefined) secured(socket);
    else {
      report(socket.remoteAddress, fault);
      socket.destroy();
    }
  });
  let inUse: Certificates['material'] | undefined;
  return (socket) => {
    if (inUse !== certificates.material) {
      inUse = certificates.material;
      // A resumed session would get in by a certificate that has expired meanwhile.
      server.setSecureContext({ ...inUse.options, secureOptions: constants.SSL_OP_NO_TICKET });
    }
    hosts.set(socket, socket.remoteAddress);
    server.emit('connection', socket);
  };
}

/**
 * When a caller goes away while it is written to, HTTP/2 over TLS may wait for that write for ever (seen on Node.js 20).
 * The socket then gets no event and keeps its file descriptor, even after gRPC has destroyed the session.
 */
function closeWhenSilent(socket: Socket): void {
  let read = 0;
  let silentLooks = 0;
  const timer = setInterval(() => {
    silentLooks = socket.bytesRead === read ? silentLooks + 1 : 0;
    read = socket.bytesRead;
    if (silentLooks === SILENT_LOOKS) socket.destroy();
  }, LOOK_MS).unref();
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
    log.warn('refused a TLS connection', { port, remote, reason });
  };
}
