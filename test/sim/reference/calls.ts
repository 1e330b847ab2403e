/** The reference model of a process's open calls and their forwarding. */
import type { Call } from '../../../src/base/api.js';
import { RESPOND_BEFORE_DEADLINE_MS, MAX_LONG_POLL_MS, MEMBER_CHANGE_POLL_MS } from '../../../src/base/limits.js';
import type { Command } from '../../../src/lease/commands.js';
import type { ChangeableLimits } from '../../../src/lease/types.js';
import type { CallResult, Effect, Event, Principal } from '../../../src/replica/types.js';
import type { Outcome } from './lease-model.js';

/** A call from its arrival to its response. */
export interface OpenCall {
  /** The node that forwarded the call, or '' for a client of this node. */
  readonly from: string;
  readonly id: number;
  readonly principal: Principal;
  readonly call: Call;
  readonly arrivedAt: number;
  readonly timeoutMs: number;
  /** When the long poll of a queued acquire or of a membership change ends. */
  readonly holdUntil: number;
  /** The last log index at the start of the step in which the call arrived. */
  readonly arrivalIndex: number;
  /** The seen revision that an acquire must carry from here on. Undefined for other calls. */
  readonly seen: number | undefined;
  /** Another open call had the same id on arrival, so a response could belong to either. */
  readonly duplicateId: boolean;
  /** The step and log index at which the call could first be served. Earlier entries and rounds do not confirm it. */
  since: { step: number; index: number };
  /** The call's leases that were checkpointed on arrival, as `domain token`. */
  readonly checkpointed: Set<string>;
  /** The term that the forwarding node addressed. Undefined for a client of this node. */
  readonly forwardedTerm: number | undefined;
  forwardedTo: string | undefined;
  /** The call was forwarded in the step in which that link broke. The order is unknown, so it may be back here. */
  mayBeBack: boolean;
  /** An earlier forwarding attempt has ended and may have reached a log. */
  attempted: boolean;
  /** The result that came back from the node that the call was forwarded to. */
  forwardResult: CallResult | undefined;
  /** The call got its response or was cancelled. It is removed after this step. */
  ended: boolean;
  answered: boolean;
}

/** An applied entry of this leader, with its outcome. */
export interface Decided {
  readonly index: number;
  readonly term: number;
  readonly outcome: Outcome;
}

type CallEvent = Extract<Event, { readonly type: 'call' | 'forwarded' }>;

/** Returns the key that links a call to its log entry, or undefined if the call or command has no such counterpart. */
export function subjectOf(call: Call | Command): string | undefined {
  switch (call.type) {
    case 'acquire':
    case 'withdraw':
      return `${call.type} ${call.requestId}`;
    case 'release':
      return 'lease' in call
        ? `release ${call.lease.domain} ${call.lease.token}`
        : `release ${call.domain} ${call.token}`;
    case 'forceRelease':
      return `forceRelease ${call.domain} ${call.token}`;
    case 'limits':
      return limitsSubject(call.change);
    case 'changeLimits': {
      const { queueLimit: queue, prefixQuotas: prefixes, ...same } = call.change;
      return limitsSubject({ queue, prefixes, ...same });
    }
    case 'changeSemaphore':
      return `${call.action} ${call.name} ${call.slots}`;
    case 'listSemaphores':
    case 'renew':
    case 'verify':
    case 'get':
    case 'list':
    case 'changeMembers':
    case 'transferLeadership':
    case 'getStatus':
    case 'getStateHash':
    case 'expire':
    case 'endWait':
    case 'endCoolDown':
    case 'checkpoint':
    case 'clearCheckpoint':
    case 'raiseVersion':
    case 'advance':
    case 'checkpointHolds':
    case 'endHold':
      return undefined;
  }
}

/** A change of limits has no id, so its content serves as the key. */
function limitsSubject(change: { readonly [K in keyof ChangeableLimits]?: ChangeableLimits[K] | undefined }): string {
  const { queue, leasesPerPrincipal, waitersPerPrincipal, prefixes } = change;
  return `limits ${JSON.stringify([queue, leasesPerPrincipal, waitersPerPrincipal, prefixes])}`;
}

/**
 * Returns when a call's long poll ends, counted at the node that received it from the client. An acquire is held for
 * half its TTL and at most 20 s, a membership change for 1 s. Both end shortly before the call's deadline.
 */
function holdUntil(event: CallEvent, now: number): number {
  const { call, timeoutMs } = event;
  if (event.type === 'forwarded') return now + event.holdMs;
  const before = timeoutMs - Math.min(RESPOND_BEFORE_DEADLINE_MS, timeoutMs / 4);
  if (call.type === 'changeMembers') return now + Math.min(MEMBER_CHANGE_POLL_MS, before);
  return call.type === 'acquire' ? now + Math.min(call.ttlMs / 2, MAX_LONG_POLL_MS, before) : now;
}

/** Whether a leader may hold this kind of call open as a long poll. */
function isLongPoll({ type }: Call): boolean {
  return type === 'acquire' || type === 'changeMembers';
}

/** The calls that one process has received and not yet responded to. */
export class Calls {
  /** In arrival order. */
  #open: OpenCall[] = [];
  /** This leader's applied entries by subject, kept while a call with that subject is open. */
  readonly decided = new Map<string, Decided[]>();
  /** The number of calls that have arrived for each subject. */
  readonly taken = new Map<string, number>();
  /** When each request id first arrived at this process. */
  readonly firstSeen = new Map<string, number>();
  /** The nodes whose forwarding link broke in the current step. */
  readonly #lost = new Set<string>();

