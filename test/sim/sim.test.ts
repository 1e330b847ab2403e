/** A short version of `npm run sim`. It checks that a few seeds are clean and deterministic. */
import { afterAll, expect, it } from 'vitest';
import { bundle, removeBundles } from './runner/bundle.js';
import { numbers, Worker } from './runner/pool.js';
import { ENTRY } from './runner/sim.js';

const module = await bundle(ENTRY);
const workers = [new Worker(module), new Worker(module)] as const;
afterAll(() => {
  for (const worker of workers) worker.close();
  removeBundles();
});

// Only one worker runs these seeds. State that leaks from one run into the next then makes the two workers differ.
// The last two fail if the network replays a message from before a rollback of all directories.
it.each([...numbers(4, 7), 21804207, 21804590])('seed %i is clean', async (seed) => {
  expect((await workers[0].run(seed)).failure).toBeUndefined();
});

// Seed 11 runs a scripted scenario, and in seed 807967 a node ticks while its monotonic clock is stopped.
// The last eight fail if a checker demands more than the product guarantees.
it.each([1, 2, 3, 11, 807967, 6460, 8746, 23179, 700081, 701839, 804659, 806556, 809217])(
  'seed %i is clean and deterministic',
  async (seed) => {
    // Several of these cases arise after healing, which a stretched run would reach in another state.
    const options = { trace: true, stretch: 1 };
    const [first, second] = await Promise.all([workers[0].run(seed, options), workers[1].run(seed, options)]);
    expect(first.failure).toBeUndefined();
    expect(second).toEqual(first);
  },
);
