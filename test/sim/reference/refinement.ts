/**
 * The refinement check: every step of every member must be a step that a slow, simple reference model allows. The model
 * shares no logic with the product. From events and effects it rebuilds the Raft core (`raft-*.ts`), the lease state
 * (`lease-*.ts`) and the leader's timers (`leader-clock.ts`), and compares them with the member's. The random seed and
 * a leader's free choices, such as when to propose, are read from the member. Those choices must lie within bounds.
 */
import type { Context } from '../../../src/replica/state.js';
import type { Loaded } from '../../../src/replica/types.js';
import type { Observer, Process, Report, Step } from '../observation.js';
import { type AppliedListener, LeaseHistory } from './lease-history.js';
import { stateOnDisk } from './lease-model.js';
import { ProcessChecker } from './process-checker.js';

/** Like {@link AppliedListener}, but for all incarnations. */
export type IncarnationAppliedListener = (...of: [...Parameters<AppliedListener>, incarnation: string]) => void;

/** Runs the refinement check. It reports only the first violation (REL), because later ones follow from that one. */
export class RefinementChecker implements Observer {
  readonly #report: Report;
  readonly #onApplied: IncarnationAppliedListener;
  readonly #running = new Map<number, ProcessChecker>();
  readonly #histories = new Map<string, LeaseHistory>();
  #failed = false;

  constructor(report: Report, onApplied: IncarnationAppliedListener = () => undefined) {
    this.#report = report;
    this.#onApplied = onApplied;
  }

  started(process: Process, loaded: Loaded, context: Readonly<Context>): void {
    if (this.#failed) return;
    const { incarnation } = process.genesis;
    let history = this.#histories.get(incarnation);
    if (history === undefined) {
      history = new LeaseHistory(stateOnDisk(loaded), (command, state, outcome) => {
        this.#onApplied(command, state, outcome, incarnation);
      });
      this.#histories.set(incarnation, history);
    }
    const fail = (text: string): void => {
      this.#violation(`${process.member.node} ${text}`);
    };
    this.#running.set(process.run, new ProcessChecker(process, loaded, context, history, fail));
  }

  stepped(step: Step): void {
    if (!this.#failed) this.#running.get(step.process.run)?.stepped(step);
  }

  ended(process: Process): void {
    this.#running.delete(process.run);
  }

  #violation(text: string): void {
    if (this.#failed) return;
    this.#failed = true;
    this.#report({ code: 'REL', text });
  }
}

/** Creates the refinement checker for one run. */
export function createReference(report: Report, onApplied: IncarnationAppliedListener): Observer {
  return new RefinementChecker(report, onApplied);
}
