/** The part of `fenced` that all guards share. `docs/internals/fenced.md` has the design. */
import { brandError } from '../../base/error-brand.js';
import { issuerOf, leasesOf } from './fence.js';
import { GuardError } from './guard-error.js';
import type { Reached } from './moved-back.js';
import { FenceError } from './sql-errors.js';
import type { Applied, FencedLease, LeaseInput, Missing, Outcome, Retry } from './types.js';

/** The number of domains whose committed token a guard remembers. */
const REMEMBERED = 10_000;

/** A guarded call changed nothing, although the lease may be valid. */
export class NotAppliedError extends GuardError {
  static {
    brandError(this, 'NotAppliedError');
  }

  /** The reason: a row condition matched no row, or contention outlasted all attempts. */
  readonly outcome: Missing | Retry;

  /** Creates the error for `outcome`. */
  constructor(outcome: Missing | Retry) {
    super(
      outcome.status === 'missing' ? 'NO_MATCH' : 'CONTENTION',
      outcome.status === 'missing'
        ? 'a condition of the work matched no row: nothing was written'
        : `other transactions blocked all ${outcome.attempts} attempts: nothing was written. Try again after a pause`,
      outcome.status === 'retry' ? { cause: outcome.cause } : {},
    );
    this.name = 'NotAppliedError';
    this.outcome = outcome;
  }
}

/** What a call of `fenced` requires of an operation on the store. */
export interface Rules {
  readonly reached: Reached;
  /** Whether the work must not write, because all its leases are shared. */
  readonly readOnly?: boolean;
  /** The shortest TTL of the leases, if any has one. */
  readonly ttlMs?: number | undefined;
}

/** One call of `fenced`. */
export interface FencedCall extends Rules {
  readonly leases: readonly FencedLease[];
  /** Whether a fence may still need its raise. */
  readonly isFirst: boolean;
  /** Lets `reached` include what other calls have committed since this one began. Call it before reading the fences. */
  readonly recall: () => void;
  /** Records that the fences have reached the leases' tokens. The raises must be durable, or a crash would look like a loss. */
  readonly remember: () => void;
}

/** The calls of `fenced` on one guard, and the tokens that they have committed. */
export class FencedCalls {
  /** The map keeps its order of insertion, so its first key is the least recently used. */
  readonly #committed = new Map<string, FencedLease>();

  /** Runs one call. */
  async call<T>(
    given: LeaseInput | readonly LeaseInput[],
    operation: (call: FencedCall) => Promise<Outcome<T>>,
  ): Promise<T> {
    const call = this.begin(given);
    return valueOf(call, await operation(call));
  }

  /** Validates the leases of a call. */
  begin(given: LeaseInput | readonly LeaseInput[]): FencedCall {
    const leases = leasesOf(given);
    // A concurrent call may commit a higher token after this one has read the fence, so the tokens are copied now.
    const known = new Map(leases.map((lease) => [lease.domain, this.#reached(lease)]));
    return {
      leases,
      reached: ({ domain }) => known.get(domain) ?? 0n,
      isFirst: [...known.values()].includes(0n),
      readOnly: leases.every(({ shared }) => shared),
      ttlMs: shortestTtl([given].flat()),
      recall: () => {
        for (const lease of leases) known.set(lease.domain, this.#reached(lease));
      },
      remember: () => {
        for (const lease of leases) known.set(lease.domain, this.#remember(lease));
      },
    };
  }

  /** Forgets a domain whose fence an operator has reset. */
  forget(domain: string): void {
    this.#committed.delete(domain);
  }

  /** A lease with a higher token has read nothing yet, so an earlier loss cannot harm it. */
  #reached(lease: FencedLease): bigint {
    const last = this.#committed.get(lease.domain);
    return last !== undefined && last.token >= lease.token && issuerOf(last) === issuerOf(lease) ? last.token : 0n;
  }

  #remember(lease: FencedLease): bigint {
    if (this.#reached(lease) > lease.token) return lease.token;
    this.#committed.delete(lease.domain);
    this.#committed.set(lease.domain, lease);
    if (this.#committed.size > REMEMBERED) this.#committed.delete(this.#committed.keys().next().value ?? '');
    return lease.token;
  }
}

/** Returns an outcome that is `applied`, and throws for any other. */
export function requireApplied<T>(outcome: Outcome<T>): Applied<T> {
  if (outcome.status === 'missing' || outcome.status === 'retry') throw new NotAppliedError(outcome);
  if (outcome.status !== 'applied') throw new FenceError(outcome);
  return outcome;
}

/** Ends a call: returns the value of an outcome that is `applied`, and throws for any other. */
export function valueOf<T>(call: FencedCall, outcome: Outcome<T>): T {
  const { value } = requireApplied(outcome);
  call.remember();
  return value;
}

/** Runs `operation` once the fences are known to be raised. `raise` runs empty work. */
export async function afterRaise<O extends Outcome<unknown>>(
  call: FencedCall,
  raise: () => Promise<Outcome<unknown>>,
  operation: () => Promise<O>,
): Promise<O | Exclude<Outcome<unknown>, Applied<unknown>>> {
  if (!call.isFirst) return operation();
  const raised = await raise();
  if (raised.status !== 'applied') return raised;
  call.remember();
  const outcome = await operation();
  return outcome.status === 'applied' ? { ...outcome, earlierIncarnation: raised.earlierIncarnation } : outcome;
}

function shortestTtl(leases: readonly object[]): number | undefined {
  const ttls = leases.map((lease) => ('ttlMs' in lease ? Number(lease.ttlMs) : 0)).filter((ttlMs) => ttlMs > 0);
  return ttls.length === 0 ? undefined : Math.ceil(Math.min(...ttls));
}

/** The error for a write under shared leases. */
export class SharedLeaseError extends GuardError {
  static {
    brandError(this, 'SharedLeaseError');
  }

  /** `readWith` names the method for reads, if the guard has a separate one. */
  constructor(options: ErrorOptions & { readonly readWith?: string } = {}) {
    const how = options.readWith === undefined ? '' : `, with ${options.readWith}`;
    super(
      'SHARED_LEASE',
      `the lease is shared, so its work may only read${how}. Acquire an exclusive lease to write`,
      options,
    );
  }
}

/** Turns the result of `fenced` into an outcome, for `applied`. Rejects with any error that stands for no outcome. */
export async function outcomeOf<T>(fenced: Promise<T>): Promise<Outcome<T>> {
  try {
    return { status: 'applied', value: await fenced, earlierIncarnation: undefined };
  } catch (error) {
    if (error instanceof FenceError || error instanceof NotAppliedError) return error.outcome;
    throw error;
  }
}
