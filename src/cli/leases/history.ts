import { isDeepStrictEqual } from 'node:util';
import { prefixProblem } from '../../base/domain.js';
import { type GetHistoryCall, type HistoryGap, type TenureView, wasNeverReceived } from '../../base/history.js';
import { MAX_PAGE_SIZE } from '../../base/limits.js';
import { FencepostError } from '../../client/errors.js';
import type { CommandSpec } from '../arguments/command.js';
import type { Input } from '../arguments/input.js';
import { readTime } from '../arguments/time-flag.js';
import { formatTime, TIME_FORM } from '../arguments/format-time.js';
import type { Cluster } from '../connection/cluster.js';
import { CLUSTER_OPTIONS, runOnCluster } from '../connection/options.js';
import { EXIT, type Io } from '../io.js';
import { roughDuration } from '../../base/rough-duration.js';
import { printLines } from '../output/print.js';
import { printableJson } from '../output/printable.js';
import { type Cell, type Column, tableLines, toned } from '../output/table.js';
import { readScheduleForHint } from '../schedules/read.js';

const DEFAULT_LIMIT = 100;
const MAX_LIMIT = 100_000;

const COLUMNS: readonly Column[] = [
  { title: 'domain' },
  { title: 'token' },
  { title: 'holder' },
  { title: 'principal' },
  { title: 'start' },
  { title: 'end' },
  { title: 'held', numeric: true },
  { title: 'reason' },
];

const GAP_REASONS: Readonly<Record<string, string>> = {
  pruned: 'they were pruned; raise historyBytes to keep more',
  not_recorded: 'no member has a record of that time',
  unreachable: 'a member that may have them did not respond; see fencepost status',
  behind: 'the node has no leader or is catching up, so it may also lack grants; try another endpoint',
  before_bootstrap: 'the cluster was bootstrapped or restored then',
  outage: 'all members may have been down then, which loses tenures only if their directories were rolled back',
  clock_step: 'a clock was set back, so the recorded times are unreliable; search without --at and --since',
};

type Query = Omit<GetHistoryCall, 'pageSize' | 'pageToken'>;

interface Found {
  readonly tenures: readonly TenureView[];
  readonly gaps: readonly HistoryGap[];
  /** Whether the limit left tenures out. */
  readonly more: boolean;
}

/** `fencepost history [domain]`. */
export const spec: CommandSpec = {
  operands: '[domain]',
  options: [
    { flag: 'prefix', value: 'PREFIX', about: 'show all domains under this prefix, in place of one domain' },
    {
      flag: 'at',
      value: 'TIME',
      about:
        'show who held the domain at this time or in this range, such as 03:12 (that whole minute) or "02:00 to 04:00"',
    },
    { flag: 'since', value: 'TIME', about: 'show who held the domain at this time or later' },
    {
      flag: 'token',
      value: 'TOKEN',
      about: "show the lease that had this token, such as a token from a guard's error",
    },
    { flag: 'limit', value: 'N', about: `show at most this many leases (default ${DEFAULT_LIMIT})` },
    { flag: 'encode', about: 'accept any text as the domain, and encode it as a valid domain name' },
    ...CLUSTER_OPTIONS,
  ],
  notes: `Shows the live leases, and then the ended ones, starting with the most recently ended. The output calls each lease a
tenure. The name of a semaphore matches all its slots, and the domain of a shared lease matches all its readers.
If a node other than the leader responds, the result can lag slightly behind the leader's state.

Write a TIME like ${TIME_FORM}.
Timestamps copied from date, journalctl or a Go program work too. The default time zone is the local one (TZ).
A TIME may name a weekday or an offset, as in "friday 3am" or "03:12 UTC+09:00". Names of months and days must be English.
A date alone means the whole day, and a time alone means its most recent occurrence. A Unix time is in seconds or
milliseconds. Only --at takes a range, such as "yesterday 11pm..1am" or "May 3-4".

The command rejects a time that has two meanings, such as 02:00-04:00 or 04/05/2026, and names the forms that work.`,
  exitCodes: `Exit codes: 0 success, even if no lease matches or the history has gaps; 2 usage error; 3 the cluster was
unreachable or returned an error.`,
  async run(input, io) {
    const query = await readQuery(input);
    const limit = input.integer('limit', 1, MAX_LIMIT) ?? DEFAULT_LIMIT;
    return await runOnCluster(input, io, async (cluster) => {
      const found = await search(cluster, query, limit);
      if (input.has('json')) io.out(printableJson(asJson(found)));
      else {
        await printLines(io, asLines(query, found, io.colour));
        if (found.tenures.length === 0) {
          await suggestSchedule(cluster, query, io);
          await suggestPrefix(cluster, query, io);
        }
      }
      return EXIT.ok;
    });
  },
};

