/**
 * Verifies one JSON Web Token as RFC 8725 advises. A token's `iss` and `kid` only select among the keys that the access
 * file leads to, and `jku`, `jwk`, `x5u` and `x5c` are ignored. No problem quotes a library's error, which could quote
 * the token.
 */
import type * as Jose from 'jose';
import type { JWTVerifyResult } from 'jose';
import { isJwtSubject, type Issuer } from '../../../core/replica/access/policy.js';
import type { PublicKey } from './key-set.js';

/** Only asymmetric algorithms pass. With HMAC, a public key would serve as the secret (section 2.1). */
const ALGORITHMS = [
  ...['RS', 'PS', 'ES'].flatMap((kind) => [256, 384, 512].map((bits) => `${kind}${bits}`)),
  'EdDSA',
  'Ed25519',
];
/** Identity and access tokens. An issuer signs other types, such as logout tokens, with the same keys (section 3.11). */
const TYPES = /^(application\/)?(jwt|at\+jwt|jose)$/i;
/** A new token must work on a node whose clock is behind the issuer's. An expiry gets no such allowance. */
const SKEW_SECONDS = 60;
/** The latest time that a `Date` can hold. */
const MAX_TIME_MS = 8.64e15;

/** Why a token is denied. It continues the words "the bearer token". */
export interface Invalid {
  readonly problem: string;
}

/** What a valid token proves. */
export interface Claims {
  readonly subject: string;
  /** In Unix milliseconds. The caller must compare it with the clock. */
  readonly expiresAt: number;
  readonly key: PublicKey;
}

const MALFORMED: Invalid = { problem: 'is not a well-formed JSON Web Token' };

/**
 * Most nodes have no issuer, and so never load the library. The name is a parameter to hide it from bundlers, which would
 * split a program that imports `fencepost/testing` into several files. The test server has no issuer.
 */
const loadJose = (name = 'jose'): Promise<typeof Jose> => import(name) as Promise<typeof Jose>;

/** Returns the unverified issuer and key id of a token whose header is acceptable. */
export async function inspect(token: string): Promise<{ iss: unknown; kid: unknown } | Invalid> {
  const { decodeJwt, decodeProtectedHeader } = await loadJose();
  try {
    const { alg = '', typ = 'JWT', kid } = decodeProtectedHeader(token);
    if (!ALGORITHMS.includes(alg)) return { problem: `has an algorithm other than ${ALGORITHMS.join(', ')}` };
    if (!TYPES.test(typ)) return { problem: 'has a type other than JWT, at+jwt and JOSE' };
    return { iss: decodeJwt(token).iss, kid };
  } catch {
    return MALFORMED;
  }
}

/** Checks the signature and the claims. Returns undefined if none of `keys` has signed the token. */
export async function verify(
  token: string,
  { issuer, audience }: Issuer,
  keys: readonly PublicKey[],
): Promise<Claims | Invalid | undefined> {
  const { createLocalJWKSet, errors, jwtVerify } = await loadJose();
  const rules = { issuer, audience, algorithms: ALGORITHMS, requiredClaims: ['exp'], clockTolerance: SKEW_SECONDS };
  for (const key of keys) {
    try {
      // A set checks the key's own algorithm and purpose. A set of one also tells which key has signed.
      return claimsOf(await jwtVerify(token, createLocalJWKSet({ keys: [key.jwk] }), rules), key);
    } catch (error) {
      if (error instanceof errors.JWTExpired) return expired(millisecondsOf(error.payload.exp));
      if (error instanceof errors.JWTClaimValidationFailed) return claimProblem(error.claim, audience);
      if (!(error instanceof errors.JWKSNoMatchingKey || error instanceof errors.JWSSignatureVerificationFailed))
        return MALFORMED;
    }
  }
  return undefined;
}

/** The problem of a token that expired at the Unix time `atMs`. */
export function expired(atMs: number): Invalid {
  return {
    problem: `expired at ${new Date(atMs).toISOString()}; give the client a token file that is kept fresh, a token callback or a token command`,
  };
}

function claimsOf({ payload }: JWTVerifyResult, key: PublicKey): Claims | Invalid {
  const { sub: subject, exp } = payload;
  if (!isJwtSubject(subject)) return { problem: 'needs a "sub" claim of 1 to 255 printable ASCII characters' };
  // The first marks an event (RFC 8417). The second demands a proof of possession (RFC 7800), which no node checks.
  if ('events' in payload || 'cnf' in payload) return { problem: 'has an "events" or "cnf" claim; use a plain token' };
  return { subject, expiresAt: millisecondsOf(exp), key };
}

function claimProblem(claim: string, audience: string): Invalid {
  if (claim === 'aud') return { problem: `is not for the audience ${JSON.stringify(audience)}; request one that is` };
  return { problem: claim === 'nbf' ? 'is not valid yet; compare the clocks' : `needs a valid "${claim}" claim` };
}

function millisecondsOf(seconds = 0): number {
  return Math.min(MAX_TIME_MS, Math.max(0, Math.floor(seconds) * 1_000));
}
