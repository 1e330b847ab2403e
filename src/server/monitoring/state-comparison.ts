/**
 * Compares the members' state hashes in the background. Members that have applied the same entries must have the same
 * state, so a difference shows a bug or damaged memory. A member that differs from a quorum retires.
 */
import { performance } from 'node:perf_hooks';
import { setTimeout as delay } from 'node:timers/promises';
import { errorMessage } from '../../base/error-message.js';
import type { MemberHash } from '../../base/generated/internal.js';
import type { NodeId } from '../../base/ids.js';
import { sameMember } from '../../core/raft/member.js';
import type { Member, MemberAddress } from '../../core/raft/types.js';
import { isLeader, isMember, lastIndex } from '../../core/raft/view.js';
import { currentConfiguration, listedMembers, otherNodes } from '../../core/replica/membership/current.js';
import type { Context } from '../../core/replica/state.js';
import { REPLACE_MEMBER } from '../storage/refused.js';
import type { Retirement } from '../storage/retired.js';
import type { ComparedHashes, PeerMonitor } from '../transport/monitor.js';
import type { Log } from '../log/log.js';
import { describeHashes, divergedMembers } from './divergence.js';
import type { StateHasher } from './state-hasher.js';
import { type Skip, UncheckedMembers } from './unchecked.js';

/** The interval at which a node checks whether a comparison is due. */
const CHECK_MS = 5_000;
/** The pause after the node's start, and after an attempt in which this node could not hash its state. */
const RETRY_MS = 30_000;
/** The pause after a hash. With a large state it is {@link PAUSE_FACTOR} times the hash's duration instead. */
const INTERVAL_MS = 300_000;
const PAUSE_FACTOR = 20;
/** The time for which the log's growth is measured before an index is chosen. */
const MEASURE_MS = 200;
/** The alarm's key in the replica's alarms. */
const ALARM = 'stateMismatch';

/** The result of comparing one member with this node. */
export type ComparisonResult = 'equal' | 'different' | 'skipped';

/** The dependencies of a {@link StateComparison}. */
export interface ComparisonPorts {
  readonly context: Readonly<Context>;
  readonly hasher: StateHasher;
  readonly hashScheme: string;
  readonly peers: PeerMonitor;
  readonly log: Log;
  /** Stops this member for good. */
  readonly retire: (retirement: Retirement) => void;
}

/** Runs the comparisons of one node, and keeps its alarm. */
export class StateComparison {
  /** The number of members that were compared with this node, by result. */
  readonly results: Record<ComparisonResult, number> = { equal: 0, different: 0, skipped: 0 };
  readonly unchecked: UncheckedMembers;
  readonly #ports: ComparisonPorts;
  /** The members whose last hash differed from this node's. */
  #different: readonly Member[] = [];
  #notBefore = performance.now() + RETRY_MS;
  #timer: NodeJS.Timeout | undefined;

  constructor(ports: ComparisonPorts) {
    this.#ports = ports;
    this.unchecked = new UncheckedMembers(ports.log);
  }

  /** Whether the state of some member differs from this node's. */
  get mismatch(): boolean {
    return this.#different.length > 0;
  }

