/** Finds out who sent a call, from its bearer token or its certificate. */
import { isLoopback } from '../../base/address.js';
import type { Principal } from '../../replica/types.js';
import { addressOf, type Caller, callerOf, principalOf } from '../principal.js';
import { hashOfToken, type Policy } from './policy.js';

/** RFC 6750, section 2.1. The name of the scheme is case-insensitive. */
const BEARER = /^Bearer +(\S+)$/i;

/** A call of any kind, from the gRPC port or the API port. */
export interface IncomingCall extends Caller {
  readonly metadata: { get(key: string): readonly (string | Buffer)[] };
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
 * Identifies the sender of `call`. A bearer token takes precedence over a certificate, and a bad token never falls back
 * to the certificate: the client would silently act as another principal. `encrypted` is true on a port with TLS.
 */
export function identify(call: IncomingCall, policy: Policy, encrypted: boolean): Identity {
  const peer = call.getPeer();
  const from = addressOf(peer);
  const [header] = call.metadata.get('authorization');
  if (header === undefined) return { principal: callerOf(call), from };
  const unproven = (problem: string): Identity => ({ principal: principalOf(peer), from, problem });
  if (!encrypted && !isLoopback({ host: from, port: 0 }))
    return unproven('a bearer token is accepted only over TLS or loopback; replace this one, and enable TLS');
  const token = BEARER.exec(String(header))?.[1];
  if (token === undefined) return unproven('the authorization header must be "Bearer" and a token');
  const tokenHash = hashOfToken(token);
  const name = policy.tokens.get(tokenHash)?.principal;
  if (name === undefined) return unproven('the bearer token is not in the access file');
  return { principal: { name, authenticated: true }, from, tokenHash };
}
