import type { PeerCertificate, TLSSocket } from 'node:tls';
import type { NodeWarning } from '../../../base/api.js';
import { nodeUri } from '../../../base/ids.js';
import { principalIn, principalProblem } from '../../api/access/certificate.js';
import type { ClientTls } from '../../api/listener.js';
import { nodesNamed, type PeerTls } from '../../transport/peer-tls.js';
import { keepPolling } from '../../config/polled-files.js';
import type { NodeConfig } from '../../config/types.js';
import { UsageError } from '../../config/usage-error.js';
import type { Log } from '../../log/log.js';
import { createAcceptor } from './acceptor.js';
import { Certificates } from './certificates.js';
import { ClientExpiries } from './client-expiries.js';
import { earlyAuthorityWarnings, expiryWarning, isDue } from './expiry.js';

/** The TLS configuration of the client and peer ports. `client` or `peer` is undefined if that port has no TLS. */
export interface NodeTls {
  readonly client: ClientTls | undefined;
  readonly peer: PeerTls | undefined;
  /** One entry for each port that uses TLS. */
  readonly certificates: readonly Certificates[];
  /** Returns the warnings about certificates (the node's, its CAs', its clients') that expire soon or are not valid yet. */
  readonly warnings: () => NodeWarning[];
  /** Starts reloading changed files, and returns a function that stops it. Does not keep the process alive. */
  watch(): () => void;
}

/** Reads the TLS files that `config` names. @throws {@link UsageError} that lists every problem of every file. */
export function loadTls(config: NodeConfig, log: Log): NodeTls {
  const problems: string[] = [];
  const client = Certificates.load(config, 'client', log, problems);
  const peer = Certificates.load(config, 'peer', log, problems);
  if (problems.length > 0) throw new UsageError('The certificate files cannot be used', problems);
  const certificates = [client, peer].filter((each) => each !== undefined);
  const authenticates = config.clientCaFile !== '';
  const clients = new ClientExpiries();
  return {
    client: client && {
      authenticates,
      acceptor: (secured, protocol) => {
        const accepted = (socket: TLSSocket): void => {
          const certificate = socket.getPeerCertificate(true);
          if (authenticates) clients.presented(principalIn(certificate), certificate, socket);
          secured(socket);
        };
        return createAcceptor(client, principalProblem, accepted, log, protocol);
      },
    },
    peer: peer && {
      get context() {
        return peer.material.context;
      },
      dialled: (socket, context) => {
        peer.connections.add(socket, context);
      },
      acceptor: (secured, distrusted) => createAcceptor(peer, memberProblem, secured, log, 'h2', distrusted),
    },
    certificates,
    warnings() {
      const due = certificates.flatMap(({ expiries: { cert, ca } }) => [...cert, ...ca]).filter(isDue);
      const early = certificates.flatMap(({ material, port }) =>
        earlyAuthorityWarnings(material.authorities, `${port}CaFile`),
      );
      const own = [...due.map(expiryWarning), ...early].map((message) => ({ message }));
      return [...own, ...clients.warnings];
    },
    watch() {
      const stops = certificates.map((each) =>
        keepPolling(each, (error) => {
          log.error('the certificate files could not be checked', { port: each.port, error: String(error) });
        }),
      );
      return () => {
        for (const stop of stops) stop();
      };
    },
  };
}

function memberProblem({ subjectaltname }: PeerCertificate): string | undefined {
  if (nodesNamed(subjectaltname).length > 0) return undefined;
  return `its certificate is not a member certificate, which has the name URI:${nodeUri('ID')}; clients must use the client port`;
}
