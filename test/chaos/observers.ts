/** The consistency check for watch streams. */
import type { Observed, Observing } from './events.js';

interface Grant {
  readonly token: number;
  readonly domain: string;
}

/** The changes that one observer has received. */
interface Known {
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
export class Observers {
  readonly #wrong: (sentence: string) => void;
  readonly #known = new Map<string, Known>();

  constructor(wrong: (sentence: string) => void) {
    this.#wrong = wrong;
  }

  /** Records that an observer starts or resumes. */
  observing({ observer, from }: Pick<Observing, 'observer' | 'from'>): void {
    const known = this.#known.get(observer);
    if (known === undefined || from === 0)
      this.#known.set(observer, { from: undefined, to: 0, seen: new Set(), awaited: [], live: new Map() });
    else if (from !== known.to + 1) throw new Error(`${observer} resumes from ${from} but had reached ${known.to}`);
  }

  /** Checks one message that an observer received. */
  observed({ observer, to, leases }: Pick<Observed, 'observer' | 'to' | 'leases'>): void {
    const known = this.#known.get(observer);
    if (known === undefined) throw new Error(`${observer} received changes but has no start event`);
    if (known.from === undefined) {
      // The first message only sets the starting revision. The observer need not see any change up to it.
      known.from = to + 1;
      known.to = to;
      return;
    }
    let before = known.to + 1;
    for (const { revision, domain, token, live } of leases) {
      if (revision < before || revision > to)
        this.#wrong(`${observer} received revision ${revision}, outside the range ${before} to ${to}`);
      before = revision;
      const { from } = known;
      const current = known.live.get(domain);
      if (live) {
        if (token !== revision) this.#wrong(`${observer} saw token ${token} granted at another revision, ${revision}`);
        if (current !== undefined)
          this.#wrong(`${observer} saw ${domain} granted as ${token} while ${current} was live`);
        known.seen.add(grantOf({ token, domain }));
        known.live.set(domain, token);
      } else {
        if (current !== token && token >= from)
          this.#wrong(`${observer} saw the end of ${token} of ${domain}, which was not live`);
        known.live.delete(domain);
      }
    }
    known.to = Math.max(known.to, to);
    const due = known.awaited.filter(({ token }) => token <= to);
    known.awaited = known.awaited.filter(({ token }) => token > to);
    for (const grant of due) this.#demand(observer, known, grant);
  }

  /** Records that a client was granted `token`. An observer that reaches that revision must have seen it. */
  acknowledged(domain: string, token: number): void {
    for (const [observer, known] of this.#known) {
      if (token > known.to) known.awaited.push({ token, domain });
      else this.#demand(observer, known, { token, domain });
    }
  }

  #demand(observer: string, known: Known, grant: Grant): void {
    if (known.from === undefined || grant.token < known.from || known.seen.has(grantOf(grant))) return;
    this.#wrong(`${observer} reached revision ${known.to} but saw no grant of ${grant.token} of ${grant.domain}`);
  }
}

function grantOf({ token, domain }: Grant): string {
  return `${token} ${domain}`;
}
