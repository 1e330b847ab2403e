/**
 * Generates valid random histories. The production state machine applies one entry after another on a single clock.
 * Every call is sent before the moment at which it takes effect, and returns after it.
 */
import type { Answer, LeaseRef } from '../../../src/base/api.js';
import type { Domain, RequestId } from '../../../src/base/ids.js';
import { STATE_LIMITS } from '../../../src/base/limits.js';
import { createRandom, nextInt, type Random } from '../../../src/base/random.js';
import { type Numbering, type Revision, ZERO_REVISION } from '../../../src/base/revision.js';
import { apply } from '../../../src/core/lease/apply.js';
import type { Command } from '../../../src/core/lease/commands.js';
import { createState } from '../../../src/core/lease/load.js';
import { leaseOf } from '../../../src/core/lease/lookup.js';
import type { State } from '../../../src/core/lease/state.js';
import type { Result } from '../../../src/core/lease/types.js';
import { leaseState, leaseView } from '../../../src/core/replica/reads/views.js';
import { domainAnswer, notGranted, PLAIN } from '../answers.js';
import type { CheckedCall, Operation, Outcome } from './operations.js';

const BASE = 1_000_000 as Revision;
const NUMBERING: Numbering = { base: BASE, start: 0 };
/** These histories have no waiters, so no command has to skip one. */
const ENDING = { skippedWaiters: [], atUnixMs: 0 } as const;

/** The parameters of a random history. */
export interface Shape {
  readonly operations: number;
  readonly domains: number;
  /** The longest time between the effects of two calls, in milliseconds. TTLs are 1–3 s. */
  readonly gapMs: number;
  /** The longest time from sending a call to its effect, and from the effect to the response. */
  readonly delayMs: number;
  /** The percentage of calls whose response is lost. */
  readonly lostPercent: number;
  /** How many finished requests the state remembers. */
  readonly keep: number;
  /** The multiple of its TTL after which a lease expires. 1.01 is correct; below 0.97 histories become invalid. */
  readonly expiry: number;
}

/** A history, and the grants in its log for the checker's `LogFacts`. */
export interface RandomHistory {
  readonly operations: readonly Operation[];
  readonly granted: ReadonlyMap<RequestId, Revision>;
}

/** Generates the history for a seed. */
export function randomHistory(seed: number, shape: Shape): RandomHistory {
  const generator = new HistoryGenerator(createRandom(seed), shape);
  for (let i = 0; i < shape.operations; i++) generator.call();
  return { operations: generator.operations, granted: generator.granted };
}

interface SentRequest {
  readonly domain: Domain;
  readonly requestId: RequestId;
  readonly seenRevision: Revision;
  readonly ttlMs: number;
}

class HistoryGenerator {
  readonly operations: Operation[] = [];
  readonly granted = new Map<RequestId, Revision>();
  readonly #random: Random;
  readonly #shape: Shape;
  readonly #state: State;
  readonly #requests: SentRequest[] = [];
  readonly #leases: LeaseRef[] = [];
  /** When the leader expires each lease, by token. */
  readonly #deadlines = new Map<Revision, number>();
  #now = 0;

  constructor(random: Random, shape: Shape) {
    this.#random = random;
    this.#shape = shape;
    const summary = {
      forgotten: ZERO_REVISION,
      grantsFrozen: false,
      limits: { ...STATE_LIMITS, finishedRequests: shape.keep },
    };
    this.#state = createState(summary, NUMBERING, BASE, []);
  }

  /** Advances the clock, expires the leases that are due, and performs one random call. */
  call(): void {
    this.#now += this.#upTo(this.#shape.gapMs);
    this.#expire();
    const call = this.#draw();
    // A node never forwards an operator's call a second time.
    const twice = this.#upTo(20) === 0 && call.type !== 'forceRelease';
    const invokedAt = this.#now - this.#upTo(this.#shape.delayMs);
    const fate = this.#upTo(99);
    const lost = fate < this.#shape.lostPercent;
    // Some of the lost calls never take effect.
    if (lost && fate % 3 === 0) {
      this.#record(call, invokedAt, { type: fate % 2 === 0 ? 'unknown' : 'not-done' });
      return;
    }
    let outcome = this.#outcomeOf(call);
    if (twice) {
      // The call is forwarded to a second leader after the first has applied it. The second leader responds.
      this.#now += this.#upTo(this.#shape.delayMs);
      this.#expire();
      outcome = this.#outcomeOf(call);
    }
    this.#record(call, lost ? invokedAt - this.#upTo(3_000) : invokedAt, lost ? { type: 'unknown' } : outcome);
  }

