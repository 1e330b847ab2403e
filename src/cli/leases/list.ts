import type { DomainView, ListAnswer, ListCall } from '../../base/api.js';
import { MAX_PAGE_SIZE } from '../../base/limits.js';
import { LIST_SORTS, type ListQuery, type ListSort, Ranking, rankOf } from '../../base/list-query.js';
import type { CommandSpec } from '../arguments/command.js';
import type { Input } from '../arguments/input.js';
import type { Cluster } from '../connection/cluster.js';
import { CLUSTER_OPTIONS, LOCAL_OPTION, readFreshness, runOnCluster } from '../connection/options.js';
import { EXIT, type Io } from '../io.js';
import { roughDuration } from '../../base/rough-duration.js';
import { printLines } from '../output/print.js';
import { printableJson } from '../output/printable.js';
import { type Cell, type Column, tableLines } from '../output/table.js';
import { EARLIER_HOLDERS, grantFreezeLeftMs } from './grant-freeze.js';
import { domainJson } from './views.js';

const COLUMNS: readonly Column[] = [
  { title: 'domain' },
  { title: 'token' },
  { title: 'holder' },
  { title: 'since' },
  { title: 'ttl ms', numeric: true },
  { title: 'left ms', numeric: true },
  { title: 'waiting', numeric: true },
];

const DETAILED_COLUMNS: readonly Column[] = [
  { title: 'domain' },
  { title: 'token' },
  { title: 'holder' },
  { title: 'principal' },
  { title: 'age', numeric: true },
  { title: 'left', numeric: true },
  { title: 'waiting', numeric: true },
  { title: 'longest wait', numeric: true },
  { title: 'note' },
];

const SORTED_ROWS = 100;

/** `fencepost list [prefix]`. */
export const spec: CommandSpec = {
  operands: '[prefix]',
  options: [
    {
      flag: 'details',
      about:
        "also show each lease's principal, age, longest wait and lifeline, and possible deadlocks; implied by --sort, --waiting and --principal",
    },
    {
      flag: 'sort',
      value: 'ORDER',
      about: `show the ${SORTED_ROWS} oldest leases (age), longest waits (wait) or longest queues (queue); wait and queue imply --waiting`,
    },
    { flag: 'waiting', about: 'show only domains with waiters' },
    {
      flag: 'principal',
      value: 'NAME',
      about: 'show only the leases of this principal, such as token:billing for the bearer token named billing',
    },
    LOCAL_OPTION,
    ...CLUSTER_OPTIONS,
  ],
  notes: `Lists the domains and semaphore slots that are held, are in a cool-down or have waiters. --json prints one line for
each. With --details, that line gains the fields principal, ageMs, longestWaitMs, possibleDeadlock and holderWaitsFor.

A principal is the identity under which a holder called the cluster. A lifeline is a connection that a holder with
--crash-grace keeps open, so that the cluster notices when the holder dies.`,
  exitCodes:
    'Exit codes: 0 success, even if the list is empty; 2 usage error; 3 the cluster was unreachable or returned an error.',
  async run(input, io) {
    const prefix = input.optionalOperand() ?? '';
    const freshness = readFreshness(input);
    const query = readQuery(input);
    const pageSize = query?.sort === undefined ? MAX_PAGE_SIZE : SORTED_ROWS;
    return await runOnCluster(input, io, async (cluster) => {
      // Keep only the rows in memory: each view also holds up to 4 KiB of metadata.
      const rows: (readonly Cell[])[] = [];
      const pages = pagesOf(cluster, { type: 'list', prefix, pageSize, after: '', freshness, ...(query && { query }) });
      let shownOfMore: number | undefined;
      let hasLease = false;
      const shownPages = query?.sort === undefined ? pages : merged(pages, query.sort);
      for await (const { domains, scan } of shownPages) {
        hasLease ||= domains.some(({ lease }) => lease !== undefined);
        if (input.has('json')) {
          const lines = domains.map((view) =>
            printableJson({ ...domainJson(view), ...(scan && detailsOf(view, scan.nowUnixMs)) }),
          );
          await printLines(io, lines);
        } else rows.push(...domains.map((view) => (scan ? asDetailedRow(view, scan.nowUnixMs) : asRow(view))));
        if (scan?.truncated === true) shownOfMore = domains.length;
      }
      if (!input.has('json')) await printLines(io, tableLines(query ? DETAILED_COLUMNS : COLUMNS, rows, io.colour));
      if (shownOfMore !== undefined)
        io.err(
          `These are the first ${shownOfMore} domains. For others, give a longer prefix, or use --details without --sort.`,
        );
      // A lease proves that grants are not frozen.
      if (!hasLease) await noteGrantFreeze(cluster, io);
      return EXIT.ok;
    });
  },
};

