/**
 * A small seeded random number generator (splitmix32). Its state is one number, so it can be part of a deterministic
 * state machine. Equal seeds give equal sequences. Not cryptographic.
 */
export interface Random {
  state: number;
}

/** Creates a generator from the low 32 bits of `seed`. */
export function createRandom(seed: number): Random {
  return { state: seed >>> 0 };
}

/** Returns the next 32 bits as an unsigned integer. */
export function nextUint32(random: Random): number {
  random.state = (random.state + 0x9e3779b9) >>> 0;
  let z = random.state;
  z = Math.imul(z ^ (z >>> 16), 0x21f0aaad);
  z = Math.imul(z ^ (z >>> 15), 0x735a2d97);
  return (z ^ (z >>> 15)) >>> 0;
}

/** Returns a uniformly distributed integer from `low` to `high`, inclusive. */
export function nextInt(random: Random, low: number, high: number): number {
  return low + Math.floor((nextUint32(random) / 2 ** 32) * (high - low + 1));
}
