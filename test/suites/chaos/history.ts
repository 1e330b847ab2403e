/** Converts the recorded calls on one domain into a history for the checker in `test/support/linearizability`. */
import { judge, type Verdict } from '../../support/linearizability/check-history.js';
import type { Operation, Outcome } from '../../support/linearizability/operations.js';
import type { CallStarted, CallEnded } from './events.js';

/** The step limit of one search. The search blocks the event loop, and with it the proxies, so it must be short. */
const BUDGET = 300_000;

/** Collects the calls on one domain. */
export class DomainHistory {
  readonly #began = new Map<string, CallStarted>();
  readonly #ended = new Map<string, CallEnded>();

  /** The number of calls that were started. */
  get size(): number {
    return this.#began.size;
  }

  began(event: CallStarted): void {
    this.#began.set(event.op, event);
  }

  ended(event: CallEnded): void {
    this.#ended.set(event.op, event);
  }

  /** Checks that the calls are linearizable and that their responses are consistent. */
  check(): Verdict {
    const operations = [...this.#began.values()].map((event) => operationOf(event, this.#ended.get(event.op)));
    return judge(operations, undefined, BUDGET);
  }
}

function operationOf({ actor, call, at }: CallStarted, ended: CallEnded | undefined): Operation {
  return { client: actor, call, invokedAt: at, returnedAt: ended?.at, outcome: outcomeOf(ended) };
}

function outcomeOf(ended: CallEnded | undefined): Outcome {
  if (ended?.answer !== undefined) return { type: 'answer', answer: ended.answer, revision: ended.revision };
  return { type: ended?.failed ?? 'unknown' };
}
