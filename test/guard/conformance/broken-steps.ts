/** Broken guards that do not check, raise and write atomically, or that mishandle failures. */
import type { Between } from '../../../src/guard/conformance/index.js';
import type { Fence } from '../../../src/guard/core/fence.js';
import { Mutex } from '../../../src/guard/core/mutex.js';
import type { FencedLease, Outcome } from '../../../src/guard/core/types.js';
import { NO_PAUSE, Reference } from './reference.js';

type Leases = readonly FencedLease[];

export class CheckThenWrite extends Reference {
  protected override async mutate(leases: Leases, item: string, value: string | undefined, between: Between) {
    const outcome = await this.transaction(() => Promise.resolve(this.raise(leases, item)));
    if (outcome.status !== 'applied') return outcome;
    await between();
    return this.transaction(() => {
      this.change(leases, item, value);
      return Promise.resolve(outcome);
    });
  }
}

/** Checks the fence in the write's transaction, but raises it in a second one. */
export class RaisesOutside extends Reference {
  override crashAfter = 1;
  protected override async mutate(leases: Leases, item: string, value: string | undefined, between: Between) {
    const outcome = await this.transaction(async () => {
      const fences = new Map(this.fences);
      const verdict = this.raise(leases, item);
      this.fences = fences;
      if (verdict.status !== 'applied') return verdict;
      await between();
      this.change(leases, item, value);
      return verdict;
    });
    if (outcome.status === 'applied') await this.transaction(() => Promise.resolve(this.raise(leases, item)));
    return outcome;
  }
}

export class NeverRaises extends Reference {
  protected override setFence(key: string, fence: Fence): void {
    // Only the first token is kept.
    if (!this.fences.has(key)) this.fences.set(key, fence);
  }
}

export class OpenDoesNotRaise extends Reference {
  override open(lease: FencedLease): Promise<Outcome<unknown>> {
    return this.transaction(() => {
      const fences = new Map(this.fences);
      const outcome = this.raise([lease], '');
      this.fences = fences;
      return Promise.resolve(outcome);
    });
  }
}

/** Models an update without a preceding insert, so the first write of a domain fails. */
export class NeedsTheRow extends Reference {
  protected override mutate(leases: Leases, item: string, value: string | undefined, between: Between) {
    const there = leases.every(({ domain }) => this.fences.has(domain));
    return there ? super.mutate(leases, item, value, between) : Promise.resolve({ status: 'missing' } as const);
  }
}

export class CommitsFailedWork extends Reference {
  protected override mutate(leases: Leases, item: string, value: string | undefined, between: Between) {
    return super.mutate(leases, item, value, async () => {
      try {
        await between();
      } catch {
        // Swallow the error and commit anyway.
      }
    });
  }
}

/** Does not roll back after failed work, so every later write blocks forever. */
export class KeepsItsLock extends Reference {
  #stuck = false;
  protected override mutate(leases: Leases, item: string, value: string | undefined, between: Between) {
    if (this.#stuck) return new Promise<Outcome<undefined>>(() => undefined);
    return super.mutate(leases, item, value, async () => {
      try {
        await between();
      } catch (error) {
        this.#stuck = true;
        throw error;
      }
    });
  }
}

/** Retries a stale write with the fence's token, which defeats any guard. */
export class RetriesStale extends Reference {
  protected override async mutate(leases: Leases, item: string, value: string | undefined, between: Between) {
    const outcome = await super.mutate(leases, item, value, between);
    if (outcome.status !== 'stale') return outcome;
    const fresh = leases.map((lease) => {
      const fence = this.fences.get(this.fenceKey(lease.domain, item));
      return fence !== undefined && fence.token > lease.token
        ? { ...lease, token: fence.token, incarnation: fence.incarnation }
        : lease;
    });
    return super.mutate(fresh, item, value, between);
  }
}

export class GivesUpOnStale extends Reference {
  protected override async mutate(leases: Leases, item: string, value: string | undefined, between: Between) {
    for (let tries = 0; tries < 3; tries++) {
      const outcome = await super.mutate(leases, item, value, between);
      if (outcome.status !== 'stale') return outcome;
    }
    throw new Error('gave up after 3 attempts');
  }
}

export class WritesDespiteStale extends Reference {
  protected override async mutate(leases: Leases, item: string, value: string | undefined, between: Between) {
    const outcome = await super.mutate(leases, item, value, between);
    if (outcome.status === 'stale') this.change(leases, item, value);
    return outcome;
  }
}

/** Models a retried compare-and-set that mistakes its own first write for a conflict. */
export class ConflictsWithOwnRetry extends Reference {
  override async writeLosingResponse(lease: FencedLease, item: string, value: string): Promise<Outcome<undefined>> {
    await this.write(lease, item, value, NO_PAUSE);
    return { status: 'stale', fence: lease.token };
  }
}

export class ChecksTheFirstDomain extends Reference {
  override writeAll(leases: Leases, item: string, value: string): Promise<Outcome<undefined>> {
    return this.transaction(() => {
      const outcome = this.raise(leases.slice(0, 1), item);
      if (outcome.status === 'applied') this.change(leases, item, value);
      return Promise.resolve(outcome);
    });
  }
}

/** Uses one guarded write per domain, so the first write remains if the second is stale. */
export class WritesDomainByDomain extends Reference {
  override async writeAll(leases: Leases, item: string, value: string): Promise<Outcome<undefined>> {
    let last: Outcome<undefined> = { status: 'retry', attempts: 0, cause: undefined };
    for (const lease of leases) {
      last = await this.write(lease, item, value, NO_PAUSE);
      if (last.status !== 'applied') break;
    }
    return last;
  }
}

/** Locks domains in the order given, which can deadlock. */
export class LocksInGivenOrder extends Reference {
  readonly #locks = new Map<string, Mutex>();
  override writeAll(leases: Leases, item: string, value: string): Promise<Outcome<undefined>> {
    const [first, ...others] = leases;
    if (first === undefined) return this.mutate([], item, value, NO_PAUSE);
    const locked = (left: Leases): Promise<Outcome<undefined>> => {
      const [next, ...more] = left;
      if (next === undefined) return this.mutate(leases, item, value, NO_PAUSE);
      const lock = this.#locks.get(next.domain) ?? new Mutex();
      this.#locks.set(next.domain, lock);
      return lock.run(async () => {
        await new Promise((resolve) => setImmediate(resolve));
        return locked(more);
      });
    };
    return locked([first, ...others]);
  }
}
