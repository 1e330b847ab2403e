/**
 * Mutual TLS between members. A certificate of the right authority is not enough: it has to name the node, by a URI among
 * its subject alternative names. So a client's certificate opens no peer port, also where one authority signs both, and
 * no member speaks for another. Host names are not compared: a member keeps its certificate when it moves.
 */
import type { Socket } from 'node:net';
import { connect, type PeerCertificate, type SecureContext, type TLSSocket } from 'node:tls';
import { handshakeError } from '../base/handshake.js';
import { type NodeId, nodeUri } from '../base/ids.js';

/** The certificates of the peer port, as they are at each moment. */
export interface PeerTls {
  /** For the next dial: this node's certificate, and the authorities of the members. */
  readonly context: SecureContext;
  /** Makes what takes accepted sockets; those whose handshake succeeds go on to `secured`. */
  acceptor(secured: (socket: Socket) => void): (socket: Socket) => void;
}

/** The nodes that subject alternative names stand for. Node.js escapes commas within a name, so none can pose as two. */
export function nodesNamed(altNames: string | undefined): string[] {
  const prefix = `URI:${nodeUri('')}`;
  return (altNames ?? '').split(', ').flatMap((name) => (name.startsWith(prefix) ? [name.slice(prefix.length)] : []));
}

/** Why the other end, which showed `certificate`, is not `node`; undefined when it is. */
export function nameFault(certificate: PeerCertificate | undefined, node: NodeId): string | undefined {
  const named = nodesNamed(certificate?.subjectaltname);
  if (named.includes(node)) return undefined;
  const whose = named.length === 0 ? 'no member' : `node ${named.join(', ')}`;
  return `its certificate is that of ${whose}, not of node ${node}; correct the peer addresses, or its peerCertFile`;
}

/** Shakes hands over a connected socket. Rejects, with the reason for people, unless the other end proves to be `node`. */
export function secureDial(socket: Socket, node: NodeId, tls: PeerTls): Promise<TLSSocket> {
  return new Promise((resolve, reject) => {
    const secure = connect({
      socket,
      secureContext: tls.context,
      ALPNProtocols: ['h2'],
      // Said, so that NODE_TLS_REJECT_UNAUTHORIZED cannot unsay it.
      rejectUnauthorized: true,
      checkServerIdentity: (_, certificate) => {
        const fault = nameFault(certificate, node);
        return fault === undefined ? undefined : new Error(fault);
      },
    });
    secure.once('secureConnect', () => {
      resolve(secure);
    });
    secure.on('error', (error: Error) => {
      reject(handshakeError(error));
    });
  });
}
