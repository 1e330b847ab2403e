/**
 * The leases of one domain, as a model for the linearizability search. Grants and ends are internal steps. Each may
 * happen from the first moment at which a call or the clock can have caused it, so a call of unknown outcome may take
 * effect late or never. A call with a response reads the state at some moment between its invocation and its return:
 * an Acquire that returns `granted 7` needs a moment at which lease 7 is live.
 *
 * The model also checks that no lease expires early. Every response that confirms a lease precedes the lease's end, or
 * it would not say "live". So an expiry must not come before the latest safe deadline of that lease in the history.
 */
import type { RequestId } from '../../../src/base/ids.js';
import type { Model, Interval } from './search.js';
import type { Span } from './spans.js';
import type { Tenure } from './tenures.js';

/** A span with the times of its operation. */
export interface Read extends Span, Interval {
  readonly returnedAt: number;
}

/** The state of a domain. */
export interface DomainState {
  /** The position in the domain's sequence of states; see {@link Span}. */
  readonly position: number;
  /** The outcomes that the search has assumed for undecided requests, as a linked list with the newest first. */
  readonly decisions: Decision | undefined;
}

interface Decision {
  readonly id: RequestId;
  /** The index of the tenure that the request was granted. Undefined if it was withdrawn before any grant. */
  readonly tenure: number | undefined;
  readonly before: Decision | undefined;
}

/** Returns the model of a domain with these tenures. */
export function leaseModel(tenures: readonly Tenure[]): Model<DomainState, Read> {
  return {
    initial: { position: 0, decisions: undefined },
    apply(state, read) {
      const { position } = state;
      if (position < read.low || position > read.high || (read.free && position % 2 === 1)) return undefined;
      return read.undecided === undefined ? state : applyUndecided(state, read, read.undecided.id);
    },
    internal(state, latest) {
      const tenure = tenures[state.position >> 1];
      if (tenure === undefined) return [];
      return state.position % 2 === 0 ? grants(state, tenure, latest) : ends(state, tenure, latest);
    },
    key({ position, decisions }) {
      return `${position} ${decisionsKey(decisions)}`;
    },
  };
}

/** Applies a read that concerns an undecided request. A withdrawal decides that the request gets no further grant. */
function applyUndecided(state: DomainState, { observation }: Read, id: RequestId): DomainState | undefined {
  const decision = decisionOf(state.decisions, id);
  if (observation.notGranted !== undefined) return decision === undefined ? state : undefined;
  if (decision === undefined) {
    return { position: state.position, decisions: { id, tenure: undefined, before: state.decisions } };
  }
  return decision.tenure === undefined || state.position >= 2 * decision.tenure + 2 ? state : undefined;
}

function grants({ position, decisions }: DomainState, { token, requests }: Tenure, latest: number): DomainState[] {
  const states: DomainState[] = [];
  for (const request of requests) {
    if (request.grantFrom > latest) continue;
    if (request.token === token) states.push({ position: position + 1, decisions });
    else if (decisionOf(decisions, request.id) === undefined) {
      states.push({ position: position + 1, decisions: { id: request.id, tenure: position >> 1, before: decisions } });
    }
  }
  return states;
}

function ends({ position, decisions }: DomainState, tenure: Tenure, latest: number): DomainState[] {
  const withdrawn =
    tenure.withdrawable &&
    tenure.requests.some(
      ({ id, token, withdrawFrom }) =>
        withdrawFrom <= latest && (token === tenure.token || decisionOf(decisions, id)?.tenure === position >> 1),
    );
  return withdrawn || tenure.endFrom <= latest ? [{ position: position + 1, decisions }] : [];
}

function decisionOf(decisions: Decision | undefined, id: RequestId): Decision | undefined {
  for (let decision = decisions; decision !== undefined; decision = decision.before)
    if (decision.id === id) return decision;
  return undefined;
}

/** Returns a key that is sorted by request id, because the order of the decisions does not affect later steps. */
function decisionsKey(decisions: Decision | undefined): string {
  if (decisions === undefined) return '';
  const texts: string[] = [];
  for (let decision: Decision | undefined = decisions; decision !== undefined; decision = decision.before) {
    texts.push(`${decision.id}=${decision.tenure ?? 'none'}`);
  }
  return texts.sort().join(' ');
}
