/** The lease invariants of the scenarios. */
import type { Domain } from '../../../../src/base/ids.js';
import type { Revision } from '../../../../src/base/revision.js';
import { finishedLease, leaseOf } from '../../../../src/core/lease/lookup.js';
import type { State } from '../../../../src/core/lease/state.js';
import { hashState } from '../../../support/hash-state.js';

/** Returns the time, in milliseconds, after which a client that sent its call at `sentAt` must not act as holder. */
export function safeDeadline(sentAt: number, ttlMs: number): number {
  return sentAt + ttlMs * 0.99 - Math.max(50, ttlMs * 0.02);
}

interface Held {
  readonly domain: string;
  readonly token: number;
  until: number;
}

/**
 * Checks the lease invariants from outside:
 * - LEASE: the tokens of a domain only increase, and no lease expires before its holder's safe deadline.
 * - ONCE: a request id gets at most one token.
 * - SMS: members have equal states at equal log positions.
 */
export class LeaseOracle {
  readonly violations: string[] = [];
  readonly #held = new Map<number, Held>();
  readonly #grantsByDomain = new Map<string, readonly { readonly token: number; readonly at: number }[]>();
  readonly #granted = new Map<string, number>();
  readonly #hashes = new Map<number, string>();

  /** Records that a client learned that it holds the lease. The client measures its deadline from `sentAt`. */
  held(domain: string, token: number, sentAt: number, ttlMs: number, now: number): void {
    const until = safeDeadline(sentAt, ttlMs);
    // A client ignores a response that arrives after its deadline.
    if (until < now) return;
    const before = this.#held.get(token);
    if (before !== undefined) before.until = Math.max(before.until, until);
    else this.#held.set(token, { domain, token, until });
  }

  /**
   * Checks the grant for an acquire that was sent at `sentAt`. A late response may report an older token, but a call
   * that was sent after a higher token was returned may not.
   */
  granted(request: string, domain: string, token: number, sentAt: number, now: number): void {
    const known = this.#granted.get(request);
    if (known !== undefined && known !== token) {
      this.violations.push(`ONCE: request ${request} was granted ${known} and ${token}`);
    }
    this.#granted.set(request, token);
    const before = this.#grantsByDomain.get(domain) ?? [];
    const higher = before.find((grant) => grant.token > token && grant.at < sentAt);
    if (higher !== undefined) {
      this.violations.push(`LEASE: an acquire of ${domain} is granted ${token} after ${higher.token} was returned`);
    }
    this.#grantsByDomain.set(domain, [...before, { token, at: now }]);
  }

  /** Starts a new incarnation. Log positions restart and the old leases are gone, but tokens must keep increasing. */
  startIncarnation(): void {
    this.#hashes.clear();
    this.#held.clear();
  }

  /** Checks the state of a member that has applied up to `applied`. */
  applied(name: string, state: State, applied: number, now: number): void {
    const hash = hashState(state);
    const known = this.#hashes.get(applied);
    if (known === undefined) this.#hashes.set(applied, hash);
    else if (known !== hash)
      this.violations.push(`SMS: the state of ${name} at ${applied} differs from an earlier one`);
    for (const { domain, token, until } of this.#held.values()) {
      if (state.revision < token || leaseOf(state, domain as Domain)?.token === token) continue;
      // The first member to apply the end of a lease still has the reason. Each lease is checked only once.
      this.#held.delete(token);
      if (
        now >= until ||
        finishedLease(state, { domain: domain as Domain, token: token as Revision })?.reason !== 'expired'
      )
        continue;
      this.violations.push(
        `LEASE: at ${name} ${domain} ${token} has expired at ${now} ms; its holder is safe until ${until} ms`,
      );
    }
  }
}
