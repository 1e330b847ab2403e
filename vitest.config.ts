import { availableParallelism } from 'node:os';
import { defineConfig, type TestProjectInlineConfiguration } from 'vitest/config';
import { FULL_TAG, IN_GATE } from './test/support/gate.js';

/** No sockets, no disk and no module state. */
const pure = ['test/{base,raft,lease,bootstrap,replica,wire,scenario,sim}/**/*.test.ts'];
/** Tests that need only Node, but too much CPU time for the quick tier. */
const long = [
  'test/sim/mutants/*.test.ts',
  'test/guard/service-races.test.ts',
  'test/node/access/{changes,matrix}.test.ts',
  'test/storage/damage.test.ts',
  'test/support/tally.test.ts',
  'test/compat/api/slow.test.ts',
];
/** Tests that need more than Node and the root's packages: a server, a system program, root or the npm registry. */
const servers = [
  'test/{servers,model}/**/*.test.ts',
  'test/guard/{dynamodb,mysql,postgres,redis,s3,sqlite}/*.test.ts',
  'test/cli/fence/*.test.ts',
  'test/cli/supervise/supervise.test.ts',
  'test/deploy/{chart,kubernetes,prometheus,rolling-update,systemd}.test.ts',
  'test/compat/fences.test.ts',
  'test/compat/api/{clients,sql}.test.ts',
  'test/package/{consumers,guard-docs,install,tarball}.test.ts',
  'test/server/{access/identity,tls}.test.ts',
  'test/storage/process.test.ts',
];
const processes = ['test/{process,chaos}/**/*.test.ts'];
/** The one test of real processes in the quick tier. */
const failover = ['test/process/failover/failover.test.ts'];
/** Tests that keep the machine under full load. They would gain nothing from a neighbour, and would stall its nodes. */
const loaded = [
  'test/process/failover/{leader-kill,leases-through-failures}.test.ts',
  'test/process/limits/{all-limits,memory,storm}.test.ts',
  'test/process/members/{members,members-kill}.test.ts',
  'test/process/{guards/lock-set,node/bad-conditions}.test.ts',
  'test/chaos/chaos.test.ts',
  // The shell workers start buf for every call, which misses their timeouts when another test takes the CPU.
  'test/process/languages/languages.test.ts',
  'test/compat/{runbook,upgrade}.test.ts',
];
const containers = ['test/container/**/*.test.ts'];

/** The slow files that the gate leaves out. A new file is in the gate until it is listed here. */
const fullOnly = [
  // Every ORM, bundler, version of Node, way to install, and kind of deployment.
  'test/guard/*/{galera,orms}.test.ts',
  'test/package/{consumers,install}.test.ts',
  'test/container/compose.test.ts',
  'test/deploy/rolling-update.test.ts',
  // Longer forms of what the simulator, the chaos run and the conformance suites check in the gate.
  'test/{compat/runbook,guard/service-races,storage/damage}.test.ts',
  'test/process/failover/{leader-kill,leader-stall,leases-through-failures,pipeline}.test.ts',
  'test/process/members/{members,members-kill}.test.ts',
  'test/process/{guards,leases}/**/*.test.ts',
  // Commands and operating procedures that start many processes.
  'test/process/commands/{elect,run-job,start}.test.ts',
  'test/process/node/{bad-conditions,monitoring,operator-signals,stopping,tls}.test.ts',
  'test/process/dashboard/dashboard.test.ts',
  // Nodes at their limits.
  'test/process/{limits/*,dashboard/scale}.test.ts',
  // The model, the test tools, the benchmark and the example workers.
  'test/{model/model,sim/mutants/quick,support/tally}.test.ts',
  'test/process/{commands/bench,languages/languages,docs/three-languages}.test.ts',
];

const BUILD = 'test/support/built.setup.ts';

function project(
  name: string,
  timeoutMs: number,
  options: NonNullable<TestProjectInlineConfiguration['test']>,
): TestProjectInlineConfiguration {
  const exclude = ['**/node_modules/**', ...(options.exclude ?? []), ...(IN_GATE ? fullOnly : [])];
  return { extends: true, test: { name, testTimeout: timeoutMs, hookTimeout: timeoutMs, ...options, exclude } };
}

/** `npm test` runs the projects `quick-*`; `npm run test:all` also runs `slow-*`. See docs/testing/README.md. */
export default defineConfig({
  test: {
    pool: 'forks',
    // Many tests wait for a TTL or a timeout, so one more worker than cores keeps the cores busy.
    maxWorkers: Math.min(availableParallelism() + 1, 6),
    // A test that passes at the second try has found a bug, so no test is repeated.
    retry: 0,
    tags: [{ name: FULL_TAG, description: 'Left out of the gate. Only the full run has it.' }],
    reporters: ['default', './test/support/tally.ts'],
    projects: [
      // One worker may run many of these files, which saves their imports.
      project('quick-core', 120_000, { include: pure, exclude: long, isolate: false }),
      // Takes every file that no other project has, so that none is left out.
      project('quick-io', 120_000, {
        include: ['test/**/*.test.ts'],
        exclude: [...pure, ...long, ...servers, ...processes, ...loaded, ...containers],
        globalSetup: [BUILD],
      }),
      project('quick-cluster', 180_000, { include: failover, globalSetup: [BUILD] }),
      project('slow-long', 240_000, { include: long, globalSetup: [BUILD] }),
      project('slow-servers', 120_000, { include: servers, globalSetup: [BUILD] }),
      // After the projects above, whose compilers and simulators would starve real clusters of CPU.
      project('slow-process', 300_000, {
        include: processes,
        exclude: [...failover, ...loaded],
        maxWorkers: 2,
        sequence: { groupOrder: 1 },
        globalSetup: [BUILD],
      }),
      project('slow-load', 600_000, {
        include: loaded,
        fileParallelism: false,
        sequence: { groupOrder: 2 },
        globalSetup: [BUILD],
      }),
      project('slow-container', 300_000, {
        include: containers,
        fileParallelism: false,
        sequence: { groupOrder: 2 },
        globalSetup: [BUILD, 'test/support/containers.setup.ts'],
      }),
    ],
  },
});
