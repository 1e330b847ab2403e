/** The refinement check for one process. */
import type { Command } from '../../../src/lease/commands.js';
import type { Context } from '../../../src/replica/state.js';
import type { Effect, Event, Loaded } from '../../../src/replica/types.js';
import { mayNotPropose, type Process, type Step } from '../observation.js';
import { Calls, type OpenCall } from './calls.js';
import { CheckpointDeadlines } from './checkpoint-deadlines.js';
import { leaseKey } from './leader-clock.js';
import { LeaderTerm } from './leader-term.js';
import { compareLeases, compareLimits } from './lease-compare.js';
import type { LeaseHistory } from './lease-history.js';
import { type LeaseModel, stateOnDisk } from './lease-model.js';
import { sameEntry } from './log.js';
import { leasesOf } from './matching.js';
import { checkRequested, updatePeers } from './member-changes.js';
import { keyOf, nodeOf } from './members.js';
import { checkSent } from './messages.js';
import { checkObligations } from './obligations.js';
import { noticeDisk, noticeGap, passTicks, TickCount, writeDone } from './raft-clock.js';
import { adopt, compareRaft, takeWrite } from './raft-compare.js';
import { confirm, leaderDown, receive } from './raft-messages.js';
import { type RaftModel, resetFacts, startRaft } from './raft-state.js';
import { ResponseChecker } from './responses.js';
import { SnapshotIn } from './snapshot-in.js';
import { SnapshotChecker } from './snapshots.js';
import type { StepConditions } from './waits.js';

/** The number of steps between two full comparisons. Other steps compare only the parts that changed. */
const FULL_EVERY = 128;
/** A leader whose limits are below these two values may reject client work because of load. */
const LITTLE_BYTES = 100_000;
const FEW_ENTRIES = 1_000;
const NO_REQUESTS: ReadonlySet<string> = new Set();

type CallEvent = Extract<Event, { readonly type: 'call' | 'forwarded' }>;

/** Replays each step of a process on the model, in the order in which the replica promises to handle it. */
export class ProcessChecker {
  readonly #process: Process;
  readonly #history: LeaseHistory;
  readonly #model: RaftModel;
  readonly #calls = new Calls();
  readonly #responses: ResponseChecker;
  readonly #snapshot = new SnapshotIn();
  readonly #deadlines = new CheckpointDeadlines();
  readonly #snapshots: SnapshotChecker;
  #leases: LeaseModel;
  #leaderTerm: LeaderTerm | undefined;
  #step = 0;
  readonly #ticks = new TickCount();
  #stopping = false;
  #logBefore: number;
  /** The calls that arrived, or could first be served, in the current step. */
  #fresh: OpenCall[] = [];
  #context: Readonly<Context>;
  #nowMs = 0;
  readonly #fail: (text: string) => void;

  constructor(
    process: Process,
    loaded: Loaded,
    context: Readonly<Context>,
    history: LeaseHistory,
    fail: (text: string) => void,
  ) {
    this.#process = process;
    this.#history = history;
    this.#context = context;
    this.#fail = fail;
    this.#responses = new ResponseChecker(this.#calls, fail);
    this.#model = startRaft(process.member, loaded, context);
    this.#logBefore = this.#model.log.last;
    this.#leases = history.stateAt(loaded.snapshot.index) ?? stateOnDisk(loaded);
    compareLeases(this.#leases, context.lease, true, (text) => {
      fail(`started from a state that differs from the log: ${text}`);
    });
    this.#snapshots = new SnapshotChecker(this.#leases);
    if (context.raft.commit !== this.#model.commit) fail(`starts with the wrong commit index ${context.raft.commit}`);
  }