  /** Starts to compare periodically. */
  start(): void {
    this.#timer = setInterval(() => {
      this.#check();
    }, CHECK_MS).unref();
  }

  /** Starts no further comparison. */
  stop(): void {
    clearInterval(this.#timer);
  }

  /** Retires this member. Throws unless its own last hash and its own configuration confirm the divergence. */
  diverged({ index, hashes }: ComparedHashes): void {
    const { context, hasher, retire } = this.#ports;
    const { last } = hasher;
    const diverged = divergedMembers(currentConfiguration(context), hashes);
    const own = diverged.find((member) => sameMember(member, context.options.self));
    if (last?.index !== index || last.hash !== own?.hash)
      throw new Error(`it cannot confirm that a quorum has another hash at index ${index}`);
    const detail = `the state of this member differs from the majority's at revision ${last.revision} (${describeHashes(hashes)})`;
    const reason = `${detail}: check the machine's memory, and report the bug. ${REPLACE_MEMBER}`;
    retire({ reason, need: { cause: 'diverged', detail } });
  }

  /** Compares every other member with this node once, and acts on the result. Adds those that it omits to `skipped`. */
  async #compare(skipped: Map<NodeId, Skip>): Promise<void> {
    const { context, hasher, hashScheme, peers, log } = this.#ports;
    const firstIndex = lastIndex(context.raft);
    const comparable = await this.#each(otherNodes(context), { skipped, expected: true }, async (peer) => {
      const report = await peers.status(peer);
      if (report.hashScheme !== hashScheme) throw new Error(`it hashes as ${report.hashScheme}, not ${hashScheme}`);
      return peer;
    });
    if (comparable.length === 0) return;
    await delay(MEASURE_MS);
    // The requests must arrive before the members apply the index, yet the log must reach it. The log has just grown
    // for longer than a request takes, so twice that growth is a safe lead. An idle cluster hashes its last index.
    const index = lastIndex(context.raft) + 2 * Math.max(0, lastIndex(context.raft) - firstIndex);
    const { self } = context.options;
    const [[own], hashes] = await Promise.all([
      this.#each([self], { skipped, expected: false }, async () => ({ ...self, ...(await hasher.hashAt(index)) })),
      this.#each(comparable, { skipped, expected: false }, async (peer): Promise<MemberHash> => {
        const { hello, hash } = await peers.hash(peer, { index, hashScheme });
        return { node: hello.node, directory: hello.directory, hash };
      }),
    ]);
    if (own === undefined || hashes.length === 0) return;
    const all = [own, ...hashes];
    log.debug('compared the state hashes', { index, revision: own.revision, hashes: describeHashes(all) });
    const diverged = divergedMembers(currentConfiguration(context), all).map(({ node }) => node);
    this.#record(own, hashes, alarmText(all, diverged, own.revision));
    const compared = { index, hashes: all };
    // This node comes last, because its exit would cancel the reports. The next comparison repeats a lost one.
    await Promise.all(
      comparable.filter(({ node }) => diverged.includes(node)).map((peer) => this.#report(peer, compared)),
    );
    if (diverged.includes(self.node)) this.diverged(compared);
  }

  async #report(peer: MemberAddress, compared: ComparedHashes): Promise<void> {
    try {
      await this.#ports.peers.reportDivergence(peer, compared);
    } catch (error) {
      this.#ports.log.warn('a diverged member did not confirm its exit', {
        member: peer.node,
        reason: errorMessage(error),
      });
    }
  }

  #check(): void {
    const { context, hasher, log } = this.#ports;
    this.#keepDifferent(this.#different);
    // A former leader keeps its alarm and keeps comparing. The alarm would otherwise pause at each leader change.
    const compares = isLeader(context.raft) || this.mismatch;
    this.unchecked.keep(compares ? listedMembers(context).map(({ node }) => node) : []);
    if (!compares) return;
    // Every member hashes, so a new leader continues the schedule of the previous one.
    const { last } = hasher;
    const pauseMs = Math.max(INTERVAL_MS, PAUSE_FACTOR * (last?.tookMs ?? 0));
    // A node with an alarm goes first. The leader's comparisons would otherwise postpone its own for ever.
    const dueAt = last === undefined ? 0 : last.endedAt + (this.mismatch ? pauseMs / 2 : pauseMs);
    if (performance.now() < Math.max(dueAt, this.#notBefore)) return;
    this.#notBefore = Infinity;
    const skipped = new Map<NodeId, Skip>();
    this.#compare(skipped).then(
      () => {
        this.unchecked.record(skipped);
        this.#notBefore = performance.now() + RETRY_MS;
      },
      (error: unknown) => {
        this.#notBefore = performance.now() + INTERVAL_MS;
        log.error('the comparison of the state hashes failed', { error: errorMessage(error) });
      },
    );
  }

  /** Runs `work` for all members in parallel and returns the results. A member for which it fails is skipped. */
  async #each<M extends Pick<MemberAddress, 'node'>, T>(
    members: readonly M[],
    { skipped, expected }: { readonly skipped: Map<NodeId, Skip>; readonly expected: boolean },
    work: (member: M) => Promise<T>,
  ) {
    const attempt = async (member: M): Promise<T[]> => {
      try {
        return [await work(member)];
      } catch (error) {
        this.results.skipped++;
        skipped.set(member.node, { reason: errorMessage(error), expected });
        this.#ports.log.debug('skipped a member in the comparison of the state hashes', {
          member: member.node,
          reason: errorMessage(error),
        });
        return [];
      }
    };
    return (await Promise.all(members.map(attempt))).flat();
  }

  #record(own: MemberHash, hashes: readonly MemberHash[], alarm: string): void {
    const { context, log } = this.#ports;
    const different = hashes.filter(({ hash }) => hash !== own.hash);
    this.results.different += different.length;
    this.results.equal += hashes.length - different.length;
    if (different.length > 0) {
      context.health.alarms.set(ALARM, alarm);
      log.error(alarm);
    }
    const notCompared = this.#different.filter((member) => !hashes.some((each) => sameMember(each, member)));
    this.#keepDifferent([...notCompared, ...different]);
  }

  /** Keeps those of `members` that are still members, and ends the alarm if there are none. */
  #keepDifferent(members: readonly Member[]): void {
    const { context, log } = this.#ports;
    const listed = isMember(context.raft) ? listedMembers(context) : [];
    this.#different = members.filter((member) => listed.some((each) => sameMember(each, member)));
    if (!this.mismatch && context.health.alarms.delete(ALARM)) log.info('the states of the members no longer differ');
  }
}

function alarmText(hashes: readonly MemberHash[], diverged: readonly NodeId[], revision: number): string {
  const next =
    diverged.length > 0
      ? `a diverged member exits by itself, or repairs itself with autoRepair. To replace it by hand: stop ${diverged.toSorted().join(', ')}, keep a copy of the data directory, start with an empty one, run fencepost member replace, and report the bug`
      : 'no hash has a majority; keep copies of all data directories, and report the bug';
  return `the states of the members differ at revision ${revision} (${describeHashes(hashes)}): ${next}`;
}
