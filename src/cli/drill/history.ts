/** Follows the leases of the drill's cluster, and checks the order of their tokens. */
import type { EndReason } from '../../base/api.js';
import type { DomainChange, LeaseInfo } from '../../client/views.js';

/** One lease, from its grant to its end. */
export interface Tenure {
  readonly domain: string;
  readonly token: bigint;
  readonly ttlMs: number;
  /** When the drill learned of the grant, by `performance.now()`. */
  readonly sinceMs: number;
  end?: EndReason;
}

/** What a watch of all domains has reported. */
export class History {
  grants = 0;
  /** Describes the first grant that broke the token order. */
  violation: string | undefined;
  /** How long the last released lease of each domain was held. */
  readonly heldMs = new Map<string, number>();
  longestTtlMs = 0;
  readonly live = new Map<string, Tenure>();
  /** The domains that have had a waiter. */
  readonly awaited = new Set<string>();
  readonly #lastTokens = new Map<string, bigint>();

  /** The token of the domain's latest grant, or 0. */
  lastToken(domain: string): bigint {
    return this.#lastTokens.get(domain) ?? 0n;
  }

  add(change: DomainChange): void {
    if (change.type === 'granted') this.#grant(change.lease);
    else if (change.type === 'queueChanged') this.awaited.add(change.domain);
    else {
      const tenure = this.live.get(change.domain);
      if (tenure?.token !== change.token) return;
      this.live.delete(change.domain);
      tenure.end = change.ended.reason;
      if (tenure.end === 'released') this.heldMs.set(change.domain, performance.now() - tenure.sinceMs);
    }
  }

  #grant({ domain, token, ttlMs }: LeaseInfo): void {
    this.grants++;
    const current = this.live.get(domain);
    // A further holder of a live token does not affect the order.
    if (current?.token === token) return;
    const last = this.lastToken(domain);
    if (token <= last) this.violation ??= `${domain} got token ${token} after token ${last}`;
    if (current !== undefined) this.violation ??= `${domain} got token ${token} while token ${last} was live`;
    this.#lastTokens.set(domain, token);
    this.live.set(domain, { domain, token, ttlMs, sinceMs: performance.now() });
    this.longestTtlMs = Math.max(this.longestTtlMs, ttlMs);
  }
}
