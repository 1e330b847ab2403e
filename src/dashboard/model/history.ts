/** The recent tenures of one domain, or of all slots of one semaphore. */
import type { Lease, WatchEvent } from '../api/types.js';
import { noteOf } from './feed.js';
import { endLabel, type Label, timeOf } from './format.js';

export const MAX_TENURES = 30;

const HELD: Label = { text: 'held', tone: 'good' };
/** The page missed the end, or cannot tell whether there was one. */
const UNKNOWN: Label = { text: 'unknown', tone: 'plain' };

/** The time under one token. Its times are the leader's wall clock in Unix milliseconds, or undefined if unknown. */
export interface Tenure {
  readonly domain: string;
  readonly token: string;
  /** Undefined if the grant is older than the retained events. */
  holder: string | undefined;
  from: number | undefined;
  to: number | undefined;
  outcome: Label;
  note: string;
}

/** Whether the lease has not ended. */
export function isHeld({ outcome }: Tenure): boolean {
  return outcome === HELD;
}

/** Merges watch events and the results of Get, which arrive in no common order. */
export class History {
  /** In the order of their tokens, oldest first. */
  readonly tenures: Tenure[] = [];
  /** Whether events may be missing. */
  incomplete = false;
  readonly #name: string;

  constructor(name: string) {
    this.#name = name;
  }

  /** Whether an event concerns this domain. A watch by prefix also reports longer names. */
  covers({ granted, ended }: WatchEvent): boolean {
    const domain = (granted ?? ended?.lease)?.domain ?? '';
    return domain === this.#name || domain.startsWith(`${this.#name}#`);
  }

  add({ granted, ended, endedAtUnixMs }: WatchEvent): void {
    if (granted !== undefined) this.held(granted);
    else if (ended !== undefined) {
      const tenure = this.#tenureOf(ended.lease);
      tenure.outcome = endLabel(ended.reason);
      tenure.to = timeOf(endedAtUnixMs);
      tenure.note = noteOf(ended);
    }
  }

  /** Records a lease that was live at some recent time. A known end takes precedence. */
  held(lease: Lease): void {
    const tenure = this.#tenureOf(lease);
    tenure.holder = lease.holder;
    tenure.from = timeOf(lease.grantedAtUnixMs);
    if (tenure.outcome === UNKNOWN) tenure.outcome = HELD;
    // A higher token on the same domain proves that a lease has ended.
    const same = this.tenures.filter(({ domain }) => domain === lease.domain);
    for (const earlier of same.slice(0, -1)) if (isHeld(earlier)) earlier.outcome = UNKNOWN;
  }

  /** Marks that events may be missing, among them the ends of the open tenures. */
  gap(): void {
    this.incomplete = true;
    for (const tenure of this.tenures) if (isHeld(tenure)) tenure.outcome = UNKNOWN;
  }

  #tenureOf({ domain, token }: Pick<Lease, 'domain' | 'token'>): Tenure {
    const known = this.tenures.find((each) => each.token === token && each.domain === domain);
    if (known !== undefined) return known;
    const tenure = { domain, token, holder: undefined, from: undefined, to: undefined, outcome: UNKNOWN, note: '' };
    this.tenures.splice(this.tenures.findLastIndex((each) => Number(each.token) <= Number(token)) + 1, 0, tenure);
    if (this.tenures.length > MAX_TENURES) this.tenures.shift();
    return tenure;
  }
}
