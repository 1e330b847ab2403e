/** The TLS of one node: the certificates of its two ports, kept up to date, in the form that each port takes. */
import type { PeerCertificate } from 'node:tls';
import { nodeUri } from '../../base/ids.js';
import type { ClientTls } from '../../server/client-server.js';
import { subjectFault } from '../../server/principal.js';
import { nodesNamed, type PeerTls } from '../../transport/peer-tls.js';
import type { NodeConfig } from '../config/types.js';
import type { Log } from '../log.js';
import { UsageFaults } from '../usage-error.js';
import { createAcceptor } from './acceptor.js';
import { Certificates } from './certificates.js';

/** Between two looks at the files, in milliseconds; a change is in force after two. */
const LOOK_MS = 500;

/** See the head of the file. A port without certificates is undefined. */
export interface NodeTls {
  readonly client: ClientTls | undefined;
  readonly peer: PeerTls | undefined;
  /** Of the ports that have some. */
  readonly certificates: readonly Certificates[];
  /** Begins to reload files that change; the returned function ends that. Keeps no process alive. */
  watch(): () => void;
}

/** Reads the files that `config` names. @throws {@link UsageFaults} with every fault of every file. */
export function loadTls(config: NodeConfig, log: Log): NodeTls {
  const faults: string[] = [];
  const client = Certificates.load(config, 'client', log, faults);
  const peer = Certificates.load(config, 'peer', log, faults);
  if (faults.length > 0) throw new UsageFaults('The certificate files cannot be used', faults);
  const certificates = [client, peer].filter((each) => each !== undefined);
  return {
    client: client && {
      authenticates: config.clientCaFile !== '',
      acceptor: (secured) => createAcceptor(client, subjectFault, secured, log),
    },
    peer: peer && {
      get context() {
        return peer.material.context;
      },
      acceptor: (secured) => createAcceptor(peer, memberFault, secured, log),
    },
    certificates,
    watch() {
      // The next look is timed by the end of the last: they neither pile up nor follow each other at once.
      const timers = certificates.map((each) => {
        const timer = setTimeout(() => {
          each
            .look()
            .finally(() => timer.refresh())
            .catch((error: unknown) => {
              log.error('the certificate files could not be looked at', { port: each.port, error: String(error) });
            });
        }, LOOK_MS);
        return timer.unref();
      });
      return () => {
        for (const timer of timers) clearTimeout(timer);
      };
    },
  };
}

function memberFault({ subjectaltname }: PeerCertificate): string | undefined {
  if (nodesNamed(subjectaltname).length > 0) return undefined;
  return `its certificate is no member's, which has the name URI:${nodeUri('ID')}; clients belong at the client port`;
}
