import { nextInt, type Random } from '../../../src/base/random.js';
import type { Testbed } from './testbed.js';

/** The longest TTL that clients request, in milliseconds. */
export const LONGEST_TTL_MS = 4_000;

/** The dependencies of a fault. */
export interface FaultPorts {
  readonly testbed: Testbed;
  readonly random: Random;
  /** Waits for a random number of milliseconds in the range. Returns early when fault injection ends. */
  readonly pause: (lowMs: number, highMs: number) => Promise<void>;
}

/** One kind of fault. */
export interface Fault {
  readonly name: string;
  /** Injects the fault and undoes it. Resolves to false if it could not be injected now; it is then retried later. */
  readonly inject: (ports: FaultPorts) => Promise<boolean>;
}

/** Returns a random item. Throws if there is none. */
export function pick<T>(random: Random, items: readonly T[]): T {
  const item = items[nextInt(random, 0, items.length - 1)];
  if (item === undefined) throw new Error('cannot pick from an empty list');
  return item;
}

/** Returns `count` different items in random order. */
export function pickSome<T>(random: Random, items: readonly T[], count: number): T[] {
  const left = [...items];
  return Array.from({ length: count }, () => {
    const item = pick(random, left);
    left.splice(left.indexOf(item), 1);
    return item;
  });
}
