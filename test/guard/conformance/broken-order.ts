/** Broken guards that compare tokens wrongly or use the wrong fence. */
import type { Fence } from '../../../src/guard/core/fence.js';
import type { FencedLease, Outcome } from '../../../src/guard/core/types.js';
import { Reference, type Result, rowOf, type Verdict } from './reference.js';

type Leases = readonly FencedLease[];

export class ComparesWithLess extends Reference {
  protected override admit(fence: Fence | undefined, lease: FencedLease): Verdict {
    if (lease.token === fence?.token) return { status: 'stale', fence: fence.token };
    return super.admit(fence, lease);
  }
}

/** Accepts only the equal token. This works for the current tenure but locks out every successor. */
export class AcceptsOnlyEqualToken extends Reference {
  protected override admit(fence: Fence | undefined, lease: FencedLease): Verdict {
    if (fence !== undefined && lease.token > fence.token) return { status: 'stale', fence: fence.token };
    return super.admit(fence, lease);
  }
}

export class ComparesDoubles extends Reference {
  protected override admit(fence: Fence | undefined, lease: FencedLease): Verdict {
    if (fence === undefined) return super.admit(fence, lease);
    const [stored, given] = [BigInt(Number(fence.token)), BigInt(Number(lease.token))];
    return super.admit({ ...fence, token: stored }, { ...lease, token: given });
  }
}

export class ComparesText extends Reference {
  protected override admit(fence: Fence | undefined, lease: FencedLease): Verdict {
    if (fence?.issuer !== (lease.issuer ?? `fencepost:${lease.cluster}`)) return super.admit(fence, lease);
    if (String(lease.token) < String(fence.token)) return { status: 'stale', fence: fence.token };
    // Apart from the string comparison, the guard is correct.
    return super.admit(lease.token < fence.token ? { ...fence, token: lease.token } : fence, lease);
  }
}

/** Models an upsert without a condition: every write sets the fence, even a stale one. */
export class FenceGoesDown extends Reference {
  protected override raise(leases: Leases, item: string): Result {
    const outcome = super.raise(leases, item);
    if (outcome.status !== 'stale') return outcome;
    for (const lease of leases) {
      const key = this.fenceKey(lease.domain, item);
      const fence = this.fences.get(key);
      if (fence !== undefined) this.fences.set(key, { ...fence, token: lease.token });
    }
    return outcome;
  }
}

export class IgnoresIssuer extends Reference {
  protected override admit(fence: Fence | undefined, lease: FencedLease): Verdict {
    return super.admit(fence === undefined ? undefined : { ...fence, issuer: `fencepost:${lease.cluster}` }, lease);
  }
}

/** Tells Fencepost's clusters apart, but takes the token of another coordinator for one of them. */
export class IgnoresIssuerField extends Reference {
  protected override raise(leases: Leases, item: string): Result {
    const stripped = leases.map(({ domain, token, cluster, incarnation }) => ({ domain, token, cluster, incarnation }));
    return super.raise(stripped, item);
  }
}

/** Compares `lease.issuer`, but stores every issuer as a cluster of Fencepost. */
export class StoresOnlyCluster extends Reference {
  protected override setFence(key: string, fence: Fence): void {
    super.setFence(key, { ...fence, issuer: fence.issuer.replace(/^\w+:/, 'fencepost:') });
  }
}

export class IgnoresIncarnation extends Reference {
  protected override admit(fence: Fence | undefined, lease: FencedLease): Verdict {
    return super.admit(fence === undefined ? undefined : { ...fence, incarnation: lease.incarnation }, lease);
  }
}

/** Rejects every new incarnation, so bootstrapping the cluster again would lock every resource. */
export class RejectsNewIncarnation extends Reference {
  protected override admit(fence: Fence | undefined, lease: FencedLease): Verdict {
    const verdict = super.admit(fence, lease);
    if (verdict.status !== 'admitted' || verdict.earlierIncarnation === undefined) return verdict;
    return { status: 'rejected', reason: 'incarnation', message: 'the incarnation has changed' };
  }
}

export class FenceForEachItem extends Reference {
  override open(lease: FencedLease): Promise<Outcome<unknown>> {
    return this.transaction(() => {
      // Raise the fence of every existing item of the domain.
      for (const key of this.fences.keys()) {
        if (!key.startsWith(`${lease.domain} `)) continue;
        const outcome = this.raise([lease], key.slice(lease.domain.length + 1));
        if (outcome.status !== 'applied') return Promise.resolve(outcome);
      }
      return Promise.resolve(this.raise([lease], 'item'));
    });
  }
  override async reset(lease: FencedLease): Promise<void> {
    await super.reset({ ...lease, domain: rowOf(lease.domain, 'item') });
  }
  override async allowIssuer(domain: string, cluster: string): Promise<void> {
    await super.allowIssuer(rowOf(domain, 'item'), cluster);
  }
  protected override fenceKey(domain: string, item: string): string {
    return rowOf(domain, item);
  }
}

export class OneFenceForAll extends Reference {
  override reset(lease: FencedLease): Promise<void> {
    return super.reset({ ...lease, domain: 'all' });
  }
  override allowIssuer(_: string, cluster: string): Promise<void> {
    return super.allowIssuer('all', cluster);
  }
  protected override fenceKey(): string {
    return 'all';
  }
}

export class HasNoCap extends Reference {
  protected override admit(fence: Fence | undefined, lease: FencedLease): Verdict {
    const near = fence !== undefined && lease.token - fence.token > this.maxJump;
    return super.admit(near ? { ...fence, token: lease.token - 1n } : fence, lease);
  }
}

export class ResetsUpwardOnly extends Reference {
  override async reset(lease: FencedLease): Promise<void> {
    if (lease.token > (this.fences.get(lease.domain)?.token ?? 0n)) await super.reset(lease);
  }
}

/** Resets the fence when the issuer changes, which lets stale holders of the new issuer write. */
export class ResetsFenceOnIssuerChange extends Reference {
  override async allowIssuer(domain: string, cluster: string): Promise<void> {
    await super.allowIssuer(domain, cluster);
    const fence = this.fences.get(domain);
    if (fence !== undefined) this.fences.set(domain, { ...fence, token: 1n });
  }
}
