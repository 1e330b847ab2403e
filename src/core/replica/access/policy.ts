/** The roles, and the role that each call needs. `docs/operations/access.md` summarizes them. */
import { BACKUP_DOMAIN } from '../../../base/domain.js';
import type { Call } from '../../../base/api.js';
import type { AccessIssuer, AccessRules } from '../../../base/generated/internal.js';

/** A prefix that ends with one of these says that it is meant for longer names. */
const SEPARATORS = '/-_.:';

/** The roles of one principal. {@link covers} says which domains a prefix grants. */
export interface Roles {
  readonly operator: boolean;
  readonly backup: boolean;
  /** The prefixes under which the principal may hold leases. It may also read there. */
  readonly holder: readonly string[];
  /** The prefixes under which the principal may read. */
  readonly reader: readonly string[];
}

/** A bearer token that the access file lists. */
export interface ListedToken {
  readonly principal: string;
  /** The Unix time in milliseconds from which the token is denied, or Infinity. */
  readonly expiresAt: number;
}

/** An issuer of JSON Web Tokens. */
export type Issuer = AccessIssuer;

/** Access rules in the form in which calls are checked against them. */
export interface Policy {
  /** The roles by principal name: a certificate's name, a {@link tokenPrincipal} or a {@link jwtPrincipal}. */
  readonly roles: ReadonlyMap<string, Roles>;
  /** The roles by the start of a principal's name, which ends with `:` or `/`. Absent if the file has no such entry. */
  readonly prefixRoles?: ReadonlyMap<string, Roles>;
  /** The tokens by their hashes. */
  readonly tokens: ReadonlyMap<string, ListedToken>;
  readonly issuers: readonly Issuer[];
}

/** Something that a client asks for. */
export type Action =
  | Call
  | { readonly type: 'watch'; readonly prefix: string }
  /** Opens a pipeline stream. Each of its operations is an action of its own. */
  | { readonly type: 'pipeline' }
  /** A request that failed validation. Only a principal with a role learns what is wrong with it. */
  | { readonly type: 'invalidRequest' }
  | { readonly type: 'saveSnapshot' };

/** The role that a principal lacks for an action. */
export interface MissingRole {
  readonly role: keyof Roles;
  /** The domain or prefix for which a `reader` or `holder` role is missing. Absent if any prefix would do. */
  readonly domain?: string;
}

/** Returns the roles of a principal's own entry, or else those of the longest prefix of its name. */
export function rolesOf({ roles, prefixRoles }: Policy, principal: string): Roles | undefined {
  let found = roles.get(principal);
  if (prefixRoles === undefined) return found;
  for (let at = principal.length - 1; found === undefined && at > 0; at--)
    if (principal[at] === ':' || principal[at] === '/') found = prefixRoles.get(principal.slice(0, at + 1));
  return found;
}

/** Converts rules that are stored or sent. */
export function policyOf({ entries, tokens, issuers }: AccessRules): Policy {
  const [roles, prefixRoles] = [new Map<string, Roles>(), new Map<string, Roles>()];
  for (const { name, isPrefix, ...granted } of entries) (isPrefix ? prefixRoles : roles).set(name, granted);
  const listed = tokens.map(({ hash, principal, expiresAt = Infinity }) => [hash, { principal, expiresAt }] as const);
  return { roles, tokens: new Map(listed), issuers, ...(prefixRoles.size > 0 && { prefixRoles }) };
}

/** The reverse of {@link policyOf}. */
export function rulesOf({ roles, prefixRoles = new Map(), tokens, issuers }: Policy, digest: string): AccessRules {
  const entriesOf = (named: ReadonlyMap<string, Roles>, isPrefix: boolean): AccessRules['entries'] =>
    [...named].map(([name, granted]) => ({ name, isPrefix, ...granted }));
  return {
    digest,
    entries: [...entriesOf(roles, false), ...entriesOf(prefixRoles, true)],
    // A time before 1970 has no encoding, and has passed like 1 ms.
    tokens: [...tokens].map(([hash, { principal, expiresAt }]) =>
      expiresAt === Infinity ? { hash, principal } : { hash, principal, expiresAt: Math.max(1, expiresAt) },
    ),
    issuers,
  };
}

/** Returns the credential of an issuer's tokens. It leaves out the keys, which each node gets in its own way. */
export function issuerCredential({ name, issuer, audience }: Issuer): string {
  return `issuer:${name} ${issuer} ${audience}`;
}

