/** Checks the polls that outlast half their TTL. The safe deadline of a grant counts from the start of its call. */
import { longPollUntil } from '../../../../src/core/replica/routing/state.js';
import type { CallId } from '../../../../src/core/replica/types.js';
import type { Coverage } from '../coverage.js';
import type { Observer, Process, Report, Step } from '../observation.js';

/** Tolerance for floating-point rounding, in milliseconds. */
const ROUNDING_MS = 0.01;

/**
 * Reports WAIT if such a poll returns a grant in the second half of the TTL or later, when the holder may have no time
 * left to renew it. Also reports such a poll for a client that is not known to call again.
 */
export class PollChecker implements Observer {
  readonly #report: Report;
  readonly #coverage: Coverage;
  /** For each process, the time at which half the TTL of each extended poll has passed. */
  readonly #oldAt = new Map<number, Map<CallId, number>>();
  /** The request ids that any node has accepted. */
  readonly #seen = new Set<string>();

  constructor(report: Report, coverage: Coverage) {
    this.#report = report;
    this.#coverage = coverage;
  }

  started({ run }: Process): void {
    this.#oldAt.set(run, new Map());
  }

  ended({ run }: Process): void {
    this.#oldAt.delete(run);
  }

  stepped({ process, time: { nowMs }, events, effects, context }: Step): void {
    const polls = this.#oldAt.get(process.run);
    if (polls === undefined) return;
    const fail = (id: CallId, text: string): void => {
      this.#report({ code: 'WAIT', text: `call ${id} at ${process.member.node} ${text}` });
    };
    for (const event of events) {
      if (event.type !== 'call' || event.call.type !== 'acquire') continue;
      const { requestId, ttlMs, waitMs } = event.call;
      const callsAgain = this.#seen.has(requestId) && event.fromFleet === true && waitMs > event.timeoutMs;
      this.#seen.add(requestId);
      const request = context.routing.calls.get(event.id);
      const oldAt = nowMs + ttlMs / 2 + ROUNDING_MS;
      if (request === undefined || longPollUntil(request) <= oldAt) continue;
      if (!callsAgain) fail(event.id, 'may outlast half its TTL, although its client may call only once');
      this.#coverage.count('poll extended');
      polls.set(event.id, oldAt);
    }
    for (const effect of effects) {
      if (effect.type !== 'answer' || effect.result.type !== 'answer') continue;
      const { answer } = effect.result;
      const isOld = nowMs > (polls.get(effect.id) ?? Infinity);
      if (isOld && answer.type === 'acquire' && answer.outcome.type === 'granted')
        fail(effect.id, 'returns a grant after half its TTL');
    }
  }
}
