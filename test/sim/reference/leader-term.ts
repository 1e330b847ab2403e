/** The reference model of one leader term. */
import type { Command } from '../../../src/lease/commands.js';
import { isPlanted } from '../faults/old-expiry.js';
import { type Calls, type OpenCall, subjectOf } from './calls.js';
import type { CheckpointDeadlines } from './checkpoint-deadlines.js';
import { CoolDowns } from './cool-downs.js';
import type { HoldStarts } from './hold-starts.js';
import { LeaderClock } from './leader-clock.js';
import type { LeaseModel, Outcome } from './lease-model.js';
import { asksFor } from './matching.js';
import { type StepConditions, Waits } from './waits.js';

/** When a leader began to serve, and the member's settings that the model needs. */
interface TermStart {
  readonly nowMs: number;
  readonly step: number;
  readonly graceMs: number;
  readonly timersPerTick: number;
  readonly deadlines: CheckpointDeadlines;
}

/** Holds a leader's lease timers, waiters and cool-downs, from the step in which its no-op is applied. */
export class LeaderTerm {
  readonly term: number;
  readonly clock: LeaderClock;
  readonly waits: Waits;
  readonly coolDowns: CoolDowns;
  readonly #holds: HoldStarts;
  readonly #calls: Calls;
  readonly #fail: (text: string) => void;

  constructor(
    term: number,
    leases: LeaseModel,
    calls: Calls,
    { nowMs, step, graceMs, timersPerTick, deadlines }: TermStart,
    fail: (text: string) => void,
  ) {
    this.term = term;
    this.#holds = deadlines.holds;
    this.#calls = calls;
    this.#fail = fail;
    this.clock = new LeaderClock(term, leases, nowMs, timersPerTick, (lease) => deadlines.of(lease));
    this.waits = new Waits(term, leases, nowMs, graceMs, step);
    this.coolDowns = new CoolDowns(term, leases, nowMs, deadlines.holds);
  }

  /** Records an applied entry of this term and its `outcome`. */
  applied(leases: LeaseModel, command: Command, outcome: Outcome, at: Pick<StepConditions, 'step' | 'nowMs'>): void {
    const { nowMs } = at;
    const subject = subjectOf(command);
    if (subject !== undefined) {
      const decided = { index: leases.index, term: this.term, outcome };
      const known = this.#calls.decided.get(subject);
      if (known === undefined) this.#calls.decided.set(subject, [decided]);
      else known.push(decided);
    }
    this.clock.applied(leases, command, (id) => this.#calls.firstSeen.get(id) ?? nowMs, nowMs);
    const here = this.#calls.all().filter((call) => this.#isHere(call));
    this.waits.applied(leases, command, here, (id) => this.#calls.taken.get(`acquire ${id}`) ?? 0, at);
    this.coolDowns.follow(leases, nowMs);
  }

  /** Records a call that this leader serves. */
  callArrived(call: OpenCall): void {
    if (call.call.type === 'transferLeadership') this.clock.transferWanted = true;
    this.waits.callArrived(call);
  }

  /** Checks an entry that this leader appended at `index`. A call or a timer must justify it. */
  proposed(command: Command, index: number, leases: LeaseModel, moment: StepConditions, holdMs: number): void {
    if (isPlanted(command)) return;
    const subject = subjectOf(command);
    const { step, nowMs } = moment;
    this.waits.proposed(command, index, leases, moment, this.#fail);
    this.#holds.proposed(command, leases, nowMs, this.#fail);
    if (command.type === 'endCoolDown') this.coolDowns.proposed(command, index, nowMs, this.#fail);
    if (subject === undefined) {
      this.clock.proposed(command, index, step, leases, nowMs, this.#holds.firstEntryAt + holdMs, this.#fail);
      return;
    }
    for (const call of this.#calls.all()) if (asksFor(call, command, subject)) return;
    this.#fail(`proposes ${subject}, which no call requested`);
  }

  /** Runs the checks for the end of a step. */
  settle(leases: LeaseModel, moment: StepConditions): void {
    const { step, nowMs, ticked, transferring } = moment;
    if (transferring) this.clock.transferAt = nowMs;
    this.clock.checkOverdue(leases, step, nowMs, ticked, this.#fail);
    this.waits.settle(leases, moment, this.#fail);
    this.coolDowns.checkOverdue(step, nowMs, this.clock.transferAt, ticked, this.#fail);
  }

  /** Returns the request ids that had an open acquire at this leader during the current step. */
  called(): Set<string> {
    const ids = new Set<string>();
    for (const each of this.#calls.all()) {
      if (each.call.type === 'acquire' && this.#isHere(each)) ids.add(each.call.requestId);
    }
    return ids;
  }

  /** A new leader takes its forwarded calls back. A call that was already back needed no cancellation. */
  #isHere({ from, forwardedTo, mayBeBack, forwardedTerm: meantFor }: OpenCall): boolean {
    return from === '' ? forwardedTo === undefined || mayBeBack : meantFor === this.term;
  }
}
