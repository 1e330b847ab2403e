/** Decides whether a policy allows a call. The node that accepts the call asks, and so does the leader. */
import type { Call } from '../../../base/api.js';
import { failure, type Failure } from '../../../base/errors.js';
import type { Principal } from '../types.js';
import { type Action, issuerCredential, missingRole, type MissingRole, type Policy, rolesOf } from './policy.js';

/** Whether `call` may stay open for long. A new policy ends such a call, and lets the others finish. */
export function isLongPoll(call: Call): boolean {
  return call.type === 'acquire' && call.waitMs > 0;
}

/** Returns undefined if `policy` allows `action` at the Unix time `unixMs`. */
export function denialOf(policy: Policy, principal: Principal, action: Action, unixMs: number): Failure | undefined {
  if (!principal.authenticated)
    return failure('UNAUTHENTICATED', 'the call has no bearer token and no client certificate');
  const lapse = lapseOf(policy, principal, unixMs);
  if (lapse !== undefined) return lapse;
  const roles = rolesOf(policy, principal.name);
  if (roles === undefined) return failure('PERMISSION_DENIED', `${principal.name} is not in the access file`);
  const missing = missingRole(roles, action);
  return missing && failure('PERMISSION_DENIED', `${principal.name} ${lacks(missing, action)}`);
}

/** Returns the reason why the principal's credential proves nothing under `policy`. */
function lapseOf({ tokens, issuers }: Policy, { name, credential }: Principal, unixMs: number): Failure | undefined {
  if (credential === undefined) return undefined;
  if (credential.startsWith('issuer:')) {
    if (issuers.some((issuer) => issuerCredential(issuer) === credential)) return undefined;
    // The token may also be valid under the issuer's new entry, so the client must try again.
    return failure('KEYS_UNAVAILABLE', `the issuer of ${name} has changed since its bearer token was verified`);
  }
  const token = tokens.get(credential);
  if (token?.principal !== name)
    return failure('UNAUTHENTICATED', `this bearer token of ${name} was removed from the access file`);
  if (unixMs < token.expiresAt) return undefined;
  // eslint-disable-next-line no-restricted-globals -- This formats a given time, and reads no clock.
  const expired = `expired at ${new Date(token.expiresAt).toISOString()}; ask an operator for a new one`;
  return failure('UNAUTHENTICATED', `this bearer token of ${name} ${expired}`);
}

function lacks({ role, domain }: MissingRole, { type }: Action): string {
  // Clients open a pipeline and read the domain before their first acquire, so these denials must fit an acquire too.
  if (type === 'pipeline') return 'lacks the holder role';
  if (type === 'get')
    return `lacks the holder role to acquire ${JSON.stringify(domain)}, and the reader role to read it`;
  if (type === 'invalidRequest') return 'has no role for any domain';
  if (domain === undefined) return `lacks the ${role} role, which ${type} needs`;
  const what = type === 'list' || type === 'watch' ? 'every domain with the prefix ' : '';
  return `lacks the ${role} role for ${what}${JSON.stringify(domain)}`;
}
