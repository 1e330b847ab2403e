import { AssertionFailed } from '../../../src/base/assert.js';
import type { NodeId } from '../../../src/base/ids.js';
import type { Command } from '../../../src/core/lease/commands.js';
import type { Entry, Member } from '../../../src/core/raft/types.js';
import { lastIndex } from '../../../src/core/raft/view.js';
import { revisionOf } from '../../../src/core/replica/revisions/mapping.js';
import { CallChecker } from './checkers/calls.js';
import { PollChecker } from './checkers/polls.js';
import { DeferralChecker } from './checkers/deferral.js';
import { IdleChecker } from './checkers/idle.js';
import { LeaderTimingChecker } from './checkers/leader-timing.js';
import { LifelineChecker } from './checkers/lifelines.js';
import { QueueChecker } from './checkers/queues.js';
import { RepairChecker } from './checkers/repairs.js';
import { ReplayChecker } from './checkers/replay.js';
import { RevisionChecker } from './checkers/revisions.js';
import { BootstrapChecker } from './checkers/safety/bootstrap.js';
import { countLeasePaths } from './checkers/safety/lease-paths.js';
import { MemberPathCounter } from './checkers/safety/member-paths.js';
import { PathCounter } from './checkers/safety/paths.js';
import { SafetyChecker } from './checkers/safety/safety.js';
import { checkSizes } from './checkers/sizes.js';
import { StateChecker } from './checkers/state.js';
import { TenureChecker } from './checkers/tenures.js';
import { AFTER_ROLLBACK, HARM } from './checkers/violations.js';
import { changesOf, WatchChecker } from './checkers/watches.js';
import { Clients } from './clients/clients.js';
import { Coverage } from './coverage.js';
import { ByteDisk } from './disk/byte-disk.js';
import { ObjectDisk } from './disk/object-disk.js';
import type { TrialOutcome, TrialOptions } from './disk/trials.js';
import { createEntryCodec } from './entry-codec.js';
import { handleExit } from './exits.js';
import { EffectTriggers } from './faults/effect-triggers.js';
import type { Restore } from './faults/restore.js';
import { StepTriggers } from './faults/triggers.js';
import { Machine } from './machine.js';
import { SimMember } from './member.js';
import { Admitted } from './membership.js';
import { SimNetwork } from './network/network.js';
import type { Violation, Observer, Process, Step } from './observation.js';
import type { Parameters } from './parameters.js';
import { Cores } from './processor.js';
import type { SimRuntime } from './ports.js';
import { CLUSTER } from './process.js';
import { between, split, stream } from './random.js';
import { checkReads, Resource } from './resource.js';
import type { RunOptions, RunResult } from './result.js';
import { Scheduler } from './scheduler.js';
import { Trace } from './trace.js';

/** The reading of an accurate wall clock at true time 0. */
const START_UNIX_MS = Date.UTC(2026, 11, 2, 12);

