/** The consistency check for watch streams. */
import type { Observed, Observing } from './events.js';

interface Grant {
  readonly token: number;
  readonly domain: string;
}

/** The changes that one observer has received. */
interface ObserverState {
  /** The first revision that the observer must know. Undefined until its first message. */
  from: number | undefined;
  to: number;
  /** The grants seen, by {@link grantKey}. A token is not unique: one entry may end and grant several domains. */
  readonly seen: Set<string>;
  /** Acknowledged grants at revisions that the observer has not reached yet. */
  awaited: Grant[];
  /** The token of each domain's live lease, if the observer saw its grant. */
  readonly live: Map<string, number>;
}

/**
 * Compares the changes that observers received with the grants that clients received. An observer must see every
 * acknowledged grant in its range of revisions exactly once, and at most one live lease in each domain.
 */
export class ObserverChecker {
  readonly #report: (message: string) => void;
  readonly #states = new Map<string, ObserverState>();

  constructor(report: (message: string) => void) {
    this.#report = report;
  }

  /** Records that an observer starts or resumes. */
  observing({ observer, from }: Pick<Observing, 'observer' | 'from'>): void {
    const state = this.#states.get(observer);
    if (state === undefined || from === 0)
      this.#states.set(observer, { from: undefined, to: 0, seen: new Set(), awaited: [], live: new Map() });
    else if (from !== state.to + 1) throw new Error(`${observer} resumes from ${from} but had reached ${state.to}`);
  }

  /** Checks one message that an observer received. */
  observed({ observer, to, leases }: Pick<Observed, 'observer' | 'to' | 'leases'>): void {
    const state = this.#states.get(observer);
    if (state === undefined) throw new Error(`${observer} received changes but has no start event`);
    if (state.from === undefined) {
      // The first message only sets the starting revision. The observer need not see any change up to it.
      state.from = to + 1;
      state.to = to;
      return;
    }
    let before = state.to + 1;
    for (const { revision, domain, token, live } of leases) {
      if (revision < before || revision > to)
        this.#report(`${observer} received revision ${revision}, outside the range ${before} to ${to}`);
      before = revision;
      const { from } = state;
      const current = state.live.get(domain);
      if (live) {
        if (token !== revision) this.#report(`${observer} saw token ${token} granted at another revision, ${revision}`);
        if (current !== undefined)
          this.#report(`${observer} saw ${domain} granted as ${token} while ${current} was live`);
        state.seen.add(grantKey({ token, domain }));
        state.live.set(domain, token);
      } else {
        if (current !== token && token >= from)
          this.#report(`${observer} saw the end of ${token} of ${domain}, which was not live`);
        state.live.delete(domain);
      }
    }
    state.to = Math.max(state.to, to);
    const due = state.awaited.filter(({ token }) => token <= to);
    state.awaited = state.awaited.filter(({ token }) => token > to);
    for (const grant of due) this.#requireSeen(observer, state, grant);
  }

  /** Records that a client was granted `token`. An observer that reaches that revision must have seen it. */
  acknowledged(domain: string, token: number): void {
    for (const [observer, state] of this.#states) {
      if (token > state.to) state.awaited.push({ token, domain });
      else this.#requireSeen(observer, state, { token, domain });
    }
  }

  #requireSeen(observer: string, state: ObserverState, grant: Grant): void {
    if (state.from === undefined || grant.token < state.from || state.seen.has(grantKey(grant))) return;
    this.#report(`${observer} reached revision ${state.to} but saw no grant of ${grant.token} of ${grant.domain}`);
  }
}

function grantKey({ token, domain }: Grant): string {
  return `${token} ${domain}`;
}
