import { availableParallelism } from 'node:os';
import { defineConfig, type TestProjectInlineConfiguration } from 'vitest/config';
import { FULL_TAG, IN_GATE } from './test/support/gate.js';

const BUILD = 'test/support/built.setup.ts';

/** A tier has the files `NAME.TIER.test.ts`. The gate leaves out `NAME.full.TIER.test.ts`. */
function tier(
  name: string,
  timeoutMs: number,
  options: TestProjectInlineConfiguration['test'] = {},
): TestProjectInlineConfiguration {
  const test = {
    name,
    include: [`test/**/*.${name}.test.ts`],
    testTimeout: timeoutMs,
    hookTimeout: timeoutMs,
    globalSetup: [BUILD],
    ...options,
    exclude: ['**/node_modules/**', ...(options.exclude ?? []), ...(IN_GATE ? [`**/*.${FULL_TAG}.*.test.ts`] : [])],
  };
  return { extends: true, test };
}

/** `npm test` runs `unit` and `smoke`. docs/testing/README.md describes the tiers. */
export default defineConfig({
  test: {
    pool: 'forks',
    // Many tests wait for a TTL or a timeout, so one more worker than cores keeps the cores busy.
    maxWorkers: Math.min(availableParallelism() + 1, 6),
    // A test that passes at the second try has found a bug, so no test is repeated.
    retry: 0,
    tags: [{ name: FULL_TAG, description: 'Left out of the gate. Only the full run has it.' }],
    reporters: ['default', './test/support/tally.ts'],
    setupFiles: ['test/support/cpu-time.setup.ts'],
    projects: [
      // One worker runs many of these files, which saves their imports.
      tier('unit', 120_000, {
        include: ['test/**/*.test.ts'],
        exclude: ['**/*.*.test.ts'],
        isolate: false,
        globalSetup: [],
        setupFiles: ['test/support/restore.setup.ts'],
      }),
      tier('smoke', 180_000),
      tier('io', 240_000),
      tier('system', 120_000),
      // These come after the tiers above, whose compilers and simulators would starve real clusters of CPU.
      tier('process', 300_000, { sequence: { groupOrder: 1 } }),
      // These keep the machine under full load. They would gain nothing from a neighbour, and would stall its nodes.
      tier('load', 600_000, { fileParallelism: false, sequence: { groupOrder: 2 } }),
      tier('container', 300_000, {
        fileParallelism: false,
        sequence: { groupOrder: 2 },
        globalSetup: [BUILD, 'test/support/containers.setup.ts'],
      }),
      // These take an hour, so they exist only for `npm run soak`.
      ...(process.argv.includes('--project=soak') ? [tier('soak', 600_000)] : []),
      // This tier needs a Kubernetes cluster, so it exists only for `npm run test:kubernetes`.
      ...(process.argv.includes('--project=kubernetes') ? [tier('kubernetes', 1_800_000, { globalSetup: [] })] : []),
    ],
  },
});
