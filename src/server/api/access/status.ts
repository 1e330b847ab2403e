/** Decides what a principal sees of a node's status. */
import type { GetStatusAnswer, NodeWarning } from '../../../base/api.js';
import { endsWithName, mayRead, type Policy, type Roles, rolesOf } from '../../../core/replica/access/policy.js';

/** The alert rules warn equally early, about tokens and about certificates. */
const EXPIRY_WARNING_MS = 14 * 86_400_000;
/** The part of the alarm about differing limits that lists the configured quotas and the cluster's. */
const QUOTAS_IN_ALARM = /(?<=prefixQuotas) \S+, not \S+\b/;

const NO_ROLES: Roles = { operator: false, backup: false, holder: [], reader: [] };

/** Returns one line for each token that expires soon or has expired: those of `only`, or else everyone's. */
export function expiryWarnings({ tokens }: Policy, only?: string): string[] {
  const now = Date.now();
  return [...tokens.values()]
    .filter(({ principal, expiresAt }) => principal === (only ?? principal) && expiresAt - now < EXPIRY_WARNING_MS)
    .map(
      ({ principal, expiresAt }) =>
        `a bearer token of ${principal} ${now < expiresAt ? 'expires' : 'expired'} at ${new Date(expiresAt).toISOString()}; give its clients a new one, and remove it from the access file`,
    );
}

/** Adds the caller to `status`, and removes the prefixes, domains and warnings of other teams. */
export function statusFor(policy: Policy, principal: string, status: GetStatusAnswer): GetStatusAnswer {
  // The principal may have been removed while its call was in flight.
  const roles = rolesOf(policy, principal) ?? NO_ROLES;
  const { operator, holder, reader } = roles;
  const listable = [...holder, ...reader].map((prefix) => (endsWithName(prefix) ? `${prefix}/` : prefix));
  const granted = operator ? [''] : [...new Set(listable)].sort();
  const readablePrefixes = granted.filter((own) => !granted.some((other) => other !== own && own.startsWith(other)));
  const shown = filterWarnings(status, ({ principal: about = '' }) => operator || about === '' || about === principal);
  return {
    ...(granted.includes('') ? shown : changeEachNode(shown, (own) => restricted(own, roles, readablePrefixes))),
    caller: { principal, readablePrefixes, warnings: expiryWarnings(policy, operator ? undefined : principal) },
  };
}

/** Applies `change` to `status`, and to the status of each peer in it. */
function changeEachNode(status: GetStatusAnswer, change: (own: GetStatusAnswer) => GetStatusAnswer): GetStatusAnswer {
  const peers = status.peers?.map((peer) =>
    peer.type === 'answered' ? { ...peer, status: change(peer.status) } : peer,
  );
  return { ...change(status), ...(peers && { peers }) };
}

function filterWarnings(status: GetStatusAnswer, keep: (warning: NodeWarning) => boolean): GetStatusAnswer {
  return changeEachNode(status, (own) => ({ ...own, ...(own.warnings && { warnings: own.warnings.filter(keep) }) }));
}

function restricted(status: GetStatusAnswer, roles: Roles, readable: readonly string[]): GetStatusAnswer {
  const { limits, alarms, limitChecks } = status;
  // A quota on the start of a readable prefix limits the caller too, and reveals no name.
  const applies = (prefix: string): boolean => readable.some((own) => prefix.startsWith(own) || own.startsWith(prefix));
  return {
    ...status,
    alarms: alarms.map((alarm) => alarm.replace(QUOTAS_IN_ALARM, '')),
    limits: limits && { ...limits, prefixQuotas: limits.prefixQuotas.filter(({ prefix }) => applies(prefix)) },
    ...(limitChecks && { limitChecks: limitChecks.filter(({ domain }) => mayRead(roles, domain)) }),
  };
}
