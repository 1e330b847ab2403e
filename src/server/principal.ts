/** Who calls, as far as this node can tell (design 1, request id; S6). */
import { X509Certificate } from 'node:crypto';
import type { PeerCertificate } from 'node:tls';
import type { ServerUnaryCall } from '@grpc/grpc-js';
import type { Principal } from '../replica/types.js';

const IPV4_IN_IPV6 = '::ffff:';
/** A subject is kept with each lease and request of its client. */
const MAX_SUBJECT_BYTES = 512;

/** What a call of any kind tells of its connection. */
export type Caller = Pick<ServerUnaryCall<unknown, unknown>, 'getPeer' | 'getAuthContext'>;

const subjects = new WeakMap<PeerCertificate, string>();

/** The subject of the verified certificate that the caller showed, else its address. */
export function callerOf(call: Caller): Principal {
  const certificate = call.getAuthContext().sslPeerCertificate;
  return certificate === undefined
    ? principalOf(call.getPeer())
    : { name: subjectOf(certificate), authenticated: true };
}

/** Why a client's certificate cannot stand for a principal; undefined when it can. */
export function subjectFault(certificate: PeerCertificate): string | undefined {
  const bytes = Buffer.byteLength(subjectOf(certificate));
  if (bytes > 0 && bytes <= MAX_SUBJECT_BYTES) return undefined;
  return `the subject of its certificate has ${bytes} bytes; it names the client, and must have 1 to ${MAX_SUBJECT_BYTES}`;
}

/** `O=Shop,CN=billing`, in the order of the certificate. Commas within a value come escaped: no subject reads as another. */
function subjectOf(certificate: PeerCertificate): string {
  let subject = subjects.get(certificate);
  if (subject === undefined) {
    // An empty one is undefined, whatever its type says.
    const lines = new X509Certificate(certificate.raw).subject as string | undefined;
    // No log entry may contain U+FFFD, so it is escaped as RFC 4514 escapes any character.
    subject = lines?.replaceAll('\n', ',').replaceAll('\ufffd', '\\EF\\BF\\BD') ?? '';
    subjects.set(certificate, subject);
  }
  return subject;
}

/**
 * The remote address without its port: it serves quotas and audit lines, and binds no request id. `peer` is what grpc-js
 * reports: `127.0.0.1:53210`, or without brackets `::1:53210`. A listener on `::` reports IPv4 clients as
 * `::ffff:127.0.0.1`; they get the same name as from a listener on IPv4.
 */
export function principalOf(peer: string): Principal {
  const end = peer.lastIndexOf(':');
  const address = end > 0 ? peer.slice(0, end) : peer;
  const shown = address.startsWith(IPV4_IN_IPV6) ? address.slice(IPV4_IN_IPV6.length) : address;
  return { name: `addr:${shown}`, authenticated: false };
}
