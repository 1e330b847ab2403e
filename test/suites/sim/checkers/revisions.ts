/** Checks the Advances, and the tokens after a rollback of all data directories. */
import type { Command } from '../../../../src/core/lease/commands.js';
import { keyOf } from '../../../../src/core/raft/member.js';
import { entriesBetween } from '../../../../src/core/raft/raft.js';
import type { Configuration, Entry, Member } from '../../../../src/core/raft/types.js';
import { configurationAt, lastIndex } from '../../../../src/core/raft/view.js';
import type { Context, Leadership } from '../../../../src/core/replica/state.js';
import type { Loaded } from '../../../../src/core/replica/types.js';
import type { Coverage } from '../coverage.js';
import type { Observer, Process, Report, Step } from '../observation.js';

/** The payload of an Advance is shorter than this, so longer ones need not be decoded. */
const SHORT_BYTES = 20;

/** A leader must follow clocks that are this far ahead of its last Advance, and has this long to notice them. */
const FOLLOW_MS = 2_100;
/** A leader must not follow clocks that are this far ahead of its last Advance. */
const HUGE_MS = 30 * 86_400_000;
/** A token floor puts the base ahead of the clock by whole days. */
const DAY_US = 86_400_000_000;

/** One leader's last Advance, and the clocks that were reported to it. Other times are on its monotonic clock. */
interface Following {
  readonly clocks: Map<string, number>;
  advance: { readonly unixMs: number; readonly at: number } | undefined;
  behindSince: number | undefined;
}

/** What is known since the directories were put back. */
interface Rollback {
  /** The highest revision that was applied before. A resource may have seen it as a token. */
  readonly issued: number;
  /** The highest revision that an entry in the copies can have. A lease up to it keeps its token. */
  copied: number;
  /** The nodes whose copies were read. */
  readonly read: Set<string>;
  /** False once a clock, plus the cluster's lead, was at or below `issued`, which breaks the assumption of the guarantee. */
  guaranteed: boolean;
}

/**
 * Reports:
 *
 * - ADVANCE: a leader moves the revision to a time that no majority of the voters' clocks has reached, or does not follow
 *   a majority of clocks that was set forward, or follows a huge jump.
 * - ROLLBACK: after a rollback of all directories, a new entry grants a token that is not above all earlier ones.
 */
export class RevisionChecker implements Observer {
  readonly #report: Report;
  readonly #coverage: Coverage;
  /** By node: the highest wall clock that it has read. */
  readonly #clocks = new Map<string, number>();
  /** By process: the end of its log after its last step. */
  readonly #ends = new Map<number, number>();
  readonly #following = new WeakMap<Leadership, Following>();
  /** By incarnation: how far its base was ahead of the clock at its first step. The product's own record is not trusted. */
  readonly #leadsUs = new Map<string, number>();
  #issued = 0;
  #rollback: Rollback | undefined;

  constructor(report: Report, coverage: Coverage) {
    this.#report = report;
    this.#coverage = coverage;
  }

  /** Records that all directories were put back to copies. */
  rolledBack(): void {
    this.#rollback = { issued: this.#issued, copied: 0, read: new Set(), guaranteed: true };
  }

  /** False after a rollback that broke an assumption of the token order. */
  get tokensAreOrdered(): boolean {
    return this.#rollback?.guaranteed ?? true;
  }

  started({ run, member }: Process, _loaded: Loaded, context: Readonly<Context>): void {
    this.#ends.set(run, lastIndex(context.raft));
    const rollback = this.#rollback;
    if (rollback === undefined || rollback.read.has(member.node)) return;
    rollback.read.add(member.node);
    let revision: number = context.lease.revision;
    for (const entry of entriesBetween(context.raft, context.applied, lastIndex(context.raft))) {
      const command = shortCommand(context, entry);
      revision = Math.max(revision + 1, command?.type === 'advance' ? command.to : 0);
    }
    rollback.copied = Math.max(rollback.copied, revision);
  }

  ended({ run }: Process): void {
    this.#ends.delete(run);
  }

