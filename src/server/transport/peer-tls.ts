/**
 * Mutual TLS between members. A certificate from the right CA is not enough: a URI among its subject alternative names
 * must name the node. A client's certificate therefore cannot open a peer port, even if one CA signs both, and a member
 * cannot impersonate another. Host names are not checked, so a member keeps its certificate when it moves.
 */
import type { Socket } from 'node:net';
import { connect, type PeerCertificate, type SecureContext, type TLSSocket } from 'node:tls';
import { handshakeError } from '../../base/handshake.js';
import { type NodeId, nodeUri } from '../../base/ids.js';
import { closeAtExpiry } from './certificate-expiry.js';

/** The current certificates of the peer port. They may be reloaded at any time. */
export interface PeerTls {
  /** This node's certificate and the members' CAs, for the next dial. */
  readonly context: SecureContext;
  /** Takes a socket whose handshake used `context`, and closes it as soon as the other end's CA is removed. */
  dialled(socket: TLSSocket, context: SecureContext): void;
  /** Creates a handler for accepted sockets. It calls `secured` after a handshake, or `distrusted` if the CAs differ. */
  acceptor(secured: (socket: Socket) => void, distrusted?: () => void): (socket: Socket) => void;
}

/** Returns the node ids in the subject alternative names. Node.js escapes commas, so one name cannot pose as two. */
export function nodesNamed(altNames: string | undefined): string[] {
  const prefix = `URI:${nodeUri('')}`;
  return (altNames ?? '').split(', ').flatMap((name) => (name.startsWith(prefix) ? [name.slice(prefix.length)] : []));
}

/** Returns the reason why `certificate` does not identify `node`, or undefined if it does. */
export function nameProblem(certificate: PeerCertificate | undefined, node: NodeId): string | undefined {
  const named = nodesNamed(certificate?.subjectaltname);
  if (named.includes(node)) return undefined;
  const whose = named.length === 0 ? 'no member' : `node ${named.join(', ')}`;
  return `its certificate identifies ${whose}, not node ${node}; correct the peer addresses, or its peerCertFile`;
}

/** Runs the TLS handshake on a connected socket. Rejects with a readable reason unless the other end is `node`. */
export function secureDial(socket: Socket, node: NodeId, tls: PeerTls): Promise<TLSSocket> {
  return new Promise((resolve, reject) => {
    const { context } = tls;
    const secure = connect({
      socket,
      secureContext: context,
      ALPNProtocols: ['h2'],
      // Set explicitly, so that NODE_TLS_REJECT_UNAUTHORIZED cannot turn verification off.
      rejectUnauthorized: true,
      checkServerIdentity: (_, certificate) => {
        const problem = nameProblem(certificate, node);
        return problem === undefined ? undefined : new Error(problem);
      },
    });
    secure.once('secureConnect', () => {
      closeAtExpiry(secure);
      tls.dialled(secure, context);
      if (secure.destroyed) reject(new Error('the CA of its certificate was removed from peerCaFile'));
      else resolve(secure);
    });
    secure.on('error', (error: Error) => {
      reject(handshakeError(error));
    });
  });
}
