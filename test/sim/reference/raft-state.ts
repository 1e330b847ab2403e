/** The state of the reference Raft model. */
import type { Random } from '../../../src/base/random.js';
import type { Member, SnapshotMeta } from '../../../src/raft/types.js';
import type { Context } from '../../../src/replica/state.js';
import type { Loaded } from '../../../src/replica/types.js';
import { ModelLog } from './log.js';
import { electorate, type Electorate, keyOf, optionalKey } from './members.js';

/** One pre-vote or vote round. */
export interface Campaign {
  readonly stage: 'pre' | 'real';
  /** The term that the candidate would lead. */
  readonly term: number;
  readonly attempt: number;
  readonly last: { readonly index: number; readonly term: number };
  readonly transfer: boolean;
  readonly votes: Map<string, boolean>;
}

/** A leader's state, which is discarded when it steps down. */
export interface Leading {
  readonly term: number;
  readonly termStart: number;
  /** The configuration whose `others` the leader replicates to. A newly appended one applies from the next step. */
  electorate: Electorate;
  others: ReadonlySet<string>;
  readonly match: Map<string, number>;
  readonly round: Map<string, number>;
  /** The tick of each peer's last reply. */
  readonly heardAt: Map<string, number>;
  /** The number of the newest request to each peer. */
  readonly request: Map<string, number>;
  issued: number;
  confirmed: number;
}

/** A write in flight. A truncation lowers `end`. */
export interface Write {
  readonly seq: number;
  readonly term: number;
  readonly vote: string | undefined;
  readonly install: boolean;
  end: number;
}

/** The events of the current step. The step's effects are checked against them at its end. */
export interface StepFacts {
  /** The granted pre-votes, as `candidate term attempt`. */
  readonly preVotes: Set<string>;
  readonly campaigns: Campaign[];
  /** The terms in which this member was leader at some point of the step. */
  readonly led: Map<number, Leading>;
  /** The highest durable index at any point of the step. */
  stable: number;
  /** The leaders that this member knew at some point of the step. */
  readonly leaders: Set<string>;
  /** The commit index at which a serving leader stepped down. The entries that it appended first are unknown. */
  lostAt: number | undefined;
  /** The term at the beginning of the step. */
  termBefore: number;
  /** A decision depended on those unknown entries, so the model copies the member's state if it is plausible. */
  unsure: boolean;
}

/** The expected state of one process's Raft core, rebuilt from its events and effects alone. */
export interface RaftModel {
  readonly self: Member;
  readonly key: string;
  readonly minTicks: number;
  readonly maxTicks: number;
  term: number;
  vote: string | undefined;
  role: 'follower' | 'pre' | 'real' | 'leader';
  leader: string | undefined;
  campaign: Campaign | undefined;
  leading: Leading | undefined;
  attempt: number;
  readonly log: ModelLog;
  electorates: Electorate[];
  commit: number;
  /** The member is the leader and has applied its no-op. */
  ready: boolean;
  seq: number;
  write: Write | undefined;
  submitted: number;
  stable: number;
  hardStateDirty: boolean;
  truncateFrom: number | undefined;
  install: SnapshotMeta | undefined;
  durable: { term: number; vote: string | undefined };
  /** The durable votes, by term. */
  readonly votes: Map<number, string>;
  /** This member's campaigns, by term. */
  readonly campaigns: Map<number, Campaign>;
  /** The known leader of each term. */
  readonly leaders: Map<number, string>;
  /** The index that each append request matched, by term and request number. */
  readonly matches: Map<number, Map<number, number>>;
  /** The highest ReadIndex round received in each term. */
  readonly rounds: Map<number, number>;
  ticks: number;
  elapsed: number;
  timeout: number;
  /** The terms since the last quick write under a leader, and the tick at which the last write began. */
  terms: number;
  wroteAt: number;
  /** A copy of the core's generator. The model draws from it in the same order, and so predicts the timeouts. */
  readonly random: Random;
  heardAt: number | undefined;
  early: { dueAt: number | undefined; term: number | undefined; lastAt: number | undefined };
  removed: boolean;
  stalled: boolean;
  lastStepAt: number | undefined;
  firstStepAt: number | undefined;
  /** The index of the newest durable snapshot. */
  snapshotIndex: number;
  readonly pendingWrites: Map<string, number>;
  readonly peers: Map<string, { boot: string | undefined; silent: boolean }>;
  readonly facts: StepFacts;
}

