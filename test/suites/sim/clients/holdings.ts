import type { LeaseRef } from '../../../../src/base/api.js';
import type { Random } from '../../../../src/base/random.js';
import { chance, pick } from '../random.js';

/** A lease that the client may act on until `untilMs`, its safe deadline on the machine's uptime clock. */
export interface Held extends LeaseRef {
  /** For a share, the domain and the token that its reader presents. */
  readonly sharedAs: LeaseRef | undefined;
  readonly incarnation: string;
  readonly ttlMs: number;
  untilMs: number;
}

/**
 * The leases that a raw client holds, has seen and has released. A lease is identified by domain and token together,
 * because one log entry may grant several domains.
 */
export class Holdings {
  readonly #random: Random;
  #held: Held[] = [];
  #known: LeaseRef[] = [];
  /** The request ids that were withdrawn. */
  readonly #withdrawn = new Set<string>();
  /** The lease that each request id was granted. */
  readonly #granted = new Map<string, string>();
  readonly #released = new Set<string>();

  constructor(random: Random) {
    this.#random = random;
  }

  /** Returns the leases that the client may act on at `nowMs`. */
  heldAt(nowMs: number): readonly Held[] {
    return this.#held.filter(({ untilMs }) => nowMs < untilMs);
  }

  /** Returns the held leases, if any, with a probability of `perMille` / 1000. Otherwise returns the known leases. */
  sample(perMille: number): readonly LeaseRef[] {
    const from: readonly LeaseRef[] =
      this.#held.length > 0 && chance(this.#random, perMille) ? this.#held : this.#known;
    return from.map(({ domain, token }) => ({ domain, token }));
  }

  /** Returns a random one of the recently granted leases. It may have ended. */
  known(): LeaseRef | undefined {
    return this.#known.length === 0 ? undefined : pick(this.#random, this.#known);
  }

  /** Gives up a lease. Call it before sending the Release. */
  release(lease: LeaseRef): void {
    this.#released.add(keyOf(lease));
    this.#giveUp(keyOf(lease));
  }

  /** Gives up any past or future grant to a request id. Call it before sending the Withdraw. */
  withdraw(requestId: string): void {
    this.#withdrawn.add(requestId);
    const key = this.#granted.get(requestId);
    if (key !== undefined) this.#giveUp(key);
  }

  #giveUp(key: string): void {
    for (const held of this.#held) if (keyOf(held) === key) this.#released.add(key);
    this.#held = this.#held.filter((held) => keyOf(held) !== key);
  }

  /** Records the grant to a request id. Returns true if it is the first one that the client has seen for that id. */
  recordGrant(requestId: string, lease: LeaseRef): boolean {
    const fresh = !this.#granted.has(requestId);
    this.#granted.set(requestId, keyOf(lease));
    return fresh;
  }

  /** Starts to hold a granted lease, unless its deadline has passed or the client has released or withdrawn it. */
  hold(requestId: string, lease: Held, nowMs: number): void {
    const { domain, token, untilMs, sharedAs } = lease;
    this.#remember({ domain, token });
    // The client then verifies the readers' token, and also tries to renew and release it.
    if (sharedAs !== undefined) this.#remember(sharedAs);
    if (nowMs >= untilMs || this.#withdrawn.has(requestId) || this.#released.has(keyOf(lease))) return;
    const held = this.#held.find((each) => keyOf(each) === keyOf(lease));
    if (held === undefined) this.#held.push(lease);
    else held.untilMs = Math.max(held.untilMs, untilMs);
  }

  #remember(lease: LeaseRef): void {
    if (!this.#known.some((ref) => keyOf(ref) === keyOf(lease))) this.#known.push(lease);
    if (this.#known.length > 12) this.#known.shift();
  }

  /** Applies the result of a renewal. `untilMs` is undefined if the lease has ended. */
  renewed(lease: LeaseRef, untilMs: number | undefined, nowMs: number): void {
    const held = this.#held.find((each) => keyOf(each) === keyOf(lease));
    if (held === undefined) return;
    if (untilMs === undefined || nowMs >= held.untilMs) this.#held = this.#held.filter((each) => each !== held);
    else held.untilMs = Math.max(held.untilMs, untilMs);
  }

  /** Drops all held leases when the process is replaced. */
  forget(): void {
    this.#held = [];
  }
}

function keyOf({ domain, token }: LeaseRef): string {
  return `${domain} ${token}`;
}