/** Everything in one simulated run: machines, members, network, clients, the fenced resource and the checkers. */
export class World {
  parameters: Parameters;
  readonly scheduler = new Scheduler();
  readonly coverage = new Coverage();
  readonly resource = new Resource(this.coverage);
  readonly trace = new Trace(() => this.scheduler.now);
  readonly stepTriggers = new StepTriggers(this.scheduler);
  readonly members: readonly SimMember[];
  readonly cores = new Cores(() => this.members.filter(({ busy }) => busy).length);
  readonly network: SimNetwork;
  readonly clients: Clients;
  /** Lets a fault wait for a rare effect of a member. */
  readonly effectTriggers = new EffectTriggers();
  failure: RunResult['failure'];
  /**
   * A rolled-back or cloned directory has joined the cluster. Its member may break earlier promises, so no guarantee
   * holds from here on. Only STUCK still counts.
   */
  checksDisabled = false;
  /** All directories were put back to copies. Only the checks that need no complete history run from here on. */
  rolledBack = false;
  /** The restore from which the latest incarnation begins, if any. */
  restore: Restore | undefined;
  /** The safety phase has ended, and no more planned faults start. A multi-step fault may still finish. */
  healed = false;
  /** A leader that stays down after healing until the others elect a new one. Setting it ends the safety phase. */
  lostLeader: SimMember | undefined;
  /** The scripted scenario of this run has finished, which ends the safety phase. */
  scenarioFinished = false;
  /** Reports a violation. Only the first one of a run is kept. */
  readonly report = (violation: Violation): void => {
    this.#fail('check', violation);
  };
  readonly lifelines = new LifelineChecker(this.report, this.coverage);
  readonly tenures: TenureChecker;
  readonly #checkers: NonNullable<RunOptions['checkers']>;
  readonly #paths = new PathCounter(this.coverage);
  #repairs: RepairChecker | undefined;
  readonly #memberPaths = new MemberPathCounter(this.coverage);
  readonly #queues: QueueChecker;
  readonly #polls: PollChecker;
  readonly #patience = new LeaderTimingChecker(this.report);
  readonly #watches: WatchChecker;
  readonly #revisions = new RevisionChecker(this.report, this.coverage);
  /** These maps are keyed by incarnation. */
  readonly #safeties = new Map<string, SafetyChecker>();
  readonly #states = new Map<string, StateChecker>();
  readonly #replays = new Map<string, ReplayChecker>();
  readonly #bootstrapChecker = new BootstrapChecker(
    () => this.scheduler.now,
    (member) => this.#admitted.has(member),
    this.report,
  );
  readonly #admitted = new Admitted();
  #runs = 0;
  #revision = 0;
  #eventsBeforeLoss = 0;

  constructor(parameters: Parameters, checkers: NonNullable<RunOptions['checkers']>) {
    this.parameters = parameters;
    this.#checkers = checkers;
    const { nodes, spares, codecs, rates, wallOffsetsMs } = parameters;
    this.tenures = new TenureChecker(
      this.report,
      this.coverage,
      stream(parameters.seed, 'tenures'),
      () => this.#revisions.tokensAreOrdered,
    );
    this.#watches = new WatchChecker(this.report, this.coverage);
    this.#polls = new PollChecker(this.report, this.coverage);
    this.#queues = new QueueChecker(this.report, this.coverage);
    this.network = new SimNetwork(this.runtimeFor('network'), parameters.network);
    const names = Array.from({ length: nodes + spares }, (_, at) => `n${at + 1}` as NodeId);
    const addresses = names.map((node) => ({ node, peerAddress: `${node}:7201` }));
    const codec = createEntryCodec();
    this.members = names.map((node, at) => {
      const { random, ...services } = this.runtimeFor(`member ${node}`);
      const streams = split(random);
      const machine = new Machine(
        this.scheduler,
        rates[at] ?? 1,
        between(streams('clock'), 0, 1e6),
        START_UNIX_MS + (wallOffsetsMs[at] ?? 0),
      );
      const runtime = this.runtimeFor(`disk ${node}`);
      const disk = codecs
        ? new ByteDisk(runtime, { node, cluster: CLUSTER }, parameters.disk, this.#trialsOf(node))
        : new ObjectDisk(runtime, { node, cluster: CLUSTER }, parameters.disk);
      return new SimMember(node, at < nodes, machine, disk, {
        ...services,
        streams,
        parameters,
        network: this.network,
        cores: this.cores,
        report: this.report,
        codec,
        observer: this.#observer(),
        // A spare is configured with the addresses of the initial members and its own.
        addresses: addresses.filter((_, other) => other < nodes || other === at),
        nextRun: (starting) => {
          if (at < nodes) this.#bootstrapChecker.started(starting.node, starting.machine);
          return ++this.#runs;
        },
        decided: (incarnation) => {
          this.#bootstrapChecker.decided(incarnation, this.members.slice(0, nodes));
        },
        ended: (member, ending) => {
          handleExit(this, member, ending);
        },
      });
    });
    const runtime = this.runtimeFor('clients');
    this.clients = new Clients(
      runtime,
      { ...parameters.clients, codecs },
      () => this.members,
      this.network.wire.impairments,
      this.resource,
      this.report,
      this.#watches,
    );
  }

  /** Creates the runtime of one simulator component. `part` names its random stream. */
  runtimeFor(part: string): SimRuntime {
    return {
      scheduler: this.scheduler,
      random: stream(this.parameters.seed, part),
      coverage: this.coverage,
      trace: (line) => {
        this.trace.record(line);
      },
    };
  }

  /** Starts a member after `ms`, unless it is running by then or is gone for good. */
  startLater(member: SimMember, ms: number): void {
    this.scheduler.after(ms, () => {
      if (!member.gone) member.start();
    });
  }

  /** Kills all members, and starts them again with other settings. Disks, clocks and the membership stay as they are. */
  restartWith(parameters: Parameters): void {
    this.parameters = parameters;
    this.network.wire.parameters = parameters.network;
    this.network.endRandomFaults();
    this.clients.reconfigure(parameters.clients);
    for (const member of this.members) member.kill({ lose: 'none', inFlight: 'lost' });
    for (const member of this.members) {
      member.reconfigure(parameters);
      this.startLater(member, 0);
    }
  }

  /** Tells the bootstrap checker that all disks are empty again, so a new incarnation may begin. */
  allowNewIncarnation(restore: Restore | undefined): void {
    this.restore = restore;
    this.clients.minHolds.restoring(restore?.leases ?? []);
    this.#eventsBeforeLoss = this.scheduler.count;
    this.#bootstrapChecker.reset(restore?.revision ?? 0);
  }

  /** The number of events since the run began, or since all directories were last lost or rolled back. */
  get eventsSinceLoss(): number {
    return this.scheduler.count - this.#eventsBeforeLoss;
  }

  /** Sets every member's wall clock to the true time. */
  correctClocks(): void {
    for (const { machine } of this.members) machine.jumpWall(START_UNIX_MS + this.scheduler.now - machine.wallMs);
    this.#bootstrapChecker.clocksSet();
  }

  /** Tells the checkers that all directories were put back to copies. */
  rollBack(): void {
    this.rolledBack = true;
    this.#eventsBeforeLoss = this.scheduler.count;
    this.#watches.referenceEnded();
    this.#revisions.rolledBack();
  }

  /** Makes the safety checkers forget what a member had stored, because its disk was wiped or rolled back. */
  forget(member: SimMember): void {
    const process = member.member;
    if (process === undefined) return;
    for (const safety of this.#safeties.values()) safety.forget({ member: process });
  }

  /** Configures the recovery trials, which repeatedly test copies of the disk of `node` without affecting the run. */
  #trialsOf(node: NodeId): TrialOptions {
    return {
      random: stream(this.parameters.seed, `trials ${node}`),
      every: this.parameters.disk.trialEvery,
      coverage: this.coverage,
      afterPowerLoss: (outcome) => {
        const { member, wiped, corrupted: flipped } = this.members.find((each) => each.node === node) ?? {};
        if (member === undefined || wiped === true || flipped === true) return undefined;
        return this.#startViolation(member, outcome);
      },
      report: (violation) => {
        this.report({ ...violation, text: `${node}: ${violation.text}` });
      },
      threw: (error) => {
        this.threw(error);
      },
    };
  }

  /** Returns the violation, if any, in what this member would load if it started now. */
  #startViolation(member: Member, outcome: TrialOutcome): Violation | undefined {
    const known = [...this.#safeties.values()].find((safety) => safety.knows(member));
    switch (outcome.type) {
      case 'refused':
        return { code: 'REFUSED', text: outcome.message };
      case 'nothing':
        return known && { code: 'DUR', text: 'a restart would find no member in the directory' };
      case 'found': {
        const text = known?.restartMismatch(member, outcome.loaded);
        return text === undefined ? undefined : { code: 'DUR', text };
      }
    }
  }

  /** Returns the serving leader with the highest term. Paused processes do not count. */
  leader(): SimMember | undefined {
    let best: { readonly member: SimMember; readonly term: number } | undefined;
    for (const member of this.members) {
      const leadership = member.replica?.context.leadership;
      if (member.paused || leadership?.ready === undefined) continue;
      if (best === undefined || leadership.term > best.term) best = { member, term: leadership.term };
    }
    return best?.member;
  }

  /** Compares the complete states of all running members, by applied index. */
  #compareStates(): void {
    for (const member of this.members) {
      const { replica } = member;
      if (replica === undefined || member.process === undefined) continue;
      this.#safeties.get(replica.context.genesis.incarnation)?.compareNow(member.process, replica.context);
    }
  }

  /** Runs the final checks, after the last client call has ended. */
  finish(): void {
    if (this.#revisions.tokensAreOrdered)
      for (const violation of checkReads(this.resource.written, this.coverage)) this.report(violation);
    if (this.rolledBack) return;
    this.#compareStates();
    this.clients.finish();
    for (const replay of this.#replays.values()) replay.check(this.clients.attempts.all, this.report);
  }

  /** Fails the run because of an unhandled exception. */
  threw(error: unknown): void {
    const failure = error instanceof Error ? error : new Error(String(error));
    if (failure instanceof AssertionFailed) this.asserted(failure);
    else this.report({ code: 'NOCRASH', text: failure.stack ?? failure.message });
  }

  /** Fails the run because an assertion in the production code failed. */
  asserted(error: Error): void {
    this.#fail('assertion', { code: 'NOCRASH', text: error.stack ?? error.message });
  }

  #fail(by: NonNullable<RunResult['failure']>['by'], violation: Violation): void {
    if (this.#checkers === 'relation' && by === 'check') return;
    if (this.#checkers === 'checks' && by === 'relation') return;
    if (this.#checkers === 'harm' && (by === 'relation' || !HARM.has(violation.code))) return;
    if (this.rolledBack && !AFTER_ROLLBACK.has(violation.code)) return;
    if (this.checksDisabled && violation.code !== 'STUCK') {
      this.coverage.count('broken by a copy of a directory');
      return;
    }
    this.failure ??= { ...violation, by, at: this.scheduler.now };
  }

  /** Reports a step that the specification does not allow. The model may no longer predict the watchers' changes. */
  readonly #deviated = (violation: Violation): void => {
    this.#watches.referenceEnded();
    this.#fail('relation', violation);
  };

  #observer(): Observer {
    // The list is built lazily, because the clients are created after the members.
    let observers: readonly Observer[] | undefined;
    const all = (): readonly Observer[] =>
      (observers ??= [
        new CallChecker(this.#deviated),
        this.#polls,
        this.#watches,
        this.#queues,
        this.#patience,
        this.lifelines,
        new IdleChecker(this.report, this.coverage),
        new DeferralChecker(this.report, this.coverage),
        (this.#repairs ??= new RepairChecker(this.report, this.coverage)),
        this.#paths,
        this.#memberPaths,
        this.clients.observer,
        this.clients.minHolds,
        this.effectTriggers,
      ]);
    return {
      started: (process, loaded, context) => {
        this.tenures.started(process, loaded, context);
        this.#revisions.started(process, loaded, context);
        if (this.rolledBack) return;
        const begun = this.#bootstrapChecker.replicaStarted(process, this.#revision);
        if (begun !== undefined) {
          this.coverage.count(begun.ahead ? 'history begun' : 'history begun behind an older one');
          this.#replays.set(process.genesis.incarnation, new ReplayChecker(loaded));
          this.#states.set(process.genesis.incarnation, new StateChecker(loaded, this.#deviated, this.report));
          const freezeMs = Math.max(this.parameters.freezeMs, this.restore?.neededFreezeMs ?? 0);
          this.clients.incarnationChanged(process.genesis.incarnation, begun.ahead, freezeMs, loaded);
        }
        this.#opened(process);
        this.#safety(process).started(process, loaded, context);
        for (const each of all()) each.started(process, loaded, context);
      },
      entryApplied: (...entry) => {
        this.tenures.entryApplied(...entry);
      },
      stepped: (step) => {
        this.trace.stepped(step);
        this.tenures.stepped(step);
        this.#revisions.stepped(step);
        if (this.rolledBack) return;
        checkSizes(step, this.report, this.coverage);
        this.#safety(step.process).stepped(step);
        this.#states.get(step.process.genesis.incarnation)?.stepped(step);
        for (const each of all()) each.stepped(step);
        this.#note(step);
        this.stepTriggers.stepped(step);
      },
      ended: (process) => {
        this.tenures.ended(process);
        this.#revisions.ended(process);
        if (this.rolledBack) return;
        this.#safety(process).ended();
        for (const each of all()) each.ended(process);
      },
    };
  }

  /** Checks a member's disk after a successful start. */
  #opened({ member: { node } }: Process): void {
    const member = this.members.find((each) => each.node === node);
    if (member === undefined) return;
    // If the disk was wiped, that was before Genesis was written. Genesis lists the new directory, so nothing is lost.
    member.wiped = false;
    const left = member.disk.leftOver();
    if (left !== undefined) this.#fail('check', { code: 'LEAK', text: `the disk of ${node} after a start: ${left}` });
  }

  #safety({ genesis }: Process): SafetyChecker {
    const known = this.#safeties.get(genesis.incarnation);
    if (known !== undefined) return known;
    const safety = new SafetyChecker(this.report, {
      entry: (entry, command, revision) => {
        this.#revision = Math.max(this.#revision, revision);
        this.#committed(genesis.incarnation, entry, command);
      },
      expired: (domain, token, at) => {
        this.#paths.expiryDecided(true);
        this.clients.expired(domain, token, at);
      },
      outlived: () => {
        this.#paths.expiryDecided(false);
      },
    });
    this.#safeties.set(genesis.incarnation, safety);
    return safety;
  }

  #committed(incarnation: string, entry: Entry, command: Command | undefined): void {
    this.#replays.get(incarnation)?.committed(entry, command);
    this.#paths.applied(command, entry.term);
    const model = this.#states.get(incarnation)?.model;
    if (model === undefined) return;
    const isMarked = command?.type === 'expire' && command.crashed === true;
    const withGrace = isMarked ? model.leases.filter(({ crashGraceMs }) => crashGraceMs !== undefined) : [];
    const result = model.apply(entry.term, command);
    this.tenures.record.committed(model, command);
    for (const lease of withGrace) if (model.live(lease) === undefined) this.clients.crashed(lease);
    this.#watches.applied(incarnation, model.revision, changesOf(model, command));
    if (command !== undefined) countLeasePaths(command, result, model, this.parameters.limits, this.coverage);
  }

  #note({ context }: Step): void {
    this.#admitted.note(context.raft);
    this.#revision = Math.max(this.#revision, revisionOf(context, lastIndex(context.raft)));
  }
}
