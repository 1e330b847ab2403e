/** Seeded random streams, and distributions over them. */
import { createRandom, nextInt, nextUint32, type Random } from '../../src/base/random.js';

/** Creates an independent stream for one part of a run. Changing `part` changes the run of every seed. */
export function stream(seed: number, part: string): Random {
  let mixed = seed ^ 0x9e3779b9;
  for (let at = 0; at < part.length; at++) mixed = Math.imul(mixed ^ part.charCodeAt(at), 0x01000193);
  const random = createRandom(mixed);
  // Adjacent seeds must not produce similar streams.
  random.state = nextUint32(random) ^ nextUint32(random);
  return random;
}

/** Returns a uniform number from `low` (inclusive) to `high` (exclusive). */
export function between(random: Random, low: number, high: number): number {
  return low + (nextUint32(random) / 2 ** 32) * (high - low);
}

/** Returns a log-uniform number from `low` to `high`, which favours small values. `low` must be positive. */
export function skewed(random: Random, low: number, high: number): number {
  return low * (high / low) ** (nextUint32(random) / 2 ** 32);
}

/** Like {@link skewed}, but rounded to an integer. */
export function skewedInt(random: Random, low: number, high: number): number {
  return Math.round(skewed(random, low, high));
}

/** Returns true with a probability of `perMille` / 1000. */
export function chance(random: Random, perMille: number): boolean {
  return nextInt(random, 0, 999) < perMille;
}

/** Returns a uniformly chosen item. Throws if `items` is empty. */
export function pick<T>(random: Random, items: readonly T[]): T {
  const item = items[nextInt(random, 0, items.length - 1)];
  if (item === undefined) throw new Error('nothing to choose from');
  return item;
}

/** Returns one of the keys, with a probability proportional to its weight. */
export function weighted<K extends string | number>(random: Random, weights: readonly (readonly [K, number])[]): K {
  let left = between(
    random,
    0,
    weights.reduce((sum, pair) => sum + pair[1], 0),
  );
  for (const pair of weights) {
    if (left < pair[1]) return pair[0];
    left -= pair[1];
  }
  throw new Error('nothing to choose from');
}

/** Returns 32 random hex digits. */
export function hexId(random: Random): string {
  const bytes = Buffer.allocUnsafe(16);
  for (let at = 0; at < bytes.length; at += 4) bytes.writeUInt32BE(nextUint32(random), at);
  return bytes.toString('hex');
}
