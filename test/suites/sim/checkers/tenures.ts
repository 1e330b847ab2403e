/** Runs the lease history on every member, and compares its responses with the simulator's record of holders. */
import type { GetHistoryCall, HistoryGap, TenureView } from '../../../../src/base/history.js';
import type { NodeId } from '../../../../src/base/ids.js';
import type { Random } from '../../../../src/base/random.js';
import type { Block } from '../../../../src/server/history/block.js';
import { LeaseHistory } from '../../../../src/server/history/history.js';
import type { Command } from '../../../../src/core/lease/commands.js';
import type { Applied } from '../../../../src/core/lease/types.js';
import { notReadyReasons } from '../../../../src/server/monitoring/readiness.js';
import type { Member } from '../../../../src/core/raft/types.js';
import type { Context } from '../../../../src/core/replica/state.js';
import type { Loaded } from '../../../../src/core/replica/types.js';
import type { Coverage } from '../coverage.js';
import { SimHistory } from '../lease-history.js';
import type { Observer, Process, Report, Step } from '../observation.js';
import { chance, pick } from '../random.js';
import { HolderRecord, type Holding, timeOf } from './holder-record.js';

/** Runs are short, so the history is written more often than on a real node. */
const FLUSH_MS = 300;
const HOLDINGS_PER_CHECK = 4;
/** The manual promises nothing about clocks that differ by less. */
const TOLERANCE_MS = 1_000;
const EVERYTHING = { domain: '', prefix: '', sinceUnixMs: 0, untilUnixMs: 0, token: 0 };

interface Running {
  readonly node: NodeId;
  readonly context: Readonly<Context>;
  readonly own: SimHistory;
  flushedAt: number;
  lastIndex: number;
  /** The process was the first leader of a new cluster, and has applied every entry since. */
  hasSeenAll: boolean;
  isCheckDue: boolean;
}

interface Found {
  readonly tenures: TenureView[];
  readonly gaps: HistoryGap[];
}

/**
 * Reports NOBODY if a search misses a holder without reporting a gap. Reports TENURE if it shows a wrong tenure, or a
 * gap on a node that has seen everything. Queries run between two tasks and send no messages, so they change no run.
 */
export class TenureChecker implements Observer {
  readonly record = new HolderRecord();
  readonly #report: Report;
  readonly #coverage: Coverage;
  readonly #random: Random;
  readonly #tokensAreOrdered: () => boolean;
  readonly #running = new Map<NodeId, Running>();
  /** The folders by directory id, so a wiped disk has none. */
  #folders = new Map<string, Block[]>();
  readonly #recovered = new Map<NodeId, Block[]>();
  /** The bases of the clusters that have committed an entry with a time. */
  readonly #usedBases = new Set<number>();
  #rolledBack = false;
  #isOff = false;

  constructor(report: Report, coverage: Coverage, random: Random, tokensAreOrdered: () => boolean) {
    this.#tokensAreOrdered = tokensAreOrdered;
    this.#report = report;
    this.#coverage = coverage;
    this.#random = random;
  }

  started({ member: { node, directory }, genesis }: Process, _: Loaded, context: Readonly<Context>): void {
    const folder = this.#folders.get(directory) ?? this.#recovered.get(node) ?? [];
    this.#recovered.delete(node);
    this.#folders.set(directory, folder);
    this.record.leadsUs.set(genesis.numbering.base, genesis.leadUs);
    this.record.noteTime('bootstrap', Math.floor((genesis.numbering.base - (genesis.leadUs ?? 0)) / 1_000));
    const own = new SimHistory(context, folder);
    const progress = { flushedAt: 0, lastIndex: context.applied, hasSeenAll: false, isCheckDue: true };
    this.#running.set(node, { node, context, own, ...progress });
  }