/** Returns the principal of the bearer tokens that are listed under `name`. It has no `=`, so no subject equals it. */
export function tokenPrincipal(name: string): string {
  return `token:${name}`;
}

/** Returns the principal of a JSON Web Token. Neither an issuer's name nor a subject's first attribute has a colon. */
export function jwtPrincipal(issuerName: string, subject: string): string {
  return `jwt:${issuerName}:${subject}`;
}

/** Whether `value` is a `sub` claim within the limit of OpenID Connect Core, section 2. */
export function isJwtSubject(value: unknown): value is string {
  return typeof value === 'string' && /^[ -~]{1,255}$/.test(value);
}

/**
 * Returns the role that `action` needs and `roles` lacks, or undefined if the action is allowed.
 *
 * A list is allowed only if its prefix matches nothing but granted domains, so it needs no filter. A watch may also name
 * one granted domain, as the observer of an election does; {@link mayRead} then filters its events. The state machine
 * rejects a request id that belongs to another domain, so the domain of a Withdraw cannot be a pretext.
 */
export function missingRole(roles: Roles, action: Action): MissingRole | undefined {
  if (roles.operator) return undefined;
  switch (action.type) {
    case 'acquire':
    case 'withdraw':
      return missingHolder(roles, action.domain);
    case 'lifeline':
      return roles.holder.length > 0 ? undefined : { role: 'holder' };
    case 'release':
      return missingHolder(roles, action.lease.domain);
    case 'renew':
      for (const { domain } of action.leases) if (!covers(roles.holder, domain)) return { role: 'holder', domain };
      return undefined;
    case 'verify':
      return missingReader(roles, action.lease.domain);
    case 'get':
      return roles.backup && action.domain === BACKUP_DOMAIN ? undefined : missingReader(roles, action.domain);
    case 'list':
    case 'listSemaphores':
      return missingReaderOfAll(roles, action.prefix);
    case 'listSchedules':
      return action.exact ? missingReader(roles, action.prefix) : missingReaderOfAll(roles, action.prefix);
    case 'watch':
      return missingReader(roles, action.prefix);
    case 'getHistory':
      return action.domain === '' ? missingReaderOfAll(roles, action.prefix) : missingReader(roles, action.domain);
    case 'getStatus':
    case 'pipeline':
    case 'invalidRequest':
      return roles.holder.length + roles.reader.length > 0 ? undefined : { role: 'reader' };
    case 'forceRelease':
    case 'transferLeadership':
    case 'changeLimits':
    case 'changeSemaphore':
    case 'changeSchedule':
    case 'changeMembers':
    case 'getStateHash':
      return { role: 'operator' };
    case 'saveSnapshot':
      return roles.backup ? undefined : { role: 'backup' };
  }
}

function missingHolder({ holder }: Roles, domain: string): MissingRole | undefined {
  return covers(holder, domain) ? undefined : { role: 'holder', domain };
}

function missingReader(roles: Roles, domain: string): MissingRole | undefined {
  return mayRead(roles, domain) ? undefined : { role: 'reader', domain };
}

/** As a prefix of a request, the granted name `billing` would also match `billing-secret`. */
function missingReaderOfAll(roles: Roles, prefix: string): MissingRole | undefined {
  const sibling = `${prefix}x`;
  return mayRead(roles, prefix) && mayRead(roles, sibling) ? undefined : { role: 'reader', domain: prefix };
}

/** Whether `roles` allow reading `domain`. */
export function mayRead({ operator, holder, reader }: Roles, domain: string): boolean {
  return operator || covers(reader, domain) || covers(holder, domain);
}

/** Whether a prefix ends with a name, as `billing` does, and not with a separator, as `billing/` and `jobs-` do. */
export function endsWithName(prefix: string): boolean {
  return prefix !== '' && !SEPARATORS.includes(prefix.charAt(prefix.length - 1));
}

/**
 * Whether one of `prefixes` grants `domain`. A name matches only whole: `billing` grants that domain, the slots of that
 * semaphore and the domains under `billing/`, but not `billing-secret`. Any other prefix grants all that starts with it.
 */
function covers(prefixes: readonly string[], domain: string): boolean {
  for (const prefix of prefixes) {
    if (!domain.startsWith(prefix)) continue;
    const next = domain[prefix.length];
    if (!endsWithName(prefix) || next === undefined || next === '/' || next === '#') return true;
  }
  return false;
}