async function noteGrantFreeze(cluster: Cluster, io: Io): Promise<void> {
  const leftMs = await grantFreezeLeftMs(cluster, io);
  if (leftMs === undefined) return;
  io.err(`Grants are frozen for ${roughDuration(leftMs)} more. The list may be incomplete: ${EARLIER_HOLDERS}.`);
}

function readQuery(input: Input): ListQuery | undefined {
  const order = input.text('sort');
  const sort = LIST_SORTS.find((each) => each === order);
  if (order !== sort) input.addProblem(`--sort must be age, wait or queue, not ${JSON.stringify(order)}`);
  const principal = input.text('principal');
  if (principal === '') input.addProblem('--principal is empty; fencepost list --details shows the principals');
  const waiting = input.has('waiting');
  if (!input.has('details') && !waiting && sort === undefined && principal === undefined) return undefined;
  return { sort, waiting, possibleDeadlock: false, principal: principal ?? '' };
}

async function* pagesOf(cluster: Cluster, call: ListCall): AsyncGenerator<ListAnswer> {
  let { after } = call;
  do {
    const { answer } = await cluster.call({ ...call, after });
    // The leader can change between two pages.
    yield answer;
    after = answer.next;
  } while (after !== '');
}

/** Yields one page with the first domains of all `pages`. */
async function* merged(pages: AsyncIterable<ListAnswer>, sort: ListSort): AsyncGenerator<ListAnswer> {
  const ranking = new Ranking<DomainView>(SORTED_ROWS, ({ lease, details, queueLength }) =>
    rankOf(sort, {
      grantedAtUnixMs: lease?.grantedAtUnixMs,
      waitingSinceUnixMs: details?.waitingSinceUnixMs,
      queueLength,
    }),
  );
  let nowUnixMs = 0;
  for await (const { domains, scan } of pages) {
    ranking.add(domains, scan?.truncated === true);
    nowUnixMs = scan?.nowUnixMs ?? nowUnixMs;
  }
  yield { type: 'list', domains: ranking.rows, next: '', scan: { nowUnixMs, truncated: ranking.truncated } };
}

function asRow({ domain, lease, leftMs, queueLength, coolDownLeftMs }: DomainView): readonly Cell[] {
  return [
    domain,
    lease === undefined ? '' : String(lease.token),
    lease?.holder ?? (coolDownLeftMs > 0 ? { text: `closed for ${coolDownLeftMs} ms`, tone: 'dim' } : ''),
    lease === undefined ? '' : new Date(lease.grantedAtUnixMs).toISOString(),
    lease === undefined ? '' : String(lease.ttlMs),
    leftMs === 0 ? '' : String(leftMs),
    String(queueLength),
  ];
}

/** The fields that a query adds to `--json`. */
interface Details {
  readonly principal: string | null;
  readonly ageMs: number | null;
  readonly longestWaitMs: number | null;
  readonly possibleDeadlock: boolean;
  readonly holderWaitsFor: string | null;
}

function detailsOf({ lease, queueLength, details }: DomainView, nowUnixMs: number): Details {
  const { principal = '', waitingSinceUnixMs = 0, possibleDeadlock = false, holderWaitsFor = '' } = details ?? {};
  // An earlier leader's clock may have been ahead.
  const since = (unixMs: number): number => Math.max(0, nowUnixMs - unixMs);
  return {
    principal: principal || null,
    ageMs: lease === undefined ? null : since(lease.grantedAtUnixMs),
    longestWaitMs: queueLength === 0 ? null : since(waitingSinceUnixMs),
    possibleDeadlock,
    holderWaitsFor: holderWaitsFor || null,
  };
}

function asDetailedRow(view: DomainView, nowUnixMs: number): readonly Cell[] {
  const { principal, ageMs, longestWaitMs, possibleDeadlock, holderWaitsFor } = detailsOf(view, nowUnixMs);
  const awaited = holderWaitsFor ?? 'a domain under another prefix';
  const deadlock = `possible deadlock: its holder waits for ${awaited}`;
  const lifeline = view.lease?.lifeline?.explanation;
  return [
    ...asRow(view).slice(0, 3),
    principal ?? '',
    ageMs === null ? '' : roughDuration(ageMs),
    view.leftMs === 0 ? '' : roughDuration(view.leftMs),
    String(view.queueLength),
    longestWaitMs === null ? '' : roughDuration(longestWaitMs),
    possibleDeadlock ? { text: [deadlock, lifeline ?? []].flat().join('. '), tone: 'bad' } : (lifeline ?? ''),
  ];
}