async function readQuery(input: Input): Promise<Query> {
  const domain = input.optionalLeasedDomain() ?? '';
  const prefix = input.text('prefix') ?? '';
  if (domain !== '' && input.has('prefix')) input.addProblem('give either a domain or --prefix, not both');
  else if (domain.endsWith('/') && prefixProblem(domain) === undefined)
    input.addProblem(`for all domains under ${domain}, use --prefix ${domain}`);
  if (input.has('at') && input.has('since')) input.addProblem('give either --at or --since, not both');
  const [at, since] = [await readTime(input, 'at'), await readTime(input, 'since')];
  const token = input.revision('token') ?? 0;
  return { type: 'getHistory', domain, prefix, token, sinceUnixMs: (at ?? since)?.from ?? 0, untilUnixMs: at?.to ?? 0 };
}

/** A run that never started has no tenure, and only its schedule knows why. */
async function suggestSchedule(cluster: Cluster, { domain }: Query, io: Io): Promise<void> {
  const schedule = domain === '' ? undefined : await readScheduleForHint(cluster, domain);
  if (schedule !== undefined)
    io.out(`${domain} has a schedule. To see whether its job has run, use fencepost schedule show ${domain}`);
}

/** Points to the domains below a name that has no tenure itself. */
async function suggestPrefix(cluster: Cluster, query: Query, io: Io): Promise<void> {
  const prefix = `${query.domain}/`;
  if (prefixProblem(prefix) !== undefined) return;
  try {
    const { more } = await search(cluster, { ...query, domain: '', prefix }, 0);
    if (more) io.out(`Domains under ${prefix} have matching tenures. To see them, use --prefix ${prefix}`);
  } catch (error) {
    // The result is already printed, and is complete without the hint.
    if (!(error instanceof FencepostError)) throw error;
  }
}

async function search(cluster: Cluster, query: Query, limit: number): Promise<Found> {
  // A lease that ends between two pages arrives twice, and its end replaces the live tenure.
  const tenures = new Map<string, TenureView>();
  const gaps: HistoryGap[] = [];
  let pageToken = '';
  do {
    const pageSize = Math.min(MAX_PAGE_SIZE, limit + 1 - tenures.size);
    const { answer } = await cluster.call({ ...query, pageSize, pageToken });
    for (const tenure of answer.tenures) tenures.set(`${tenure.token} ${tenure.domain}`, tenure);
    for (const gap of answer.gaps) {
      if (gaps.some((known) => isDeepStrictEqual(known, gap))) continue;
      // Each page reports its own part of a pruned period.
      const later = gap.reason === 'pruned' && gaps.at(-1)?.reason === 'pruned' ? gaps.pop() : undefined;
      gaps.push({ ...gap, toUnixMs: (later ?? gap).toUnixMs });
    }
    pageToken = answer.nextPageToken;
  } while (pageToken !== '' && tenures.size <= limit);
  const all = [...tenures.values()];
  const settled = all.some((tenure) => excludesOthers(query, tenure));
  // A rollback can revive a lease that had ended, and a step of the clock can give two tenures the same time.
  const lasting = query.token === 0 ? ['behind', 'outage', 'clock_step'] : ['behind'];
  return {
    tenures: all.slice(0, limit),
    gaps: gaps.filter(({ reason }) => !settled || lasting.includes(reason)),
    more: all.length > limit,
  };
}

