import { type Call, FORBIDDEN, type History } from './history.js';

/** The errors of contention, and those that a call brings upon itself. */
const EXPECTED = /stale|serialize|concurrently|snapshot|deadlock|blocked all|has changed since|the work failed/i;

/** Returns the broken promises of a history. Each starts with the name of its rule. */
export function violationsOf({ calls, ledger }: History): string[] {
  const violations: string[] = [];
  const highest = new Map<string, number>();
  for (const { domain, token } of ledger) {
    const before = highest.get(domain) ?? 0;
    if (token < before) violations.push(`order: token ${token} wrote ${domain} after token ${before}`);
    highest.set(domain, Math.max(before, token));
  }
  for (const call of calls) {
    const { kind, began, outcome = '' } = call;
    const report = (rule: string, text: string) =>
      violations.push(`${rule}: call ${began} (${kind}, ${outcome}) ${text}`);
    const rows = ledger.filter((entry) => entry.began === began).length;
    if (FORBIDDEN.some((each) => each === kind)) {
      if (rows > 0) report('protection', 'has committed');
      continue;
    }
    const writes = outcome === 'done' && kind !== 'read' && kind !== 'prune';
    if (rows !== (writes ? call.leases.length : 0)) report('atomicity', `has committed ${rows} rows`);
    // The work sees every commit of earlier holders, and none follows. That holds even if the work then fails.
    for (const { lease, earlier } of call.reads) {
      const final = ledger.filter(({ domain, token }) => domain === lease.domain && token < lease.token).length;
      if (final !== earlier) report('read', `saw ${earlier} of ${final} rows below token ${lease.token}`);
    }
    if (outcome.includes('stale') && !calls.some((other) => mayOvertake(other, call)))
      report('progress', 'had no successor');
    if (outcome !== 'done' && kind !== 'disconnect' && !EXPECTED.test(outcome))
      report('progress', 'had no reason to fail');
  }
  return violations;
}

function mayOvertake(other: Call, { leases, ended = Infinity }: Call): boolean {
  return (
    other.began < ended &&
    leases.some(({ domain, token }) =>
      other.kind === 'prune'
        ? (other.ended ?? Infinity) > token
        : other.offered.some((each) => each.domain === domain && each.token > token),
    )
  );
}
