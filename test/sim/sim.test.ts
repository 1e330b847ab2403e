/** A short version of `npm run sim`. It runs a few seeds and checks that a seed is deterministic. */
import { describe, expect, it } from 'vitest';
import { main } from './runner/sim.js';

/** `npm run sim` runs more seeds than this test. */
const SEEDS = 40;
const TIMEOUT_MS = 240_000;

async function simulate(...args: string[]): Promise<string> {
  const lines: string[] = [];
  const code = await main(args, (line) => {
    lines.push(line);
  });
  const text = lines.join('\n');
  expect(code, text).toBe(0);
  return text;
}

describe('the simulated cluster', () => {
  it(
    `holds in ${SEEDS} seeds`,
    async () => {
      const text = await simulate('--seeds', String(SEEDS), '--jobs', '2');
      expect(text).toContain(`${SEEDS} seeds from 1 in`);
    },
    TIMEOUT_MS,
  );

  // Seed 11 runs a scripted scenario, and in seed 807967 a node ticks while its monotonic clock is stopped.
  // The last eight fail if a checker demands more than the product guarantees.
  it.each([1, 2, 3, 11, 807967, 6460, 8746, 23179, 700081, 701839, 804659, 806556, 809217])(
    'is deterministic for seed %i',
    async (seed) => {
      const text = await simulate('--seed', String(seed));
      expect(text).toMatch(/digest [0-9a-f]{16}, twice/);
    },
    TIMEOUT_MS,
  );
});
