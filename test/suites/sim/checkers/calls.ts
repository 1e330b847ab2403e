/** Checks how a node treats the calls of its own clients. A client's retry would hide these mistakes. */
import { isDeepStrictEqual } from 'node:util';
import { RESPOND_BEFORE_DEADLINE_MS } from '../../../../src/base/limits.js';
import type { CallId, Effect, Event } from '../../../../src/core/replica/types.js';
import type { Observer, Process, Report, Step } from '../observation.js';

/** Tolerance for floating-point rounding, in milliseconds. */
const ROUNDING_MS = 0.01;
/** The replica groups its deadlines into buckets of this length. */
const BUCKET_MS = 20;

type OpenCall = Extract<Event, { readonly type: 'call' }> & { readonly deadline: number };

/**
 * Reports CALL unless each call gets one response before its deadline, and is forwarded with its own contents, its own
 * principal and no more time than it has left.
 */
export class CallChecker implements Observer {
  readonly #report: Report;
  /** The open calls of each process. */
  readonly #open = new Map<number, Map<CallId, OpenCall>>();

  constructor(report: Report) {
    this.#report = report;
  }

  started({ run }: Process): void {
    this.#open.set(run, new Map());
  }

  ended({ run }: Process): void {
    this.#open.delete(run);
  }

  stepped({ process, time: { nowMs }, events, effects }: Step): void {
    const open = this.#open.get(process.run);
    if (open === undefined) return;
    const fail = (id: CallId, text: string): void => {
      this.#report({ code: 'CALL', text: `call ${id} at ${process.member.node} ${text}` });
    };
    for (const event of events)
      if (event.type === 'call') open.set(event.id, { ...event, deadline: nowMs + event.timeoutMs });
    for (const effect of effects) {
      if (effect.type === 'answer' && !open.delete(effect.id)) fail(effect.id, 'gets a response, but is not open');
      if (effect.type !== 'forward') continue;
      const problem = forwardingProblem(open.get(effect.id), effect, nowMs);
      if (problem !== undefined) fail(effect.id, `is forwarded ${problem}`);
    }
    // The effects of a call may precede its cancellation within one step.
    for (const event of events) if (event.type === 'cancel') open.delete(event.id);
    if (!events.some(({ type }) => type === 'tick')) return;
    for (const call of open.values())
      if (nowMs >= respondBy(call) + BUCKET_MS) fail(call.id, 'has no response at its deadline');
  }
}

function forwardingProblem(
  open: OpenCall | undefined,
  { call, principal, timeoutMs }: Extract<Effect, { readonly type: 'forward' }>,
  nowMs: number,
): string | undefined {
  if (open === undefined) return 'although no client waits for it';
  if (!isDeepStrictEqual(principal, open.principal)) return 'with another principal';
  if (timeoutMs > Math.max(1, open.deadline - nowMs + ROUNDING_MS)) return 'with more time than it has left';
  // The node fills in its own revision for a client that has seen none.
  const filledIn = open.call.type === 'acquire' && open.call.seenRevision === 0;
  return isDeepStrictEqual(filledIn ? { ...call, seenRevision: 0 } : call, open.call)
    ? undefined
    : 'with other contents';
}

/** A long poll may last until the margin begins, so its response needs part of the margin to come back. */
function respondBy({ call: { type }, timeoutMs, deadline }: OpenCall): number {
  const marginMs = Math.min(RESPOND_BEFORE_DEADLINE_MS, timeoutMs / 4);
  return deadline - (type === 'acquire' || type === 'changeMembers' ? 0.6 : 1) * marginMs;
}
