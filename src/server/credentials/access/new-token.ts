import { randomBytes } from 'node:crypto';
import { BEARER_TOKEN_PREFIX } from '../../../base/bearer-token.js';
import { hashOfToken } from '../../api/access/identity.js';

/** Returns a new bearer token with 256 random bits, and its hash for the access file. */
export function newBearerToken(): { readonly token: string; readonly hash: string } {
  const token = BEARER_TOKEN_PREFIX + randomBytes(32).toString('base64url');
  return { token, hash: hashOfToken(token) };
}
