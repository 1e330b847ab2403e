/** `npm run bench [-- NAME …]`: installs, builds, and runs the named benchmarks, or all of them. */
import { build, checkNode, install } from './prepare.js';

checkNode();
install();
build();
const { benchCatchUp } = await import('./bench/catch-up.js');
const { benchClient } = await import('./bench/client.js');
const { benchCycles } = await import('./bench/cycles.js');
const { benchExpiry } = await import('./bench/expiry.js');
const { benchFailover } = await import('./bench/failover.js');
const { benchGuards } = await import('./bench/guards.js');
const { benchHandoff: benchHandOver } = await import('./bench/handoff.js');
const { benchHeap } = await import('./bench/heap.js');
const { benchMachine } = await import('./bench/machine.js');
const { benchManyLeases } = await import('./bench/many-leases.js');
const { benchMemory } = await import('./bench/memory.js');
const { benchPipeline } = await import('./bench/pipeline.js');
const { benchTakeover } = await import('./bench/takeover.js');

/** @type {Readonly<Record<string, () => Promise<object[]>>>} */
const BENCHES = {
  machine: benchMachine,
  client: benchClient,
  cycles: benchCycles,
  pipeline: benchPipeline,
  failover: benchFailover,
  leases: benchManyLeases,
  heap: benchHeap,
  handover: benchHandOver,
  memory: benchMemory,
  takeover: benchTakeover,
  catchup: benchCatchUp,
  expiry: benchExpiry,
  guards: benchGuards,
};

const asked = process.argv.slice(2);
const unknown = asked.filter((name) => !(name in BENCHES));
if (unknown.length > 0) {
  console.error(`unknown benchmark ${unknown.join(', ')}; choose from ${Object.keys(BENCHES).join(', ')}`);
  process.exit(2);
}
for (const [name, bench] of Object.entries(BENCHES)) {
  if (asked.length > 0 && !asked.includes(name)) continue;
  console.log(`\n${name}`);
  console.table(await bench());
}
