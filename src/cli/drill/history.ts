/** Follows the leases of the drill's cluster, and checks the order of their tokens. */
import type { DomainChange, LeaseInfo } from '../../client/views.js';

/** What a watch of all domains has reported. */
export class History {
  grants = 0;
  /** Describes the first grant that broke the token order. */
  violation: string | undefined;
  longestTtlMs = 0;
  readonly #liveTokens = new Map<string, bigint>();
  readonly #lastTokens = new Map<string, bigint>();

  /** False also for a lease whose grant the watch has not reported yet. */
  hasEnded({ domain, token }: Pick<LeaseInfo, 'domain' | 'token'>): boolean {
    return token <= (this.#lastTokens.get(domain) ?? 0n) && this.#liveTokens.get(domain) !== token;
  }

  add(change: DomainChange): void {
    if (change.type === 'granted') this.#grant(change.lease);
    else if (change.type === 'ended' && this.#liveTokens.get(change.domain) === change.token)
      this.#liveTokens.delete(change.domain);
  }

  #grant({ domain, token, ttlMs }: LeaseInfo): void {
    this.grants++;
    const current = this.#liveTokens.get(domain);
    // A further holder of a live token does not affect the order.
    if (current === token) return;
    const last = this.#lastTokens.get(domain) ?? 0n;
    if (token <= last) this.violation ??= `${domain} got token ${token} after token ${last}`;
    if (current !== undefined) this.violation ??= `${domain} got token ${token} while token ${last} was live`;
    this.#lastTokens.set(domain, token);
    this.#liveTokens.set(domain, token);
    this.longestTtlMs = Math.max(this.longestTtlMs, ttlMs);
  }
}