/** An exclusive tenure that has the token, or that spans the whole time, leaves nothing for a gap to hide. */
function excludesOthers({ domain, token, sinceUnixMs, untilUnixMs }: Query, tenure: TenureView): boolean {
  if (tenure.domain !== domain || tenure.sharedToken !== 0) return false;
  const outlasts = tenure.endedRevision === 0 || (untilUnixMs > 0 && tenure.endedAtUnixMs > untilUnixMs);
  return token !== 0 || (tenure.grantedAtUnixMs < sinceUnixMs && outlasts);
}

function asJson({ tenures, gaps, more }: Found): unknown {
  return {
    tenures: tenures.map((tenure) => ({
      ...tenure,
      token: String(tenure.token),
      sharedToken: tenure.sharedToken === 0 ? null : String(tenure.sharedToken),
      endedRevision: String(tenure.endedRevision),
      ...(tenure.endedRevision === 0 && { endedAtUnixMs: null, endedRevision: null, reason: null }),
    })),
    gaps: gaps.map((gap) => ({ ...gap, fromUnixMs: gap.fromUnixMs || null, toUnixMs: gap.toUnixMs || null })),
    more,
  };
}

function* asLines(query: Query, { tenures, gaps, more }: Found, colour: boolean): Generator<string> {
  if (query.sinceUnixMs > 0) yield toned(`Held ${during(query.sinceUnixMs, query.untilUnixMs)}:`, 'dim', colour);
  if (tenures.length > 0) yield* tableLines(COLUMNS, tenures.map(asRow), colour);
  else
    yield gaps.length === 0 ? 'No tenure matches.' : 'Unknown: no recorded tenure matches, but the history has a gap.';
  for (const { fromUnixMs, toUnixMs, reason } of gaps) {
    const why = GAP_REASONS[reason] ?? reason;
    yield toned(`Gap: tenures that ended ${during(fromUnixMs, toUnixMs)} may be missing: ${why}.`, 'bad', colour);
  }
  const matching = tenures.length === 1 ? '1 tenure matches' : `${tenures.length} tenures match`;
  if (more) yield `More than ${matching}. Raise --limit, or use --at.`;
}

function during(from: number, to: number): string {
  if (from === 0) return to === 0 ? 'at any time' : `before ${formatTime(to)}`;
  if (to === 0) return `since ${formatTime(from)}`;
  return from === to ? `at ${formatTime(from)}` : `between ${formatTime(from)} and ${formatTime(to)}`;
}

function asRow(tenure: TenureView): readonly Cell[] {
  const { domain, token, sharedToken, holder, principal, grantedAtUnixMs, endedAtUnixMs, reason, by, note } = tenure;
  const live = tenure.endedRevision === 0;
  const ending = reason.replace('force_', 'force-').replace('_', ' ');
  const byWhom = by === '' ? '' : ` by ${by}`;
  const isUnused = wasNeverReceived(reason);
  const detail = isUnused ? 'no client received this grant' : note;
  const text = detail === '' ? ending + byWhom : `${ending}${byWhom}: ${detail}`;
  const heldMs = (live ? Date.now() : endedAtUnixMs) - grantedAtUnixMs;
  const lost = reason === 'expired' || reason === 'force_released';
  const failed = reason === 'released' && note !== '';
  return [
    domain,
    sharedToken === 0 ? String(token) : `${sharedToken} (shared)`,
    holder,
    principal,
    formatTime(grantedAtUnixMs),
    live ? '' : formatTime(endedAtUnixMs),
    isUnused ? 'never' : roughDuration(Math.max(0, heldMs)),
    live ? { text: 'still held', tone: 'good' } : { text, tone: lost || failed ? 'bad' : 'plain' },
  ];
}