/** Resets the facts for a new step. All steps reuse one object, because they are numerous and mostly empty. */
export function resetFacts(model: RaftModel): void {
  const { facts, leading, leader } = model;
  if (facts.preVotes.size > 0) facts.preVotes.clear();
  if (facts.campaigns.length > 0) facts.campaigns.length = 0;
  const stays = leading !== undefined && facts.led.get(leading.term) === leading;
  if (facts.led.size > (stays ? 1 : 0)) facts.led.clear();
  if (leading !== undefined && facts.led.size === 0) facts.led.set(leading.term, leading);
  if (facts.leaders.size > (leader !== undefined && facts.leaders.has(leader) ? 1 : 0)) facts.leaders.clear();
  if (leader !== undefined && facts.leaders.size === 0) facts.leaders.add(leader);
  facts.stable = model.stable;
  facts.lostAt = undefined;
  facts.termBefore = model.term;
  facts.unsure = false;
}

/** Returns the model of a process that has just started: a follower that knows only the contents of its disk. */
export function startRaft(self: Member, loaded: Loaded, context: Readonly<Context>): RaftModel {
  const { hard, snapshot } = loaded;
  const log = new ModelLog(loaded.compactionPoint, loaded.entries);
  const electorates = [electorate(snapshot.configurationIndex, snapshot.configuration)];
  for (const entry of loaded.entries) {
    if (entry.configuration !== undefined && entry.index > snapshot.index) {
      electorates.push(electorate(entry.index, entry.configuration));
    }
  }
  const { electionMinTicks, electionMaxTicks } = context.raft.options;
  const vote = optionalKey(hard.vote);
  return {
    self,
    key: keyOf(self),
    minTicks: electionMinTicks,
    maxTicks: electionMaxTicks,
    term: hard.term,
    vote,
    role: 'follower',
    leader: undefined,
    campaign: undefined,
    leading: undefined,
    attempt: 0,
    log,
    electorates,
    commit: snapshot.index,
    ready: false,
    seq: 0,
    write: undefined,
    submitted: log.last,
    stable: log.last,
    hardStateDirty: false,
    truncateFrom: undefined,
    install: undefined,
    durable: { term: hard.term, vote },
    votes: new Map(vote === undefined ? [] : [[hard.term, vote]]),
    campaigns: new Map(),
    leaders: new Map(),
    matches: new Map(),
    rounds: new Map(),
    ticks: 0,
    elapsed: 0,
    terms: 0,
    wroteAt: 0,
    timeout: context.raft.timer.timeout,
    random: { ...context.raft.random },
    heardAt: undefined,
    early: { dueAt: undefined, term: undefined, lastAt: undefined },
    removed: false,
    stalled: false,
    lastStepAt: undefined,
    firstStepAt: undefined,
    snapshotIndex: snapshot.index,
    pendingWrites: new Map(),
    peers: new Map(),
    facts: {
      preVotes: new Set(),
      campaigns: [],
      led: new Map(),
      stable: log.last,
      leaders: new Set(),
      lostAt: undefined,
      termBefore: hard.term,
      unsure: false,
    },
  };
}

/** Returns the current configuration, which is the newest one in the log. */
export function currentElectorate(model: RaftModel): Electorate {
  const last = model.electorates.at(-1);
  if (last === undefined) throw new Error('the reference model has no configuration');
  return last;
}

/** Returns the newest configuration that is known to be committed, and all later ones. */
export function openElectorates(model: RaftModel): readonly Electorate[] {
  return model.electorates.filter((_each, at, all) => (all[at + 1]?.index ?? Infinity) > model.commit);
}

/**
 * Whether a leader must still treat `key` as a member. A removal can be undone until it is committed. Configurations
 * after index `upTo` are ignored.
 */
export function isMember(model: RaftModel, key: string, upTo = Infinity): boolean {
  return openElectorates(model).some(({ index, listed }) => index <= upTo && listed.has(key));
}