  /** Checks one step. */
  stepped({ time, events, effects, context }: Step): void {
    const model = this.#model;
    const from = model.commit;
    this.#begin(time.nowMs, effects, context);
    this.#responses.checkContents(this.#leases);
    let ticked = false;
    for (const event of events) {
      if (event.type === 'tick') ticked = true;
      else this.#take(event);
      this.#advance();
    }
    const ticks = context.raft.ticks - model.ticks;
    this.#ticks.check(ticks, ticked, time.nowMs, context, this.#fail);
    passTicks(model, ticks);
    if (ticked) noticeDisk(model, time.nowMs, context.options.electionMaxMs);
    const own = model.log.last;
    adopt(model, context, this.#fail);
    this.#advance();
    this.#takeRounds();
    this.#snapshots.changed(this.#leases.touched);
    for (const effect of effects) this.#checkEffect(effect);
    const full = this.#step % FULL_EVERY === 0;
    compareRaft(model, context, from, full, this.#fail);
    this.#snapshots.follow(model, context, this.#fail);
    this.#compareLeases(full);
    this.#markCheckpointed();
    this.#responses.checkAll({
      model,
      leases: this.#leases,
      calls: this.#calls,
      leaderTerm: this.#leaderTerm,
      step: this.#step,
      nowMs: this.#nowMs,
      fail: this.#fail,
    });
    this.#checkLeader(own, ticked);
    this.#calls.settle();
    if (ticked) this.#calls.checkDeadlines(time.nowMs, this.#fail);
  }