  entryApplied({ member }: Process, index: number, applied: Applied, command: Command | undefined): void {
    const running = this.#running.get(member.node);
    if (running === undefined) return;
    const { lease, leadership, genesis, appliedTerm } = running.context;
    noteSnapshot(running, index - 1);
    running.lastIndex = index;
    running.own.recorder.add(index, applied, command);
    const unixMs = timeOf(command, genesis.leadUs);
    if (unixMs > 0) this.record.noteTime(String(lease.revision), unixMs);
    else if (command?.type !== 'advance') return;
    if (this.#usedBases.has(genesis.numbering.base)) return;
    this.#usedBases.add(genesis.numbering.base);
    running.hasSeenAll = leadership?.term === appliedTerm && appliedTerm === genesis.startTerm + 1;
  }

  stepped({ process, events, at, context }: Step): void {
    const running = this.#running.get(process.member.node);
    if (running === undefined) return;
    for (const event of events)
      if (event.type === 'message' && event.message.type === 'append')
        running.own.recorder.witness.heardLeader(event.message.term);
    noteSnapshot(running, context.applied);
    if (at - running.flushedAt >= FLUSH_MS) {
      running.flushedAt = at;
      running.own.flush();
    }
    if (!running.isCheckDue || isBehind(running)) return;
    running.isCheckDue = false;
    // Promises settle after the current task and before the next one, so the cluster does not change during a check.
    Promise.resolve()
      .then(() => this.#check(running))
      .catch((error: unknown) => {
        this.#report({ code: 'NOCRASH', text: `a query of the history failed: ${String(error)}` });
      });
  }

  ended({ member }: Process): void {
    this.#running.delete(member.node);
  }

  /** Copies all folders. The returned function rolls the cluster back, and half of the operators keep the folders. */
  copyFolders(): () => void {
    const copies = new Map([...this.#folders].map(([directory, folder]) => [directory, [...folder]]));
    // The checklist of a rollback demands a cluster version with Advances.
    const isSupported = [...this.#running.values()].some(({ context }) => context.lease.skipped > 0);
    return () => {
      this.#rolledBack = true;
      this.#isOff ||= !isSupported;
      if (chance(this.#random, 500)) this.#folders = copies;
    };
  }

  /** Gives the next directory of this member's node its history, as `fencepost recover` does. */
  recoverFrom({ node, directory }: Member): void {
    this.#recovered.set(node, this.#folders.get(directory) ?? []);
  }

  /** Checks every running member. */
  async checkMembers(): Promise<void> {
    for (const running of this.#running.values()) await this.#check(running);
  }

  async #check(running: Running): Promise<void> {
    const { holdings } = this.record;
    if (this.#isOff || holdings.length === 0 || this.#running.get(running.node) !== running) return;
    // A rollback with slow clocks uses erased revisions again, and the history cannot tell their two uses apart.
    if (!this.#tokensAreOrdered()) return;
    const alone = await this.#search(running, false, {});
    if (alone.gaps.some(({ reason }) => reason === 'behind')) return;
    if (running.hasSeenAll && alone.gaps.length > 0)
      this.#report({ code: 'TENURE', text: `${running.node} missed nothing, but has ${JSON.stringify(alone.gaps)}` });
    const hasEveryEntry = !this.#rolledBack && alone.gaps.every(({ reason }) => reason === 'outage');
    const unordered = holdings.filter(({ lease, moments }) => moments.some((at) => at.unixMs < lease.grantedAtUnixMs));
    for (let count = 0; count < HOLDINGS_PER_CHECK; count++) {
      const holding = pick(this.#random, count === 0 && unordered.length > 0 ? unordered : holdings);
      await this.#checkHolding(running, holding, hasEveryEntry);
    }
  }

  async #checkHolding(running: Running, holding: Holding, hasEveryEntry: boolean): Promise<void> {
    const { domain, token } = holding.lease;
    const { revision, numbering } = running.context.lease;
    const isOwnCluster = holding.base === numbering.base;
    // A follower may lag by a moment, and a cluster with a slow clock may reuse the tokens of a lost one.
    const moments = holding.moments.filter((each) => each.revision <= (isOwnCluster ? revision : numbering.base));
    const [grant, last] = [moments[0], moments.at(-1)];
    if (grant === undefined || last === undefined) return;
    const reachesPeers = chance(this.#random, 500);
    const expectHolder = async (filter: Partial<GetHistoryCall>): Promise<TenureView | undefined> => {
      const { tenures, gaps } = await this.#search(running, reachesPeers, { domain, ...filter });
      const tenure = tenures.find((each) => each.domain === domain && each.token === token);
      if (tenure !== undefined) this.#coverage.count(isOwnCluster ? 'tenure found' : 'tenure found after a recovery');
      else if (gaps[0] !== undefined) this.#coverage.count(`tenure in a gap: ${gaps[0].reason}`);
      else {
        const search = `${JSON.stringify(filter)} ${reachesPeers ? 'with' : 'without'} peers`;
        const held = `lease ${token} of ${domain}, held from ${grant.unixMs} to ${last.unixMs}`;
        this.#report({ code: 'NOBODY', text: `${running.node} finds neither a gap nor ${held}, for ${search}` });
      }
      return tenure;
    };

    const tenure = await expectHolder({ token });
    const isRecorded = tenure !== undefined && !this.#rolledBack;
    if (isRecorded) this.#compare(running, holding, tenure);
    for (const moment of [grant, pick(this.#random, moments), last]) {
      // Nobody can know of a step of the clock among entries that are lost.
      const isOwnTime = moment === grant || moment.revision === tenure?.endedRevision;
      const isExact = (isRecorded && isOwnTime) || this.record.isInOrder(moment.position);
      if (!isExact && !(isRecorded && hasEveryEntry)) continue;
      const slackMs = isExact ? 0 : TOLERANCE_MS;
      await expectHolder({ sinceUnixMs: moment.unixMs - slackMs, untilUnixMs: moment.unixMs + slackMs });
    }
  }

  #compare({ node, context }: Running, { lease, endedRevision, moments }: Holding, found: TenureView): void {
    const hasEnded = endedRevision > 0 && endedRevision <= context.lease.revision;
    const hasRightEnd = found.endedRevision === endedRevision && found.endedAtUnixMs === moments.at(-1)?.unixMs;
    const hasRightGrant = found.holder === lease.holder && found.grantedAtUnixMs === lease.grantedAtUnixMs;
    if (hasRightGrant && (!hasEnded || hasRightEnd)) return;
    const expected = JSON.stringify({ ...lease, endedRevision });
    this.#report({ code: 'TENURE', text: `${node} shows ${JSON.stringify(found)} for ${expected}` });
  }

  async #search(running: Running, reachesPeers: boolean, filter: Partial<GetHistoryCall>): Promise<Found> {
    const history = this.#historyOf(running, reachesPeers);
    const pageSize = filter.domain === undefined ? 1_000 : pick(this.#random, [2, 1_000]);
    const found: Found = { tenures: [], gaps: [] };
    let pageToken = '';
    do {
      const page = await history.page({ type: 'getHistory', ...EVERYTHING, ...filter, pageSize, pageToken });
      found.tenures.push(...page.tenures);
      found.gaps.push(...page.gaps);
      pageToken = page.nextPageToken;
    } while (pageToken !== '');
    return found;
  }

  #historyOf(running: Running, reachesPeers: boolean): LeaseHistory<SimHistory> {
    const { context, own } = running;
    return new LeaseHistory(
      context,
      own,
      {
        history: ({ node }, call, stopRevision) => {
          const peer = reachesPeers ? this.#running.get(node) : undefined;
          if (peer?.context.genesis.incarnation !== context.genesis.incarnation)
            return Promise.reject(new Error(`${node} is unreachable`));
          return this.#historyOf(peer, false).servePeer(call, stopRevision);
        },
      },
      () => isBehind(running),
    );
  }
}

/** A member is checked as soon as it is ready after a snapshot, when no later entry bounds its gap yet. */
function noteSnapshot(running: Running, index: number): void {
  if (index === running.lastIndex) return;
  running.lastIndex = index;
  running.hasSeenAll = false;
  running.isCheckDue = true;
}

function isBehind({ context }: Running): boolean {
  return notReadyReasons(context, context.applied).length > 0;
}
