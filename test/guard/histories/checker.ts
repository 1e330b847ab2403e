import { type Call, FORBIDDEN, type History, isAcknowledged, PROGRAMS } from './history.js';

/** The errors of contention, and those that a call brings upon itself. */
const EXPECTED = /stale|serialize|concurrently|snapshot|deadlock|blocked all|has changed since|the work failed/i;

/** Returns the broken promises of a history. Each starts with the name of its rule. */
export function violationsOf({ calls, outages, ledger }: History): string[] {
  const violations: string[] = [];
  const highest = new Map<string, number>();
  for (const { domain, token } of ledger) {
    const before = highest.get(domain) ?? 0;
    if (token < before) violations.push(`order: token ${token} wrote ${domain} after token ${before}`);
    highest.set(domain, Math.max(before, token));
  }
  for (const call of calls) {
    const { kind, began, ended = Infinity, outcome = '' } = call;
    const report = (rule: string, text: string) =>
      violations.push(`${rule}: call ${began} (${kind}, ${outcome}) ${text}`);
    const rows = ledger.filter((entry) => entry.began === began).length;
    if (outcome.includes('moved back')) report('alarm', 'reported lost commits');
    if (FORBIDDEN.some((each) => each === kind)) {
      if (rows > 0) report('protection', 'has committed');
      continue;
    }
    const done = outcome === 'done';
    const nextOutage = outages.find((outage) => outage.ended > began);
    const interrupted = !done && nextOutage !== undefined && nextOutage.began < ended;
    const allRows = kind === 'read' || kind === 'prune' ? 0 : call.leases.length;
    const possibleRows = interrupted ? [0, allRows] : [done ? allRows : 0];
    if (!possibleRows.includes(rows)) report('atomicity', `has committed ${rows} rows`);
    // No fence checks the reads of a program, so they count only if its write has passed.
    const isProgram = PROGRAMS.some((each) => each === kind);
    const reads = isProgram && !done ? [] : call.reads;
    const admitted = isAcknowledged(call) || reads.length > 0;
    if (admitted && calls.some((other) => hasOvertaken(other, call)))
      report('durability', 'passed a fence after the acknowledgement of a higher token');
    // The work sees every commit of earlier holders, and none follows. That holds even if the work then fails, unless
    // a crash takes a raise that the guard could not flush.
    const flushed = done || (kind === 'throw' && !interrupted);
    const bindingReads = flushed || nextOutage === undefined ? reads : [];
    for (const { lease, earlier } of bindingReads) {
      const final = ledger.filter(({ domain, token }) => domain === lease.domain && token < lease.token).length;
      if (final !== earlier) report('read', `saw ${earlier} of ${final} rows below token ${lease.token}`);
    }
    if (outcome.includes('stale') && !calls.some((other) => mayOvertake(other, call)))
      report('progress', 'had no successor');
    const mustFail = kind === 'disconnect' || kind === 'unraised program';
    if (!done && !interrupted && !mustFail && !EXPECTED.test(outcome)) report('progress', 'had no reason to fail');
  }
  return violations;
}

function hasOvertaken(other: Call, { leases, began }: Call): boolean {
  if (!isAcknowledged(other) || (other.ended ?? Infinity) > began) return false;
  return leases.some(({ domain, token }) => other.leases.some((each) => each.domain === domain && each.token > token));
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
