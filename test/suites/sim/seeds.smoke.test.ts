/** The first seed of `npm run sim`. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { bundle, removeBundles } from './runner/bundle.js';
import { Worker } from './runner/pool.js';
import { ENTRY } from './runner/sim.js';

let worker: Worker;

beforeAll(async () => {
  worker = new Worker(await bundle(ENTRY));
});

afterAll(() => {
  worker.close();
  removeBundles();
});

it('seed 1 is clean', async () => {
  expect((await worker.run(1)).failure).toBeUndefined();
});
