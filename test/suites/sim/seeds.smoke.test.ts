/** The first seeds of `npm run sim`. The gate continues with the next ones. */
import { afterAll, expect, it } from 'vitest';
import { bundle, removeBundles } from './runner/bundle.js';
import { Worker } from './runner/pool.js';
import { ENTRY } from './runner/sim.js';

const worker = new Worker(await bundle(ENTRY));
afterAll(() => {
  worker.close();
  removeBundles();
});

it.each([1, 2, 3])('seed %i is clean', async (seed) => {
  expect((await worker.run(seed)).failure).toBeUndefined();
});
