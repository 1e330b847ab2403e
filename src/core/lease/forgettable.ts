/**
 * The index of the semaphores that may be forgotten, which are those with `usedAt`. It is not stored. The idle ones are
 * sorted by `usedAt` and then by name, so a member that loads its records gets the same order as its peers.
 */
import type { Domain } from '../../base/ids.js';
import { addName, type Names, removeName } from './names.js';
import type { Semaphore } from './types.js';

const REVISION_DIGITS = String(Number.MAX_SAFE_INTEGER).length;

/** The forgettable semaphores of one principal, or of the cluster. */
interface Pool {
  /** Their number, including those in use. */
  size: number;
  /** The sort keys of the idle ones. */
  readonly idle: Names<string>;
}

/** The forgettable semaphores. A query without a principal covers the whole cluster. */
export class Forgettable {
  readonly #all: Pool = { size: 0, idle: [] };
  readonly #byPrincipal = new Map<string, Pool>();
  readonly #idleKeys = new Map<Domain, string>();

  /** The number of idle ones. */
  get idleCount(): number {
    return this.#idleKeys.size;
  }

  /** Returns their number, including those in use. */
  count(principal?: string): number {
    return this.#poolOf(principal)?.size ?? 0;
  }

  /** Returns the name of the one that has been idle longest. */
  longestIdle(principal?: string): Domain | undefined {
    const firstKey = this.#poolOf(principal)?.idle[0]?.[0];
    return firstKey?.slice(REVISION_DIGITS) as Domain | undefined;
  }

  /** Adds a semaphore as in use, unless it is permanent. */
  add({ principal, usedAt }: Semaphore): void {
    if (usedAt === undefined) return;
    const own = this.#byPrincipal.get(principal) ?? { size: 0, idle: [] };
    this.#byPrincipal.set(principal, own);
    own.size++;
    this.#all.size++;
  }

  /** Removes a semaphore that is deleted or becomes permanent. */
  remove(semaphore: Semaphore): void {
    const own = this.#byPrincipal.get(semaphore.principal);
    if (own === undefined || semaphore.usedAt === undefined) return;
    this.markInUse(semaphore);
    own.size--;
    this.#all.size--;
    if (own.size === 0) this.#byPrincipal.delete(semaphore.principal);
  }

  /** Sorts a semaphore in among the idle ones, unless it is there already or is permanent. */
  markIdle({ name, principal, usedAt }: Semaphore): void {
    const own = this.#byPrincipal.get(principal);
    if (own === undefined || usedAt === undefined || this.#idleKeys.has(name)) return;
    const key = String(usedAt).padStart(REVISION_DIGITS, '0') + name;
    this.#idleKeys.set(name, key);
    addName(own.idle, key);
    addName(this.#all.idle, key);
  }

  /** Takes a semaphore out of the idle ones, if it is among them. */
  markInUse({ name, principal }: Semaphore): void {
    const own = this.#byPrincipal.get(principal);
    const key = this.#idleKeys.get(name);
    if (own === undefined || key === undefined) return;
    this.#idleKeys.delete(name);
    removeName(own.idle, key);
    removeName(this.#all.idle, key);
  }

  #poolOf(principal: string | undefined): Pool | undefined {
    return principal === undefined ? this.#all : this.#byPrincipal.get(principal);
  }
}