  stepped(step: Step): void {
    const { process, time, context } = step;
    const { node } = process.member;
    const { raft, leadership } = context;
    this.#clocks.set(node, Math.max(this.#clocks.get(node) ?? 0, time.unixMs));
    this.#issued = Math.max(this.#issued, context.lease.revision);
    const { incarnation, numbering } = context.genesis;
    if (!this.#leadsUs.has(incarnation))
      this.#leadsUs.set(incarnation, Math.max(0, Math.round((numbering.base - time.unixMs * 1_000) / DAY_US)) * DAY_US);
    const [before, end] = [this.#ends.get(process.run) ?? 0, lastIndex(raft)];
    this.#ends.set(process.run, end);
    if (leadership !== undefined && end > before && before >= raft.snapshot.index) {
      for (const entry of entriesBetween(raft, before, end))
        if (entry.term === leadership.term) this.#check(step, leadership, entry);
    }
    if (leadership !== undefined) this.#checkFollowing(step, leadership);
    if (this.#rollback?.guaranteed === true) this.#checkTokens(step, this.#rollback);
  }

  #check({ process, context, time }: Step, leadership: Leadership, entry: Entry): void {
    const command = shortCommand(context, entry);
    if (command?.type !== 'advance') return;
    const { node } = process.member;
    const { configuration } = configurationAt(context.raft, entry.index);
    this.#coverage.count('revision advanced');
    const following = this.#followingOf(leadership);
    const lastMs = following.advance?.unixMs ?? 0;
    const toMs = (command.to - (context.genesis.leadUs ?? 0)) / 1_000;
    if (lastMs > 0 && toMs > lastMs + HUGE_MS)
      this.#report({ code: 'ADVANCE', text: `${node} follows a jump of the clocks from ${lastMs} ms to ${toMs} ms` });
    following.advance = { unixMs: Math.max(toMs, lastMs), at: time.nowMs };
    following.behindSince = undefined;
    if (toMs <= majorityClockMs(configuration, (voter) => this.#clocks.get(voter.node))) return;
    this.#report({
      code: 'ADVANCE',
      text: `${node} advances to ${command.to}, which no majority's clock has reached`,
    });
  }

  #followingOf(leadership: Leadership): Following {
    const following = this.#following.get(leadership) ?? {
      clocks: new Map(),
      advance: undefined,
      behindSince: undefined,
    };
    this.#following.set(leadership, following);
    return following;
  }

  #checkFollowing({ process, events, time, context }: Step, leadership: Leadership): void {
    const following = this.#followingOf(leadership);
    const { clocks, advance } = following;
    const { node } = process.member;
    for (const event of events) {
      const reply = event.type === 'message' && event.message.type === 'heartbeatReply' ? event.message : undefined;
      if (reply?.term === leadership.term && reply.unixMs !== undefined) clocks.set(keyOf(reply.from), reply.unixMs);
    }
    if (advance === undefined || !events.some(({ type }) => type === 'tick')) return;
    clocks.set(keyOf(process.member), time.unixMs);
    const { configuration } = configurationAt(context.raft, lastIndex(context.raft));
    const reachedMs = majorityClockMs(configuration, (voter) => clocks.get(keyOf(voter)));
    const behindMs = reachedMs - advance.unixMs - (time.nowMs - advance.at);
    // A leader that wants an Advance may be unable to propose it.
    const isBehind = behindMs > FOLLOW_MS && behindMs < HUGE_MS && leadership.revisions.wantedSince === undefined;
    following.behindSince = isBehind ? (following.behindSince ?? time.nowMs) : undefined;
    if (time.nowMs - (following.behindSince ?? Infinity) <= FOLLOW_MS) return;
    this.#report({ code: 'ADVANCE', text: `${node} stays ${Math.round(behindMs)} ms behind a majority of the clocks` });
  }

  #checkTokens({ process, time, context }: Step, rollback: Rollback): void {
    const leadUs = this.#leadsUs.get(context.genesis.incarnation) ?? 0;
    if (time.unixMs * 1_000 + leadUs <= rollback.issued) {
      rollback.guaranteed = false;
      this.#coverage.count('rolled back with a clock behind the tokens');
      return;
    }
    for (const lease of context.lease.leases.values()) {
      // A reader that joins revived shares presents their token, which is in the copies.
      const { domain, sharedToken: token = lease.token } = lease;
      if (token > rollback.issued) this.#coverage.count('token checked after a rollback');
      if (token <= rollback.copied || token > rollback.issued) continue;
      const text = `${process.member.node} grants ${domain} with token ${token}; revision ${rollback.issued} was issued before the rollback`;
      this.#report({ code: 'ROLLBACK', text });
    }
  }
}

function majorityClockMs({ voters, outgoing }: Configuration, clockOf: (voter: Member) => number | undefined): number {
  const reached = (outgoing.length === 0 ? [voters] : [voters, outgoing]).map((members) => {
    const clocks = members.map((member) => clockOf(member) ?? 0);
    return Math.max(...clocks.filter((each) => 2 * clocks.filter((other) => other >= each).length > clocks.length));
  });
  return Math.min(...reached);
}

function shortCommand({ codec }: Readonly<Context>, { kind, payload }: Entry): Command | undefined {
  return kind === 'command' && payload.length < SHORT_BYTES ? codec.decode(payload) : undefined;
}
