/**
 * Finds out who sent a call, from its bearer token or its certificate. An authenticated principal owns its request ids,
 * so another client that learns an id cannot use it to renew or release the lease.
 */
import { X509Certificate } from 'node:crypto';
import type { PeerCertificate } from 'node:tls';
import { isLoopback } from '../../base/address.js';
import type { Principal } from '../../replica/types.js';
import { hashOfToken, type Policy } from './policy.js';

/** RFC 6750, section 2.1. The name of the scheme is case-insensitive. */
const BEARER = /^Bearer +(\S+)$/i;
const IPV4_IN_IPV6 = '::ffff:';
/** The subject is stored with every lease and request of its client, so its size is limited. */
export const MAX_SUBJECT_BYTES = 512;

/** What a port knows about the sender of a call. */
export interface Caller {
  /** The remote address and port: `127.0.0.1:53210`, or `::1:53210` without brackets. */
  readonly peer: string;
  /** The client's verified certificate. */
  readonly certificate: PeerCertificate | undefined;
  /** The first `authorization` header. */
  readonly authorization: string | undefined;
}

/** The sender of a call. It is fixed when the call arrives, whereas its roles are looked up at each check. */
export interface Identity {
  readonly principal: Principal;
  /** The client's IP address, or `node:` and the id of the member that forwarded the call. Only audit lines use it. */
  readonly from: string;
  /** The hash of the bearer token that proved the identity. */
  readonly tokenHash?: string;
  /** Why the credentials that the call presented prove nothing. */
  readonly problem?: string;
}

/**
 * Identifies `caller`. A bearer token takes precedence over a certificate, and a bad token never falls back
 * to the certificate: the client would silently act as another principal. `encrypted` is true on a port with TLS.
 */
export function identify(caller: Caller, policy: Policy, encrypted: boolean): Identity {
  const { peer, authorization: header } = caller;
  const from = addressOf(peer);
  if (header === undefined) return { principal: callerOf(caller), from };
  const unproven = (problem: string): Identity => ({ principal: principalOf(peer), from, problem });
  if (!encrypted && !isLoopback({ host: from, port: 0 }))
    return unproven('a bearer token is accepted only over TLS or loopback; replace this one, and enable TLS');
  const token = BEARER.exec(header)?.[1];
  if (token === undefined) return unproven('the authorization header must be "Bearer" and a token');
  const tokenHash = hashOfToken(token);
  const name = policy.tokens.get(tokenHash)?.principal;
  if (name === undefined) return unproven('the bearer token is not in the access file');
  return { principal: { name, authenticated: true }, from, tokenHash };
}

const subjects = new WeakMap<PeerCertificate, string>();

/** Returns the subject of the caller's verified certificate, or the caller's address if it has no certificate. */
export function callerOf(caller: Caller): Principal {
  const { certificate } = caller;
  return certificate === undefined ? principalOf(caller.peer) : { name: subjectOf(certificate), authenticated: true };
}

/** Returns the reason why a client certificate cannot identify a principal, or undefined if it can. */
export function subjectProblem(certificate: PeerCertificate): string | undefined {
  const bytes = Buffer.byteLength(subjectOf(certificate));
  if (bytes > 0 && bytes <= MAX_SUBJECT_BYTES) return undefined;
  return `the subject of its certificate has ${bytes} bytes; it identifies the client and must have 1 to ${MAX_SUBJECT_BYTES}`;
}

/** Formats the subject as `O=Shop,CN=billing`, in certificate order. Escaped commas keep it unambiguous. */
function subjectOf(certificate: PeerCertificate): string {
  let subject = subjects.get(certificate);
  if (subject === undefined) {
    // Despite its type, this is undefined for an empty subject.
    const lines = new X509Certificate(certificate.raw).subject as string | undefined;
    // No log entry may contain U+FFFD, so it is escaped as RFC 4514 escapes any character.
    subject = lines?.replaceAll('\n', ',').replaceAll('\ufffd', '\\EF\\BF\\BD') ?? '';
    subjects.set(certificate, subject);
  }
  return subject;
}

/** Returns the principal for a remote address. It is used for quotas and audit lines, but does not own request ids. */
export function principalOf(peer: string): Principal {
  return { name: `addr:${addressOf(peer)}`, authenticated: false };
}

/**
 * Returns a remote address without its port. A listener on `::` reports IPv4 clients as `::ffff:127.0.0.1`. They get
 * the same address as on an IPv4 listener.
 */
function addressOf(peer: string): string {
  const end = peer.lastIndexOf(':');
  const address = end > 0 ? peer.slice(0, end) : peer;
  return address.startsWith(IPV4_IN_IPV6) ? address.slice(IPV4_IN_IPV6.length) : address;
}