  take(event: CallEvent, arrivedAt: number, step: number, index: number, seen: number | undefined): OpenCall {
    const from = event.type === 'call' ? '' : event.from;
    const { id, principal, call, timeoutMs } = event;
    const taken: OpenCall = {
      from,
      id,
      principal,
      call,
      arrivedAt,
      timeoutMs,
      holdUntil: holdUntil(event, arrivedAt),
      arrivalIndex: index,
      seen,
      duplicateId: this.find(from, id).length > 0,
      since: { step, index },
      checkpointed: new Set(),
      forwardedTerm: event.type === 'forwarded' ? event.term : undefined,
      forwardedTo: undefined,
      mayBeBack: false,
      attempted: false,
      forwardResult: undefined,
      ended: false,
      answered: false,
    };
    const subject = subjectOf(call);
    if (subject !== undefined) this.taken.set(subject, (this.taken.get(subject) ?? 0) + 1);
    this.#open.push(taken);
    if (call.type === 'acquire' && !this.firstSeen.has(call.requestId)) this.firstSeen.set(call.requestId, arrivedAt);
    return taken;
  }

  /** Returns the open calls with this origin and id. There are several only if a node reused an id. */
  find(from: string, id: number): readonly OpenCall[] {
    return this.#open.filter((call) => call.id === id && call.from === from);
  }

  /** Ends a call that its forwarder gave up. A leadership transfer stays open: its response outlives the term. */
  dropped(call: OpenCall): void {
    if (call.call.type !== 'transferLeadership') this.end(call);
  }

  /** Marks the call as ended. No response to it is allowed after this step. */
  end(call: OpenCall): void {
    call.ended = true;
  }

  all(): readonly OpenCall[] {
    return this.#open;
  }

  /** Runs at the end of a step and removes the calls that ended in it. */
  settle(): void {
    if (this.#lost.size > 0) this.#lost.clear();
    for (const call of this.#open) {
      // A node returns a result in the step of its arrival. A result left over means that the call was taken back.
      if (!call.mayBeBack || call.forwardResult === undefined) continue;
      call.forwardResult = undefined;
      call.attempted = true;
    }
    if (!this.#open.some(({ ended }) => ended)) return;
    this.#open = this.#open.filter(({ ended }) => !ended);
    if (this.decided.size === 0) return;
    const subjects = new Set<string | undefined>();
    for (const { call } of this.all()) subjects.add(subjectOf(call));
    for (const subject of this.decided.keys()) if (!subjects.has(subject)) this.decided.delete(subject);
  }

  /** Records the result that came back for a forwarded call. */
  returned(from: string, id: number, result: CallResult): void {
    for (const call of this.find('', id)) {
      if (call.forwardedTo !== from) continue;
      call.forwardedTo = undefined;
      if (result.type !== 'notLeader') call.forwardResult = result;
      else if (result.outcome === 'unknown') call.attempted = true;
    }
  }

  lost(node: string): void {
    this.#lost.add(node);
    for (const call of this.all()) {
      if (call.forwardedTo !== node) continue;
      call.forwardedTo = undefined;
      call.attempted = true;
    }
  }

  /** Checks a forwarded call. It must be from a local client, go to the leader, and change only its seen revision. */
  forwarded(
    effect: Extract<Effect, { readonly type: 'forward' }>,
    leaders: readonly string[],
    nowMs: number,
    fail: (text: string) => void,
  ): void {
    const [call] = this.find('', effect.id);
    // A call that was cancelled in this step is still listed, because it may have been forwarded first.
    if (call === undefined) {
      fail(`forwards call ${effect.id}, which no client is waiting for`);
      return;
    }
    if (call.forwardedTo !== undefined) {
      if (!call.mayBeBack) fail(`forwards call ${effect.id} to two nodes`);
      call.attempted = true;
    }
    if (!leaders.includes(effect.to)) fail(`forwards call ${effect.id} to ${effect.to}, which is not the leader`);
    if (effect.call.type === 'acquire') {
      if (effect.call.seenRevision !== call.seen) {
        fail(`forwards call ${effect.id} with seen revision ${effect.call.seenRevision}, not ${call.seen ?? 'none'}`);
      }
    } else if (effect.call !== call.call) fail(`forwards call ${effect.id} with different contents`);
    if (effect.principal !== call.principal) fail(`forwards call ${effect.id} with a different principal`);
    if (effect.timeoutMs > Math.max(1, call.arrivedAt + call.timeoutMs - nowMs + 1e-6)) {
      fail(`forwards call ${effect.id} with a timeout of ${effect.timeoutMs} ms, more than the call has left`);
    }
    if (effect.holdMs > Math.max(0, call.holdUntil - nowMs) + 1e-6) {
      fail(`forwards call ${effect.id} with a long poll of ${effect.holdMs} ms, more than the call has left`);
    }
    call.forwardedTo = effect.to;
    call.forwardResult = undefined;
    call.mayBeBack = this.#lost.has(effect.to);
  }

  /** Checks that local calls get a response before their deadline. The replica checks deadlines every 20 ms. */
  checkDeadlines(nowMs: number, fail: (text: string) => void): void {
    for (const { from, id, ended, arrivedAt, timeoutMs, call } of this.all()) {
      if (from !== '' || ended) continue;
      const marginMs = Math.min(RESPOND_BEFORE_DEADLINE_MS, timeoutMs / 4);
      // A leader may hold a long poll until the margin begins, so its response needs part of the margin to come back.
      const answerBy = arrivedAt + timeoutMs - (isLongPoll(call) ? 0.6 : 1) * marginMs;
      if (nowMs - answerBy >= 20) fail(`has not responded to call ${id}, which was due ${nowMs - answerBy} ms ago`);
    }
  }
}
