import { setImmediate as iteration } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { yieldingToAccepts } from '../../../src/server/node/schedule-turn.js';

it.for([
  { connections: 0, iterations: 1 },
  { connections: 2, iterations: 3 },
  { connections: Infinity, iterations: 5 },
])('a turn behind $connections connections runs in iteration $iterations', async ({ connections, iterations }) => {
  const loop = { iterations: 0, hasRun: false };
  const schedule = yieldingToAccepts(
    () => Math.min(loop.iterations, connections),
    () => 10 * loop.iterations,
  );
  schedule(() => (loop.hasRun = true));
  while (!loop.hasRun) {
    loop.iterations++;
    await iteration();
  }
  expect(loop.iterations).toBe(iterations);
});