  #record(call: CheckedCall, invokedAt: number, outcome: Outcome): void {
    const returnedAt = outcome.type === 'answer' ? this.#now + this.#upTo(this.#shape.delayMs) : undefined;
    this.operations.push({ client: `c${this.#upTo(9)}`, call, invokedAt, returnedAt, outcome });
  }

  #draw(): CheckedCall {
    const kind = this.#upTo(99);
    const domain = `d${this.#upTo(this.#shape.domains - 1)}` as Domain;
    const lease = this.#pick(this.#leases);
    if (kind < 30 || lease === undefined) return this.#acquire(domain, kind % 3 === 0);
    const freshness = kind % 8 === 0 ? 'local' : 'linearizable';
    if (kind < 50) return { type: 'renew', leases: [lease] };
    if (kind < 65) return { type: 'release', lease };
    if (kind < 72) return this.#withdraw(domain);
    if (kind < 74) return { type: 'forceRelease', ...lease, note: 'note' };
    return kind < 84 ? { type: 'verify', lease, freshness } : { type: 'get', domain, freshness };
  }

  #acquire(domain: Domain, again: boolean): CheckedCall {
    let known = again ? this.#pick(this.#requests) : undefined;
    if (known === undefined) {
      known = {
        domain,
        requestId: this.#newId(),
        seenRevision: this.#state.revision,
        ttlMs: 1_000 * (1 + this.#upTo(2)),
      };
      this.#requests.push(known);
    }
    // The checker needs a unique holder for each request.
    return { type: 'acquire', ...known, holder: `of ${known.requestId}`, metadata: [], ...PLAIN };
  }

  #withdraw(domain: Domain): CheckedCall {
    const known = this.#upTo(4) === 0 ? undefined : this.#pick(this.#requests);
    return { type: 'withdraw', domain: known?.domain ?? domain, requestId: known?.requestId ?? this.#newId() };
  }

  #newId(): RequestId {
    return `r${this.#requests.length}-${this.#upTo(1_000_000)}` as RequestId;
  }

  #outcomeOf(call: CheckedCall): Outcome {
    const answer = this.#responseTo(call);
    if (answer === undefined) return { type: 'unknown' };
    return { type: 'answer', answer, revision: this.#state.revision };
  }

  /** Applies the call and returns its response, or undefined for an error. */
  #responseTo(call: CheckedCall): Answer | undefined {
    switch (call.type) {
      case 'renew':
        for (const lease of call.leases) this.#confirm(lease.domain, lease.token);
        return { type: 'renew', results: call.leases.map((lease) => leaseState(this.#state, lease)) };
      case 'verify':
        return { type: 'verify', outcome: leaseState(this.#state, call.lease) };
      case 'get': {
        const lease = leaseOf(this.#state, call.domain);
        return domainAnswer(call.domain, lease && leaseView(lease));
      }
      case 'acquire':
        return this.#acquired(call, this.#apply({ ...call, atUnixMs: this.#now, owner: '', principal: 'p' }));
      case 'release':
      case 'withdraw':
      case 'forceRelease':
        return responseOf(this.#apply(commandOf(call)));
    }
  }

  #acquired(call: Extract<CheckedCall, { type: 'acquire' }>, result: Result): Answer | undefined {
    if (result.type === 'granted') {
      const { token } = result.lease;
      if (!this.granted.has(call.requestId)) this.#leases.push({ domain: call.domain, token });
      this.granted.set(call.requestId, token);
      this.#confirm(call.domain, token);
      const outcome = { type: 'granted', lease: leaseView(result.lease) } as const;
      return { type: 'acquire', requestId: call.requestId, outcome };
    }
    if (result.type === 'notGranted') {
      const current = result.current && leaseView(result.current);
      return { type: 'acquire', requestId: call.requestId, outcome: notGranted(result.reason, current) };
    }
    if (result.type !== 'ended') return undefined;
    return { type: 'acquire', requestId: call.requestId, outcome: { type: 'ended', ended: result.ended } };
  }

  #apply(command: Command): Result {
    return apply(this.#state, { revision: (this.#state.revision + 1) as Revision, term: 1 }, command).result;
  }

  #confirm(domain: Domain, token: Revision): void {
    const lease = leaseOf(this.#state, domain);
    if (lease?.token === token) this.#deadlines.set(token, this.#now + lease.ttlMs * this.#shape.expiry);
  }

  #expire(): void {
    for (const { domain, token, version } of this.#state.leases.values()) {
      if ((this.#deadlines.get(token) ?? 0) > this.#now) continue;
      this.#apply({ type: 'expire', term: 1, leases: [{ domain, token, version, skippedWaiters: [] }], atUnixMs: 0 });
    }
  }

  #upTo(max: number): number {
    return nextInt(this.#random, 0, max);
  }

  /** Picks a random element, usually one of the newest. */
  #pick<T>(list: readonly T[]): T | undefined {
    const back = this.#upTo(3) === 0 ? this.#upTo(30) : this.#upTo(2);
    return list[Math.max(0, list.length - 1 - back)];
  }
}

type Ending = Extract<CheckedCall, { type: 'release' | 'withdraw' | 'forceRelease' }>;

function commandOf(call: Ending): Command {
  if (call.type === 'release') return { type: 'release', ...call.lease, ...ENDING, owner: '' };
  if (call.type === 'withdraw') return { ...call, ...ENDING, owner: '' };
  return { ...call, ...ENDING, by: 'operator' };
}

function responseOf(result: Result): Answer | undefined {
  if (result.type === 'released') {
    return { type: 'release', released: result.released, ended: result.released ? undefined : result.ended };
  }
  if (result.type === 'forceReleased') {
    return { type: 'forceRelease', released: result.released, currentToken: result.currentToken };
  }
  return result.type === 'withdrawn' ? { type: 'withdraw' } : undefined;
}
