/** Polls the node's status and activity, and derives the cluster's health from them. */
import type { Activity } from '../api/activity-report.js';
import { type LimitCheckView, missedWork } from '../../../base/missed-work.js';
import { type Api, ApiError, isDenial } from '../api/client.js';
import type { Freshness, Status } from '../api/types.js';
import { type Label, timeOf } from './format.js';
import type { Loop } from './task.js';

const POLL_MS = 2_000;
const RETRY_MS = 1_000;
/** A call times out only after several seconds. The page stops calling its data current once a response is this late. */
const LATE_MS = 1_500;
/** GetStatus waits this long for a silent member. */
const MEMBER_WAIT_MS = 2_000;
/** The leader's verdicts that replace a member's role. The alarms have the cause and the next step. */
const CONDITIONS: Readonly<Record<string, Label>> = {
  catching_up: { text: 'catching up', tone: 'warn' },
  unsteady: { text: 'unsteady', tone: 'bad' },
  no_large_messages: { text: 'no large messages', tone: 'bad' },
  stuck: { text: 'stuck', tone: 'bad' },
  slow_disk: { text: 'slow disk', tone: 'warn' },
  damaged_disk: { text: 'damaged disk', tone: 'bad' },
  full_disk: { text: 'full disk', tone: 'bad' },
  no_descriptors: { text: 'no descriptors', tone: 'bad' },
};

/** Returns the label of a verdict that replaces a member's role. A newer leader may have verdicts that this page lacks. */
function verdictLabel(condition: string): Label | undefined {
  if (['', 'working', 'unproven', 'silent'].includes(condition)) return undefined;
  return CONDITIONS[condition] ?? { text: condition.replaceAll('_', ' '), tone: 'warn' };
}

/** One member, as the page's node and the leader see it. */
export interface MemberRow {
  readonly key: string;
  readonly node: string;
  readonly address: string;
  readonly state: Label;
  /** The entries that the member lacks. Undefined without the leader's view of a reachable member. */
  readonly lag: number | undefined;
  readonly version: string | undefined;
}

/** Returns the status of the page's node and of each member that responded. */
function statusesOf(status: Status): Status[] {
  return [status, ...(status.peers ?? []).flatMap((peer) => peer.status ?? [])];
}

/** Returns the leader that the node knows, if any. */
export function leaderOf({ leaderId }: Status): string | undefined {
  return leaderId === '' ? undefined : leaderId;
}

function leaderStatusOf(status: Status): Status | undefined {
  return statusesOf(status).find(({ nodeId, role }) => nodeId === status.leaderId && role === 'ROLE_LEADER');
}

/** Lists the members. Only the leader measures lag, so a follower's page takes it from the leader's status. */
export function memberRows(status: Status): MemberRow[] {
  const statuses = statusesOf(status);
  const leader = leaderStatusOf(status);
  return ((leader ?? status).members ?? []).map((member) => {
    const { nodeId: node, peerAddress: address = '', directoryId = '', condition = '' } = member;
    const own = statuses.find(({ nodeId }) => nodeId === node);
    const silent = (status.peers?.find(({ nodeId }) => nodeId === node)?.error ?? '') !== '';
    const reachable = !silent && (leader === undefined || own === leader || member.reachable === true);
    const verdict = leader === undefined ? undefined : verdictLabel(condition);
    let state: Label = { text: member.voter === true ? 'follower' : 'learner', tone: 'plain' };
    // A member that accepts no new connection still replies to the leader, which then knows the cause.
    if (silent && leader !== undefined && member.reachable === true)
      state = verdict?.tone === 'bad' ? verdict : { text: 'no status', tone: 'bad' };
    else if (!reachable) state = { text: 'unreachable', tone: 'bad' };
    else if (own?.stopping === true) state = { text: 'stopping', tone: 'bad' };
    else if (verdict !== undefined) state = verdict;
    else if (node === status.leaderId) state = { text: 'leader', tone: 'good' };
    else if (own?.role === 'ROLE_CANDIDATE') state = { text: 'candidate', tone: 'warn' };
    else if (own?.role === 'ROLE_STOPPED') state = { text: 'stopped', tone: 'bad' };
    const lag = leader !== undefined && reachable ? Number(member.lag ?? 0) : undefined;
    return { key: `${node} ${directoryId}`, node, address, state, lag, version: own?.version };
  });
}

/** An alarm or a warning, and the nodes that report it. */
export interface Notice {
  readonly node: string;
  readonly text: string;
}

/** Lists the warnings of all members. A warning that several members share is listed once. */
export function warningsOf(status: Status): Notice[] {
  const sources = new Map<string, string[]>();
  for (const { nodeId, warnings = [], caller } of statusesOf(status))
    for (const text of [...warnings.map(({ message = '' }) => message), ...(caller?.warnings ?? [])])
      sources.set(text, [...(sources.get(text) ?? []), nodeId]);
  return [...sources].map(([text, nodes]) => ({ node: nodes.sort().join(', '), text }));
}

