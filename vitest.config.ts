import { availableParallelism } from 'node:os';
import { defineConfig, type TestProjectInlineConfiguration } from 'vitest/config';
import { EXTENDED_TAG, FULL_TAG } from './test/support/gate.js';
import { BUILT_FILES, importBuilt } from './test/support/import-built.js';

const IN_GATE = process.env['FENCEPOST_GATE'] === '1';
/** Watch mode imports the sources, because it does not rebuild `dist` after an edit. */
const IMPORTS_BUILT = process.argv.includes('run');

/** One worker runs many files of such a tier, which saves their imports. */
const SHARED_WORKERS = {
  isolate: false,
  setupFiles: ['test/support/restore.setup.ts', 'test/support/properties.setup.ts'],
};
/** Each file of such a tier has the machine to itself. */
const ALONE = { fileParallelism: false, sequence: { groupOrder: 2 } };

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
    globalSetup: [],
    ...options,
    exclude: ['**/node_modules/**', ...(options.exclude ?? []), ...(IN_GATE ? [`**/*.${FULL_TAG}.*.test.ts`] : [])],
  };
  return { extends: true, test };
}

/** `npm test` runs `unit` and `smoke`. docs/testing/README.md describes the tiers. */
export default defineConfig({
  plugins: IMPORTS_BUILT ? [importBuilt()] : [],
  test: {
    pool: 'forks',
    // Many tests wait for a TTL or a timeout, so one more worker than cores keeps the cores busy.
    maxWorkers: Math.min(availableParallelism() + 1, 6),
    // A test that passes at the second try has found a bug, so no test is repeated.
    retry: 0,
    tags: [
      { name: FULL_TAG, description: 'Left out of the gate. Only the full run has it.' },
      { name: EXTENDED_TAG, description: 'The full run repeats it with more cases or with fresh seeds.' },
    ],
    reporters: ['default', './test/support/tally.ts'],
    globalSetup: ['test/support/built.setup.ts'],
    setupFiles: ['test/support/cpu-time.setup.ts'],
    server: { deps: { external: [BUILT_FILES] } },
    projects: [
      tier('unit', 120_000, {
        ...SHARED_WORKERS,
        include: ['test/**/*.test.ts'],
        exclude: ['**/*.*.test.ts'],
        // The tests allocate many short-lived objects, and the other workers leave no core for a parallel collection.
        execArgv: ['--min-semi-space-size=32', '--max-semi-space-size=32', '--single-threaded-gc'],
      }),
      tier('smoke', 180_000),
      tier('io', 240_000, SHARED_WORKERS),
      tier('system', 120_000),
      // These come after the tiers above, whose compilers and simulators would starve real clusters of CPU.
      tier('process', 300_000, { sequence: { groupOrder: 1 } }),
      // These would stall the nodes of a neighbour, or lose their own short leases beside one.
      tier('load', 600_000, ALONE),
      tier('container', 300_000, { ...ALONE, globalSetup: ['test/support/containers.setup.ts'] }),
      // These take an hour, so they exist only for `npm run soak`.
      ...(process.argv.includes('--project=soak') ? [tier('soak', 600_000)] : []),
      // This tier needs a Kubernetes cluster, so it exists only for `npm run test:kubernetes`.
      ...(process.argv.includes('--project=kubernetes') ? [tier('kubernetes', 1_800_000)] : []),
    ],
  },
});
