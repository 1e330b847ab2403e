/**
 * Seeded random streams, and distributions over them. Each source of randomness has its own stream, which depends only
 * on the seed and on a name. A new source therefore changes no other, and a recorded seed keeps its meaning.
 */
import { createRandom, nextInt, nextUint32, type Random } from '../../../src/base/random.js';

/** Creates an independent stream for one part of a run. Changing `part` changes the run of every seed. */
export function stream(seed: number, part: string): Random {
  let mixed = seed ^ 0x9e3779b9;
  for (let at = 0; at < part.length; at++) mixed = Math.imul(mixed ^ part.charCodeAt(at), 0x01000193);
  const random = createRandom(mixed);
  // Adjacent seeds must not produce similar streams.
  random.state = nextUint32(random) ^ nextUint32(random);
  return random;
}

/** Returns the stream with this name. A second call with the same name continues that stream. */
export type Streams = (name: string) => Random;

/** Splits the unused stream `parent` into named ones. */
export function split({ state }: Random): Streams {
  const streams = new Map<string, Random>();
  return (name) => {
    let random = streams.get(name);
    if (random === undefined) streams.set(name, (random = stream(state, name)));
    return random;
  };
}

/** Returns a uniform number from `low` (inclusive) to `high` (exclusive). */
export function between(random: Random, low: number, high: number): number {
  return low + (nextUint32(random) / 2 ** 32) * (high - low);
}

/** Returns a log-uniform number from `low` to `high`, which favours small values. `low` must be positive. */
export function skewed(random: Random, low: number, high: number): number {
  // The last bit of `**` differs between versions of Node.js, so a seed would not replay on another.
  return low * Math.exp(Math.log(high / low) * (nextUint32(random) / 2 ** 32));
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

/**
 * Returns one of the distinct keys, with a probability proportional to its weight. Each key draws an exponential time
 * from its own stream, and the earliest wins. A new key thus changes only the choices that it wins.
 */
export function weighted<K extends string | number>(random: Random, weights: readonly (readonly [K, number])[]): K {
  const seed = nextUint32(random);
  let winner: K | undefined;
  let earliest = Infinity;
  for (const [key, weight] of weights) {
    const time = -Math.log(1 - between(stream(seed, String(key)), 0, 1)) / weight;
    if (time < earliest) [winner, earliest] = [key, time];
  }
  if (winner === undefined) throw new Error('nothing to choose from');
  return winner;
}

/** Returns 32 random hex digits. */
export function hexId(random: Random): string {
  const bytes = Buffer.allocUnsafe(16);
  for (let at = 0; at < bytes.length; at += 4) bytes.writeUInt32BE(nextUint32(random), at);
  return bytes.toString('hex');
}
