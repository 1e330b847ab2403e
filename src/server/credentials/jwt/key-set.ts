/** Reads an issuer's JSON Web Key Set (RFC 7517) from the place that the access file names. */
import { createPublicKey } from 'node:crypto';
import type { JWK } from 'jose';
import { readFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import type { IncomingMessage } from 'node:http';
import { get } from 'node:https';
import { errorMessage } from '../../../base/error-message.js';
import { handshakeReason } from '../../../base/handshake.js';
import type { Issuer } from '../../../core/replica/access/policy.js';

/** No call waits this long; see `IssuerKeys.demand`. */
const FETCH_MS = 15_000;
const MAX_BYTES = 1024 * 1024;
/** RFC 7518, section 3.3. */
const MIN_RSA_BITS = 2_048;

/** A key that can verify signatures. */
export interface PublicKey {
  readonly jwk: JWK;
  /** Identifies the key itself, whatever its id and the order of its fields. */
  readonly material: string;
}

/** Returns the keys in `text`. Throws if it lists only unusable ones. No error quotes `text`, which may be a secret. */
export function parseKeySet(text: string): PublicKey[] {
  const listed = listedIn(text);
  if (listed.some((jwk) => 'd' in jwk))
    throw new Error('it contains a private key; replace that key, and list only public ones');
  // A SPIFFE bundle also lists its certificate authorities. With only those, it has withdrawn every key for tokens.
  const forTokens = listed.filter((jwk) => jwk.use !== 'x509-svid');
  const keys = forTokens.flatMap((jwk) => usable(jwk.use === 'jwt-svid' ? { ...jwk, use: 'sig' } : jwk));
  if (keys.length === 0 && forTokens.length > 0)
    throw new Error(`it has no public key: EC, Ed25519, or RSA with ${MIN_RSA_BITS} bits or more`);
  return keys;
}

function listedIn(text: string): JWK[] {
  try {
    const { keys } = JSON.parse(text.trim()) as { keys: unknown[] };
    return keys.filter((each): each is JWK => typeof each === 'object' && each !== null);
  } catch {
    throw new Error('it is not a key set of the form {"keys": […]}; a discovery document names the set in jwks_uri');
  }
}

/** RFC 7517, section 5: a key of an unknown kind does not spoil the set. */
function usable(jwk: JWK): PublicKey[] {
  try {
    const key = createPublicKey({ key: jwk, format: 'jwk' });
    if ((key.asymmetricKeyDetails?.modulusLength ?? Infinity) < MIN_RSA_BITS) return [];
    // A key has one algorithm (RFC 8725, section 3.1). A curve implies it, and RS256 is the default of OpenID Connect.
    const bound = jwk.kty === 'RSA' ? { alg: 'RS256', ...jwk } : jwk;
    return [{ jwk: bound, material: key.export({ type: 'spki', format: 'der' }).toString('base64') }];
  } catch {
    return [];
  }
}

/** Returns the problems of the files that `issuer` names. */
export function fileProblems(issuer: Issuer): string[] {
  return (['jwksFile', 'caFile', 'tokenFile'] as const).flatMap((field) => {
    const path = issuer[field];
    if (path === undefined) return [];
    try {
      const text = readFileSync(path, 'utf8');
      if (field === 'jwksFile') parseKeySet(text);
      return [];
    } catch (error) {
      return [`the ${field} of the issuer ${issuer.name} (${path}) cannot be used: ${errorMessage(error)}`];
    }
  });
}

/** Returns the text of the issuer's key set. It follows no redirect, so the token goes only to `jwksUrl`. */
export async function readKeySet({ jwksFile = '', jwksUrl, caFile, tokenFile }: Issuer): Promise<string> {
  if (jwksUrl === undefined) return readFile(jwksFile, 'utf8');
  const [ca, token] = await Promise.all([caFile, tokenFile].map(async (path) => path && readFile(path, 'utf8')));
  const signal = AbortSignal.timeout(FETCH_MS);
  const headers = {
    accept: 'application/jwk-set+json, application/json',
    'user-agent': 'fencepost',
    ...(token !== undefined && { authorization: `Bearer ${token.trim()}` }),
  };
  // An empty `ca` would trust the public CAs.
  if (ca === '') throw new Error('its caFile is empty');
  try {
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      // The explicit `rejectUnauthorized` overrides NODE_TLS_REJECT_UNAUTHORIZED.
      get(jwksUrl, { ca, headers, signal, agent: false, rejectUnauthorized: true }, resolve).on('error', reject);
    });
    return await bodyOf(response);
  } catch (cause) {
    throw new Error(signal.aborted ? `no response within ${FETCH_MS} ms` : handshakeReason(cause as Error), { cause });
  }
}

async function bodyOf(response: IncomingMessage): Promise<string> {
  const { statusCode = 0 } = response;
  if (statusCode !== 200) {
    response.destroy();
    const advice = [401, 403].includes(statusCode) ? 'set tokenFile to a token that may read it' : 'check jwksUrl';
    throw new Error(`the response has status ${statusCode}; ${advice}`);
  }
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of response as AsyncIterable<Buffer>) {
    bytes += chunk.length;
    if (bytes > MAX_BYTES) throw new Error(`the response has more than ${MAX_BYTES} bytes; check jwksUrl`);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks).toString();
}