  /** Checks the entries that the process proposed after index `own`, and its obligations at the end of the step. */
  #checkLeader(own: number, ticked: boolean): void {
    const model = this.#model;
    if (model.facts.unsure) return;
    const leaderTerm = this.#leaderTerm;
    const { options } = this.#context;
    const { maxUncommittedBytes, maxUnappliedEntries } = options;
    const moment: StepConditions = {
      step: this.#step,
      nowMs: this.#nowMs,
      ticked,
      transferring: mayNotPropose(this.#context),
      loaded: (maxUncommittedBytes < LITTLE_BYTES || maxUnappliedEntries < FEW_ENTRIES) && own > model.commit,
      called: leaderTerm?.called() ?? NO_REQUESTS,
    };
    for (let index = own + 1; index <= model.log.last; index++) this.#proposed(index, moment);
    checkObligations({ model, leases: this.#leases, calls: this.#calls, clock: leaderTerm?.clock, fail: this.#fail });
    if (model.leading !== undefined && model.ready) leaderTerm?.settle(this.#leases, moment);
  }

  #begin(nowMs: number, effects: readonly Effect[], context: Readonly<Context>): void {
    const model = this.#model;
    this.#step++;
    this.#nowMs = nowMs;
    this.#context = context;
    this.#logBefore = model.log.last;
    if (this.#leaderTerm?.term !== model.leading?.term) this.#leaderTerm = undefined;
    resetFacts(model);
    updatePeers(model);
    if (model.matches.size > 1)
      for (const term of model.matches.keys()) if (term < model.term) model.matches.delete(term);
    const led = model.leading;
    noticeGap(model, nowMs, context.options.electionMaxMs);
    // The leader stepped down before it handled any event, so it did not lead during this step.
    if (led !== undefined && model.leading === undefined) model.facts.led.clear();
    this.#responses.begin(effects);
  }

  #take(event: Exclude<Event, { readonly type: 'tick' }>): void {
    const model = this.#model;
    switch (event.type) {
      case 'message':
        this.#peer(event.message.from.node).silent = false;
        receive(model, event.message, this.#installed);
        return;
      case 'call':
      case 'forwarded':
        this.#takeCall(event);
        return;
      case 'cancel':
        for (const call of this.#calls.find('', event.id)) this.#calls.end(call);
        return;
      case 'forwardCancelled':
        for (const call of this.#calls.find(event.from, event.id)) this.#calls.dropped(call);
        return;
      case 'forwarderLost':
        for (const call of this.#calls.all()) if (call.from === event.node) this.#calls.dropped(call);
        return;
      case 'forwardResult':
        this.#calls.returned(event.from, event.id, event.result);
        return;
      case 'forwardLost':
        this.#calls.lost(event.node);
        return;
      case 'streamEnded':
        this.#peer(event.node).silent = true;
        return;
      case 'probed':
        if (this.#peer(event.node).silent && event.outcome === 'refused') leaderDown(model, event.node);
        return;
      case 'hello': {
        const peer = this.#peer(event.node);
        const { boot: before } = peer;
        peer.boot = event.boot;
        if (before !== undefined && before !== event.boot && peer.silent) leaderDown(model, event.node);
        return;
      }
      case 'written':
        model.pendingWrites.delete(`log ${event.seq}`);
        writeDone(model, event.seq, this.#fail);
        return;
      case 'snapshotWritten':
        this.#snapshots.written(model, event.index);
        return;
      case 'chunk':
        this.#snapshot.chunk(model, event);
        return;
      case 'chunksEnded':
        this.#snapshot.ended(keyOf(event.from));
        return;
      case 'staged': {
        const message = this.#snapshot.staged(model, event.request, event.sequence);
        if (message !== undefined) receive(model, message, this.#installed);
        return;
      }
      case 'stop':
        this.#stopping = true;
        return;
      case 'unreachable':
      case 'snapshotSent':
      case 'diskFree':
      case 'watch':
      case 'watchReady':
      case 'watchClosed':
      case 'identified':
    }
  }

  readonly #installed = (index: number): void => {
    const state = this.#history.stateAt(index);
    if (state === undefined) {
      this.#fail(`installs a snapshot at index ${index}, which no member has applied`);
      return;
    }
    this.#leases = state;
    this.#deadlines.clear();
    this.#snapshots.replaced(this.#model, state);
    // The states are comparable only if the member applied no further entry in this step.
    if (this.#context.applied === index) compareLeases(state, this.#context.lease, true, this.#fail);
  };

  #peer(node: string): { boot: string | undefined; silent: boolean } {
    let peer = this.#model.peers.get(node);
    if (peer === undefined) this.#model.peers.set(node, (peer = { boot: undefined, silent: false }));
    return peer;
  }

  #takeCall(event: CallEvent): void {
    const { call } = event;
    const model = this.#model;
    const seen = call.type === 'acquire' ? call.seenRevision || this.#leases.revision : undefined;
    const taken = this.#calls.take(event, this.#nowMs, this.#step, this.#logBefore, seen);
    this.#fresh.push(taken);
    for (const lease of leasesOf(taken, this.#leases)) this.#leaderTerm?.clock.mayRenew(lease, this.#nowMs);
    const served = event.type === 'call' ? !this.#stopping : event.term === model.leading?.term;
    if (!model.ready || !served) return;
    this.#leaderTerm?.callArrived(taken);
    if (call.type === 'renew') for (const ref of call.leases) this.#leaderTerm?.clock.renew(ref, this.#nowMs);
  }

  /** Applies the newly committed entries one at a time. */
  #advance(): void {
    const model = this.#model;
    while (this.#leases.index < model.commit) {
      const entry = model.log.at(this.#leases.index + 1);
      if (entry === undefined) {
        // The model copied this step's outcome from the member, and the step installed a snapshot.
        this.#installed(model.commit);
        return;
      }
      const command = this.#history.applied(entry, this.#decode, this.#fail);
      const outcome = this.#leases.apply(entry.term, command);
      this.#deadlines.applied(this.#leases, command, this.#nowMs);
      const { leading } = model;
      if (leading?.term === entry.term && model.ready && command !== undefined) {
        this.#leaderTerm?.applied(this.#leases, command, outcome, { step: this.#step, nowMs: this.#nowMs });
      }
      if (leading?.termStart === entry.index) this.#becomeReady(entry.term);
      this.#responses.checkContents(this.#leases);
    }
  }

  readonly #decode = (payload: Uint8Array): Command => this.#context.codec.decode(payload);

  /** Starts the term once its no-op is applied. Earlier entries and rounds confirm nothing for the parked calls. */
  #becomeReady(term: number): void {
    this.#model.ready = true;
    const { waiterGraceMs: graceMs, timersPerTick } = this.#context.options;
    const begun = { nowMs: this.#nowMs, step: this.#step, graceMs, timersPerTick, deadlines: this.#deadlines };
    this.#leaderTerm = new LeaderTerm(term, this.#leases, this.#calls, begun, this.#fail);
    this.#fresh = [...this.#calls.all()];
    for (const call of this.#fresh) {
      call.since = { step: this.#step, index: this.#leases.index };
      // These marks are from an earlier term of this member.
      call.checkpointed.clear();
      for (const lease of leasesOf(call, this.#leases)) this.#leaderTerm.clock.mayRenew(lease, this.#nowMs);
      if (!call.ended) this.#leaderTerm.callArrived(call);
    }
  }

  /** Records the ReadIndex rounds sent at the end of the step, and compares the confirmed round. */
  #takeRounds(): void {
    const { leading } = this.#model;
    const { role } = this.#context.raft;
    if (leading === undefined || role.type !== 'leader') return;
    while (leading.issued < role.rounds.issued) {
      leading.issued++;
      if (this.#leaderTerm !== undefined) this.#leaderTerm.clock.rounds[leading.issued] = this.#step;
    }
    // A single voter confirms a round at once, and may then move to the next configuration in the same step.
    if (leading.confirmed < role.rounds.confirmed) confirm(this.#model, leading.electorate);
    confirm(this.#model);
    if (leading.confirmed !== role.rounds.confirmed) {
      this.#fail(`treats round ${role.rounds.confirmed} as confirmed, but the confirmed round is ${leading.confirmed}`);
    }
  }

  #checkEffect(effect: Effect): void {
    const model = this.#model;
    switch (effect.type) {
      case 'persist':
        takeWrite(model, effect.write, this.#nowMs, this.#fail);
        return;
      case 'saveSnapshot':
        this.#snapshots.take(model, this.#leases, effect.snapshot, this.#nowMs, this.#fail);
        return;
      case 'send':
        checkSent(model, effect.message, this.#fail);
        return;
      case 'sendSnapshot': {
        const leading = model.facts.led.get(effect.term);
        if (leading === undefined) this.#fail(`sends a snapshot in term ${effect.term}, in which it is not the leader`);
        leading?.request.set(keyOf(effect.to), effect.request);
        return;
      }
      case 'stage':
        if (!this.#snapshot.stages(effect.chunk)) this.#fail('stages a chunk that was not expected');
        return;
      case 'forward': {
        const { leaders } = model.facts;
        const nodes = [...leaders].filter((leader) => leader !== model.key).map(nodeOf);
        this.#calls.forwarded(effect, nodes, this.#nowMs, this.#fail);
        return;
      }
      case 'forwardCancel':
        for (const call of this.#calls.find('', effect.id)) {
          // A result that arrived in the same step belongs to an attempt that had already been cancelled.
          if (call.forwardedTo === effect.to || call.forwardResult !== undefined) call.attempted = true;
          call.forwardedTo = undefined;
          call.forwardResult = undefined;
        }
        return;
      case 'answer':
      case 'forwardResult':
      case 'probe':
      case 'abortSnapshot':
      case 'rejectChunks':
      case 'chunksDone':
      case 'watchUpdate':
      case 'watchFailed':
      case 'serving':
      case 'log':
      case 'stopped':
      case 'peers':
      case 'identify':
      case 'configured':
    }
  }

  #compareLeases(full: boolean): void {
    const { touched, touchedIds } = this.#leases;
    compareLimits(this.#leases, this.#context.lease.limits, this.#fail);
    // Every change to a queue also changes a request id, so `touchedNames` needs no test here.
    if (full || touched.size > 0 || touchedIds.size > 0 || this.#leases.revision !== this.#context.lease.revision) {
      compareLeases(this.#leases, this.#context.lease, full, this.#fail);
      touched.clear();
    }
  }

  /** Records which leases were checkpointed when this step's calls arrived. */
  #markCheckpointed(): void {
    if (this.#fresh.length === 0) return;
    const clock = this.#model.ready ? this.#leaderTerm?.clock : undefined;
    if (clock !== undefined) {
      for (const call of this.#fresh) {
        for (const lease of leasesOf(call, this.#leases))
          if (clock.isCheckpointed(lease)) call.checkpointed.add(leaseKey(lease));
      }
    }
    this.#fresh = [];
  }

  /** Checks an entry that this leader appended in this step. */
  #proposed(index: number, moment: StepConditions): void {
    const entry = this.#model.log.at(index);
    const actual = this.#context.raft.log.entries[index - this.#context.raft.log.compactionPoint.index - 1];
    if (entry?.kind === 'configuration') checkRequested(this.#model, index, this.#calls, this.#fail);
    if (entry?.kind !== 'command' || !sameEntry(entry, actual)) return;
    const command = this.#decode(entry.payload);
    if (this.#leaderTerm?.term !== entry.term) {
      this.#fail(`proposes a ${command.type} before its no-op of term ${entry.term} is applied`);
      return;
    }
    if (this.#stopping) this.#leaderTerm.clock.transferWanted = true;
    this.#leaderTerm.proposed(command, index, this.#leases, moment, this.#process.genesis.holdMs);
  }
}
