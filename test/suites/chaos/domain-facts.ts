/** The known facts about one lease. All times are readings of the shared clock in `clock.ts`. */
export interface LeaseFacts {
  readonly token: number;
  /** The grantee: a request id, or a handle of the client library. */
  readonly holder: string;
  /** When the first call that is known to have returned this lease was sent. */
  readonly requestedAt: number;
  /** When the first response that reported the grant arrived. */
  grantedBy: number;
  /** The holder was entitled to rely on the lease until at least this time. */
  heldUntil: number;
  /** For this many milliseconds after an expiry, the domain must not be granted. */
  coolDownMs: number;
  /** When the holder first began a release or withdrawal. Infinity if it never did. */
  releaseSentAt: number;
  /** When the cluster first confirmed a release or withdrawal. Infinity if it never did. */
  releaseConfirmedAt: number;
}

/** The state of a lease that a response reported. It held at some moment between `from` and `to`. */
export interface LeaseObservation {
  readonly from: number;
  readonly to: number;
  readonly token: number;
  readonly live: boolean;
  /** The call or observer that reported the state, for violation messages. */
  readonly source: string;
}

/** A write that the resource applied at some moment between `from` and `to`. */
export interface Write {
  readonly from: number;
  readonly to: number;
  readonly token: number;
}

/** Collects the facts about one domain of a chaos run, and checks them against `docs/guarantees.md`. */
export class DomainFacts {
  readonly domain: string;
  readonly leases = new Map<number, LeaseFacts>();
  readonly observations: LeaseObservation[] = [];
  readonly writes: Write[] = [];
  /** The tokens that were granted to each request id. */
  readonly tokensByRequest = new Map<string, Set<number>>();
  /** When the withdrawal of each request id was first confirmed. */
  readonly withdrawnBy = new Map<string, number>();
  /** Violations that were found while recording a grant. {@link findViolations} includes them. */
  readonly contradictions: string[] = [];
  lastAt = 0;

  constructor(domain: string) {
    this.domain = domain;
  }

  /** Records that a call of `holder`, sent at `from`, returned `token` at `at`. */
  recordGrant(token: number, holder: string, from: number, at: number): LeaseFacts {
    const known = this.leases.get(token);
    if (known === undefined) {
      const defaults = { heldUntil: 0, coolDownMs: 0, releaseSentAt: Infinity, releaseConfirmedAt: Infinity };
      const lease = { token, holder, requestedAt: from, grantedBy: at, ...defaults };
      this.leases.set(token, lease);
      return lease;
    }
    if (known.holder !== holder)
      this.contradictions.push(`two holders of ${this.domain} have the token ${token}: ${known.holder} and ${holder}`);
    known.grantedBy = Math.min(known.grantedBy, at);
    return known;
  }

  /** Returns a message for each violation. It is cheap, and may be called again when more facts are known. */
  findViolations(): string[] {
    return [
      ...this.contradictions,
      ...this.#checkTokenOrder(),
      ...this.#checkExclusion(),
      ...this.#checkObservations(),
      ...this.#checkExactlyOnce(),
      ...this.#checkWrites(),
    ];
  }

  /** Token order: of two grants, the later has the higher token. */
  *#checkTokenOrder(): Iterable<string> {
    let first: LeaseFacts | undefined;
    for (const lease of this.#newestFirst()) {
      if (first !== undefined && first.grantedBy < lease.requestedAt)
        yield `${this.domain}: ${lease.token} was requested after the higher token ${first.token} had been granted`;
      if (first === undefined || lease.grantedBy < first.grantedBy) first = lease;
    }
  }

  /** Mutual exclusion and no early expiry: the next grant comes after the holder's safe deadline and any cool-down. */
  *#checkExclusion(): Iterable<string> {
    let next: LeaseFacts | undefined;
    for (const lease of this.#newestFirst()) {
      const safe = Math.min(lease.heldUntil, lease.releaseSentAt);
      if (next !== undefined && next.grantedBy < safe)
        yield `${this.domain}: ${next.token} was granted before the safe deadline of ${lease.token} (${lease.holder})`;
      // The leader and the checker share a clock, so there is no drift to allow for.
      const coolDownEnd = Math.min(lease.heldUntil + lease.coolDownMs, lease.releaseSentAt);
      if (next !== undefined && next.grantedBy >= safe && next.grantedBy < coolDownEnd)
        yield `${this.domain}: ${next.token} was granted in the cool-down of ${lease.token} (${lease.holder})`;
      if (next === undefined || lease.grantedBy < next.grantedBy) next = lease;
    }
  }

  /** Durability: every later call sees an acknowledged lease until it ends, and never sees it live again. */
  *#checkObservations(): Iterable<string> {
    for (const { from, to, token, live, source } of this.observations) {
      const lease = this.leases.get(token);
      if (lease === undefined) continue;
      if (!live && lease.grantedBy <= from && to < Math.min(lease.heldUntil, lease.releaseSentAt))
        yield `${this.domain}: ${token} (${lease.holder}) was acknowledged but is gone before its safe deadline: ${source}`;
      if (live && lease.releaseConfirmedAt < from)
        yield `${this.domain}: ${token} was released but is live again: ${source}`;
      if (!live) continue;
      for (const other of this.leases.values())
        if (other.token > token && other.grantedBy < from)
          yield `${this.domain}: ${token} is live after ${other.token} was granted: ${source}`;
    }
  }

  /** Exactly-once requests: a request is granted at most once, and never after its withdrawal. */
  *#checkExactlyOnce(): Iterable<string> {
    for (const [request, tokens] of this.tokensByRequest)
      if (tokens.size > 1) yield `${this.domain}: request ${request} was granted ${[...tokens].join(' and ')}`;
    for (const lease of this.leases.values()) {
      const by = this.withdrawnBy.get(lease.holder);
      if (by !== undefined && lease.requestedAt > by)
        yield `${this.domain}: request ${lease.holder} was granted ${lease.token} after it had been withdrawn`;
    }
  }

  /** Enforcement: the resource never applies a lower token after a higher one. */
  *#checkWrites(): Iterable<string> {
    const byEnd = [...this.writes].sort((a, b) => a.to - b.to);
    const byStart = [...this.writes].sort((a, b) => a.from - b.from);
    let highest = 0;
    let ended = 0;
    for (const write of byStart) {
      for (let done = byEnd[ended]; done !== undefined && done.to < write.from; done = byEnd[++ended])
        highest = Math.max(highest, done.token);
      if (write.token < highest)
        yield `${this.domain}: the resource applied a write with token ${write.token} after one with ${highest}`;
    }
  }

  #newestFirst(): LeaseFacts[] {
    return [...this.leases.values()].sort((a, b) => b.token - a.token);
  }
}
