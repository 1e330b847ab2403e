/**
 * Finds out who sent a call, from its bearer token or its certificate. An authenticated principal owns its request ids,
 * so another client that learns an id cannot use it to renew or release the lease.
 */
import { createHash } from 'node:crypto';
import type { PeerCertificate } from 'node:tls';
import { isLoopback } from '../../../base/address.js';
import { isJwt } from '../../../base/bearer-token.js';
import { failure, type Failure } from '../../../base/errors.js';
import type { Principal } from '../../../core/replica/types.js';
import { principalIn } from './certificate.js';
import type { Policy } from '../../../core/replica/access/policy.js';

/** RFC 6750, section 2.1. The name of the scheme is case-insensitive. */
const BEARER = /^Bearer +(\S+)$/i;
const IPV4_IN_IPV6 = '::ffff:';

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
  /** Returns the reason why the call's credentials prove nothing, or no longer do. */
  readonly lapse?: () => Failure | undefined;
}

/** What a verified JSON Web Token proves. It lapses with the token's expiry, its key and its issuer. */
export type Proof = Required<Pick<Identity, 'principal' | 'lapse'>>;

/** Verifies JSON Web Tokens. */
export interface JwtVerifier {
  /** Responds at once for a token that it remembers by `hash`. `from` is the sender's address. */
  verify(token: string, hash: string, from: string): Proof | Failure | Promise<Proof | Failure>;
}

/** What a node needs to identify the owner of a bearer token. */
export interface TokenRules {
  readonly policy: Policy;
  readonly jwts: JwtVerifier;
  /** Whether the client port uses TLS. */
  readonly encrypted: boolean;
}

/**
 * Identifies `caller`. A bearer token takes precedence over a certificate, and a bad token never falls back
 * to the certificate: the client would silently act as another principal. Only a new JSON Web Token takes time.
 */
export function identify(caller: Caller, rules: TokenRules): Identity | Promise<Identity> {
  const { peer, authorization: header } = caller;
  const from = addressOf(peer);
  if (header === undefined) return { principal: callerOf(caller), from };
  const identityOf = (verdict: Proof | Failure): Identity =>
    'reason' in verdict ? { principal: principalOf(peer), from, lapse: () => verdict } : { ...verdict, from };
  const unproven = (problem: string): Identity => identityOf(failure('UNAUTHENTICATED', problem));
  if (!rules.encrypted && !isLoopback({ host: from, port: 0 }))
    return unproven('a bearer token is accepted only over TLS or loopback; replace this one, and enable TLS');
  const token = BEARER.exec(header)?.[1];
  if (token === undefined) return unproven('the authorization header must be "Bearer" and a token');
  const tokenHash = hashOfToken(token);
  const name = rules.policy.tokens.get(tokenHash)?.principal;
  if (name !== undefined) return { principal: { name, authenticated: true, credential: tokenHash }, from };
  if (!isJwt(token)) return unproven('the bearer token is not in the access file');
  const verdict = rules.jwts.verify(token, tokenHash, from);
  return verdict instanceof Promise ? verdict.then(identityOf) : identityOf(verdict);
}

/** Returns the hash of a bearer token as the access file lists it. A token is random, so the hash needs no salt. */
export function hashOfToken(token: string): string {
  return `sha256:${createHash('sha256').update(token).digest('hex')}`;
}

/** Returns the principal of the caller's verified certificate, or the caller's address if it has no certificate. */
export function callerOf(caller: Caller): Principal {
  const { certificate } = caller;
  if (certificate === undefined) return principalOf(caller.peer);
  return { name: principalIn(certificate), authenticated: true };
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
