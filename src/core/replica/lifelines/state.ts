/** What a leader knows of the lifelines. None of it is replicated, so a new leader inherits no suspects. */
import type { NodeId, RequestId } from '../../../base/ids.js';
import { LIFELINE_REPORT_MS, lifelineKey } from '../../../base/lifeline.js';
import { NODE_SUCCESSOR_WITNESS_MS } from '../../../base/protocol-times.js';
import type { Lease } from '../../lease/types.js';
import type { LeaderRequest } from '../leader/state.js';
import { createTimerWheel, dropDue, type Scheduled, type TimerWheel } from '../timer-wheel.js';

/** A record without a stream or a lease stays this long, for a grant in flight and for late reports of lower numbers. */
export const KEEP_MS = 3 * LIFELINE_REPORT_MS;

/** The highest attempt of one lifeline. It is scheduled for the next check of whether it is still needed. */
export interface Lifeline extends Scheduled {
  readonly key: string;
  readonly number: number;
  readonly route: Route;
  /** The call that shows that the stream is open. */
  witness: LeaderRequest | undefined;
  /** The arrival of the report that the client's side has closed the stream. */
  closedAt: number | undefined;
  /** How long that report has waited at its node, as during an election. */
  reportTookMs?: number;
}

/** The grace of a closed lifeline. */
export interface Suspicion {
  /** The time for which the route has had a witness without a break. */
  witnessedMs: number;
  /** The value of `witnessedMs` at which its leases are next compared with it. */
  lookAtMs: number;
  /** The time since the close that had no witness. It counts only once a successor has come that cannot wait. */
  creditedMs: number;
}

/** An Acquire whose denial is delayed until a suspect's lease ends. */
interface Successor {
  readonly request: LeaderRequest;
  readonly lease: Lease;
  readonly denyAt: number;
  readonly retryAt: number;
  /** After this time, the client may have no time left for a retry. */
  readonly retryBy: number;
  readonly resume: () => void;
}

/** The lifelines of the clients that reach the cluster in the same way. */
export interface Route {
  readonly name: string;
  lifelines: number;
  /** The number of open streams at each node that has any. The leader's own have no key. */
  readonly witnesses: Map<NodeId | undefined, number>;
  readonly suspects: Map<Lifeline, Suspicion>;
  /** Reports are ignored until this time. */
  pardonedUntil: number;
  /** The grace has been counted up to this time, which may lie ahead. */
  countedUntil: number;
}

/** The state of one leader term. */
export interface LifelinesLeaderState {
  readonly byKey: Map<string, Lifeline>;
  readonly byWitness: Map<LeaderRequest, Lifeline>;
  readonly routes: Map<string, Route>;
  /** The routes that have suspects. */
  readonly troubled: Set<Route>;
  readonly due: TimerWheel<Lifeline>;
  nextCountAt: number;
  readonly successors: Successor[];
  /** The end of each recent successor's delay, which its retries must not extend. */
  readonly denyAt: Map<RequestId, number>;
}

export function createLeaderState(): LifelinesLeaderState {
  return {
    byKey: new Map(),
    byWitness: new Map(),
    routes: new Map(),
    troubled: new Set(),
    due: createTimerWheel(),
    nextCountAt: 0,
    successors: [],
    denyAt: new Map(),
  };
}

/** Returns the lifeline of a lease, if this leader knows it. */
export function lifelineOf({ byKey }: LifelinesLeaderState, { lifelineId, owner }: Lease): Lifeline | undefined {
  return lifelineId && byKey.get(lifelineKey(lifelineId, owner));
}

/** Returns the grace of a lifeline that is a suspect. */
export function suspicionOf(lifeline: Lifeline | undefined): Suspicion | undefined {
  return lifeline?.route.suspects.get(lifeline);
}

/** Returns how much longer the route needs a witness before a suspect's lease ends. */
export function graceLeftMs({ witnessedMs, creditedMs }: Suspicion, { crashGraceMs = Infinity }: Lease): number {
  const leastMs = Math.min(crashGraceMs, NODE_SUCCESSOR_WITNESS_MS);
  const neededMs = Math.max(leastMs, crashGraceMs - creditedMs);
  return Math.max(0, neededMs - witnessedMs);
}

/** Records that the lifeline's stream is open until `request` ends. */
export function addWitness(state: LifelinesLeaderState, lifeline: Lifeline, request: LeaderRequest): void {
  lifeline.witness = request;
  state.byWitness.set(request, lifeline);
  countWitness(lifeline.route, request, 1);
}

/** Handles the end of any request. The end of a witness is no evidence of a death, because its node may have failed. */
export function removeWitness(state: LifelinesLeaderState, request: LeaderRequest): void {
  const lifeline = request.call.type === 'lifeline' ? state.byWitness.get(request) : undefined;
  if (lifeline === undefined) return;
  lifeline.witness = undefined;
  state.byWitness.delete(request);
  countWitness(lifeline.route, request, -1);
}

function countWitness({ witnesses, suspects }: Route, { origin }: LeaderRequest, change: 1 | -1): void {
  const node = origin.type === 'peer' ? origin.node : undefined;
  const count = (witnesses.get(node) ?? 0) + change;
  if (count > 0) witnesses.set(node, count);
  else witnesses.delete(node);
  if (witnesses.size === 0) for (const suspicion of suspects.values()) startOver(suspicion);
}

export function startOver(suspicion: Suspicion): void {
  suspicion.witnessedMs = 0;
  suspicion.lookAtMs = 0;
  suspicion.creditedMs = 0;
}

/** Ends a suspicion, and returns whether there was one. */
export function clearSuspect({ troubled }: LifelinesLeaderState, lifeline: Lifeline): boolean {
  const { route } = lifeline;
  const was = route.suspects.delete(lifeline);
  if (route.suspects.size === 0) troubled.delete(route);
  return was;
}

/** Deletes the record of a lifeline that has no witness. */
export function forget(state: LifelinesLeaderState, lifeline: Lifeline): void {
  clearSuspect(state, lifeline);
  dropDue(state.due, lifeline);
  state.byKey.delete(lifeline.key);
  if (--lifeline.route.lifelines === 0) state.routes.delete(lifeline.route.name);
}
