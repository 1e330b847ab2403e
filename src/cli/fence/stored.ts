/** Shows and resets the fences that a resource stores. */
import type { FenceStore, Observation, ResetRequest, StoredFence } from '../admin/store.js';
import { EXIT, type Io } from '../io.js';
import { print, printLines } from '../output/print.js';
import { printableJson } from '../output/printable.js';
import { type Cell, table, tableLines, toned } from '../output/table.js';

/** `fence show [domain]`. */
export async function show(store: FenceStore, domain: string | undefined, io: Io, json: boolean): Promise<number> {
  const fences = await fencesOf(store, domain);
  const observed = await store.observed(domain);
  if (json) {
    const counts = observed.map((each) => ({ ...each, count: String(each.count) }));
    io.out(printableJson({ resource: store.name, fences: fences.map(fenceJson), observed: counts }));
  } else {
    if (fences.length > 0) await printLines(io, asTable(fences, io.colour));
    else io.err(`fence show: ${domain === undefined ? 'there is no fence yet' : noFence(domain)}`);
    if (observed.length > 0) io.out(`\n${observedTable(observed, io.colour)}`);
  }
  return domain !== undefined && fences.length === 0 ? EXIT.no : EXIT.ok;
}

/** The message of `show` and `reset` for a domain without a fence. */
function noFence(domain: string): string {
  return `${domain} has no fence: no token has been recorded for it in this resource; fencepost fence show lists all fences, and the floors of pruned prefixes`;
}

async function fencesOf(store: FenceStore, domain: string | undefined): Promise<readonly StoredFence[]> {
  if (domain !== undefined) {
    const fence = await store.fence(domain);
    return fence === undefined ? [] : [fence];
  }
  const fences: StoredFence[] = [];
  for await (const fence of store.fences()) fences.push(fence);
  return fences;
}

function asTable(fences: readonly StoredFence[], colour: boolean): Iterable<string> {
  const columns = ['domain', 'token', 'token time', 'issuer', 'incarnation', 'raised at'];
  return tableLines(
    columns.map((title) => ({ title, numeric: title === 'token' })),
    fences.map(({ domain, token, issuer, incarnation, raisedAt }): readonly Cell[] => [
      { text: domain, tone: 'strong' },
      String(token),
      orDash(dateOf(token)),
      orDash(issuer),
      orDash(incarnation),
      orDash(raisedAt),
    ]),
    colour,
  );
}

function observedTable(observed: readonly Observation[], colour: boolean): string {
  const columns = ['observed at', 'operation', 'code', 'domain', 'role', 'application', 'count', 'first', 'last'];
  return table(
    columns.map((title) => ({ title, numeric: title === 'count' })),
    observed.map((each): readonly Cell[] => [
      each.relation,
      each.operation,
      { text: each.code, tone: 'bad' },
      orDash(each.domain === '' ? undefined : each.domain),
      each.role,
      orDash(each.application === '' ? undefined : each.application),
      String(each.count),
      each.firstAt,
      each.lastAt,
    ]),
    colour,
  );
}

/** `fence reset <domain> <token> --note TEXT`. */
export async function reset(store: FenceStore, request: ResetRequest, io: Io, json: boolean): Promise<number> {
  const { domain, token, note } = request;
  const before = await store.reset(request);
  if (before === undefined) {
    if (json) io.out(printableJson({ reset: false, domain, before: null, after: null }));
    else io.err(`fence reset: ${noFence(domain)}`);
    return EXIT.no;
  }
  // The old `raisedAt` does not apply to the new token.
  const after = { ...before, token, incarnation: request.incarnation ?? before.incarnation, raisedAt: undefined };
  print(io, json, { reset: true, domain, before: fenceJson(before), after: fenceJson(after), note }, [
    ['reset', { text: 'yes', tone: 'good' }],
    ['domain', domain],
    ['before', String(before.token)],
    ['now', String(token)],
    ['issuer', before.issuer ?? '-'],
    ['incarnation', after.incarnation ?? '-'],
    ['note', note],
  ]);
  if (!json && token < before.token)
    io.err(toned(`holders of tokens from ${token} to ${before.token} can write again`, 'bad', io.colour));
  return EXIT.ok;
}

/** 2000-01-01 in microseconds since 1970. A lower token is not a timestamp: it comes from a test or another issuer. */
const FIRST_DATE_US = 946_684_800_000_000n;
/** The end of the year 9999. A higher token is not a plausible timestamp. */
const LAST_DATE_US = 253_402_300_799_999_999n;

/**
 * Reads a token as microseconds since 1970. That is about the last election before the grant, because a new leader
 * moves the revision to the clock, and revisions then grow by one per entry. Returns undefined if the token is not a
 * plausible timestamp.
 */
export function dateOf(token: bigint): string | undefined {
  if (token < FIRST_DATE_US || token > LAST_DATE_US) return undefined;
  return new Date(Number(token / 1_000n)).toISOString();
}

/** Formats a fence for `--json`. */
function fenceJson(fence: StoredFence): Readonly<Record<string, unknown>> {
  return {
    domain: fence.domain,
    token: String(fence.token),
    date: dateOf(fence.token) ?? null,
    issuer: fence.issuer ?? null,
    incarnation: fence.incarnation ?? null,
    raisedAt: fence.raisedAt ?? null,
  };
}

/** Shows a missing value as a dash. */
function orDash(text: string | undefined): Cell {
  return text ?? { text: '-', tone: 'dim' };
}