/** Lists the alarms of all members, and the reason why a member gave no status. */
export function alarmsOf(status: Status): Notice[] {
  // Such a member cannot report its own alarm.
  const exhausted = leaderStatusOf(status)?.members?.filter(({ condition }) => condition === 'no_descriptors');
  const causeOf = (node: string): string | undefined => exhausted?.find(({ nodeId }) => nodeId === node)?.reason;
  return [
    ...statusesOf(status).flatMap(({ nodeId, alarms = [] }) => alarms.map((text) => ({ node: nodeId, text }))),
    ...(status.peers ?? []).flatMap(({ nodeId, error = '' }) =>
      error === '' ? [] : [{ node: nodeId, text: `gave no status: ${causeOf(nodeId) ?? error}` }],
    ),
  ];
}

function missedWorkOf(status: Status): LimitCheckView[] {
  const nodes = statusesOf(status).map(({ role, limitChecks = [] }) => ({
    isLeader: role === 'ROLE_LEADER',
    checks: limitChecks.map(({ domain = '', limit = '', limitMs = '0', ageMs = '0', verdict = '' }) => ({
      domain,
      limit,
      limitMs: Number(limitMs),
      ageMs: Number(ageMs),
      verdict,
    })),
  }));
  return missedWork(nodes);
}

/** The latest status and activity. They are kept when the node stops responding. */
export class Cluster implements Loop {
  status: Status | undefined;
  activity: Activity | undefined;
  /** The limits of monitored domains that are exceeded, and then those that cannot be decided. */
  missedWork: readonly LimitCheckView[] = [];
  /** The browser's time at the last successful poll, in Unix milliseconds. */
  updatedAt: number | undefined;
  /** Why the last poll failed. It is empty if the node gave no response at all. */
  problem: string | undefined;
  /** Set if the access rules reject the caller altogether. Polling then ends. */
  denial: ApiError | undefined;
  /** Whether the page has waited unusually long for the current poll. */
  isLate = false;
  /** The node's time at the last poll at which it had a leader, in Unix milliseconds. */
  confirmedAt: number | undefined;
  readonly #api: Pick<Api, 'activity' | 'status'>;
  readonly #changed: () => void;

  /** Calls `changed` when a poll becomes late. */
  constructor(api: Pick<Api, 'activity' | 'status'>, changed: () => void) {
    this.#api = api;
    this.#changed = changed;
  }

  async step(signal: AbortSignal): Promise<number> {
    // A hidden tab and a sleeping computer do not poll.
    if (Date.now() - (this.updatedAt ?? Infinity) > POLL_MS + LATE_MS) this.#markLate();
    const polled = this.#expect(this.#api.status(true, signal), MEMBER_WAIT_MS + LATE_MS);
    // A visitor without a token must cause only one denial.
    if (this.status === undefined) await polled;
    // The activity waits for no other member, so it shows a frozen node sooner.
    const [status, activity] = await Promise.all([polled, this.#expect(this.#api.activity(signal), LATE_MS)]);
    this.activity = activity;
    this.isLate = false;
    if (leaderOf(status) !== undefined) this.confirmedAt = activity.nowUnixMs;
    this.status = status;
    this.missedWork = missedWorkOf(status);
    this.updatedAt = Date.now();
    this.problem = undefined;
    return leaderOf(status) === undefined ? RETRY_MS : POLL_MS;
  }

  failed(error: unknown): number | undefined {
    if (isDenial(error)) {
      this.denial = error;
      return undefined;
    }
    this.problem = error instanceof ApiError ? error.message : '';
    return RETRY_MS;
  }

  async #expect<T>(response: Promise<T>, withinMs: number): Promise<T> {
    const timer = setTimeout(() => {
      this.#markLate();
    }, withinMs);
    try {
      return await response;
    } finally {
      clearTimeout(timer);
    }
  }

  #markLate(): void {
    this.isLate = true;
    this.#changed();
  }

  /** Whether a lease of this domain or slot, with this grant time, is older than its limit `hold`. */
  isHeldTooLong(name: string, grantedAtUnixMs: string | undefined): boolean {
    const [monitored] = name.split('#');
    const ageMs = (this.activity?.nowUnixMs ?? 0) - (timeOf(grantedAtUnixMs) ?? Infinity);
    return this.missedWork.some(
      ({ domain, limit, limitMs }) => domain === monitored && limit === 'hold' && ageMs > limitMs,
    );
  }

  /** The best consistency that the node can offer now. */
  get freshness(): Freshness {
    return this.status && leaderOf(this.status) === undefined ? 'FRESHNESS_LOCAL' : 'FRESHNESS_LINEARIZABLE';
  }

  /** Whether the data on the page may be out of date. */
  get stale(): boolean {
    return this.problem !== undefined || this.isLate || this.freshness === 'FRESHNESS_LOCAL';
  }

  /** The cluster's health in one or two words. */
  get health(): Label {
    const { status } = this;
    if (this.problem !== undefined) return { text: 'Unreachable', tone: 'bad' };
    if (status === undefined) return { text: 'Connecting', tone: 'plain' };
    if (this.isLate) return { text: 'No response yet', tone: 'warn' };
    if (leaderOf(status) === undefined) return { text: 'No leader', tone: 'bad' };
    if (memberRows(status).some(({ state }) => state.tone === 'bad')) return { text: 'Degraded', tone: 'warn' };
    return alarmsOf(status).length > 0 ? { text: 'Alarm', tone: 'warn' } : { text: 'Healthy', tone: 'good' };
  }
}
