/**
 * Converts and compares the replicated limits. The configured limits are used only at bootstrap. After that the limits
 * are part of the state, and only the `limits` command changes them.
 */
import { LIMIT_NAMES, type PrefixQuota, type SharedLimits } from '../../base/shared-limits.js';
import type { ChangeableLimits } from '../lease/types.js';
import { type Context, log } from './state.js';

/** Converts limits from the state's field names to the configuration's. */
export function sharedLimits({
  queue,
  leasesPerPrincipal,
  waitersPerPrincipal,
  prefixes,
}: ChangeableLimits): SharedLimits {
  return { queueLimit: queue, leasesPerPrincipal, waitersPerPrincipal, prefixQuotas: prefixes };
}

/** Converts a change from the configuration's field names to the state's. */
export function stateChange({ queueLimit, prefixQuotas, ...same }: Partial<SharedLimits>): Partial<ChangeableLimits> {
  return {
    ...(queueLimit === undefined ? {} : { queue: queueLimit }),
    ...same,
    ...(prefixQuotas === undefined ? {} : { prefixes: prefixQuotas }),
  };
}

/** Returns an alarm that lists each configured limit which differs from the cluster's, or undefined if none does. */
export function limitsAlarm(configured: ChangeableLimits, effective: ChangeableLimits): string | undefined {
  const [own, shared] = [formatLimits(configured), formatLimits(effective)];
  const differences = Object.keys(own)
    .filter((name) => own[name] !== shared[name])
    .map((name) => `${name} ${own[name] ?? ''}, not ${shared[name] ?? ''}`);
  if (differences.length === 0) return undefined;
  return `the limits configured on this node differ from the cluster's, which take precedence: ${differences.join('; ')}. Correct the node's configuration, or run fencepost limits set`;
}

/** Warns if the cluster's limits have changed from `before` and differ from this node's configuration. */
export function warnIfLimitsDiffer(context: Context, before: ChangeableLimits): void {
  const { options, lease } = context;
  const alarm = limitsAlarm(options.limits, lease.limits);
  if (alarm !== undefined && alarm !== limitsAlarm(options.limits, before)) log(context, 'warn', alarm);
}

/** Formats each limit in the configuration's syntax, by name. */
export function formatLimits(limits: ChangeableLimits): Readonly<Record<string, string>> {
  const shared = sharedLimits(limits);
  const numbers = LIMIT_NAMES.map((name) => [name, String(shared[name])] as const);
  return { ...Object.fromEntries(numbers), prefixQuotas: formatQuotas(shared.prefixQuotas) };
}

/** Sorts the quotas, so that equal sets give equal strings. */
function formatQuotas(quotas: readonly PrefixQuota[]): string {
  const texts = quotas.map(({ prefix, leases, waiters }) => `${prefix}=${leases}/${waiters}`);
  return texts.length === 0 ? 'none' : texts.sort().join(',');
}
