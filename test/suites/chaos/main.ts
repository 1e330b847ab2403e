/** The entry point of `npm run chaos -- --minutes N [--seed S] [--nodes 3|5]`. Exits with 1 on any violation. */
import { randomInt } from 'node:crypto';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { now } from './clock.js';
import { type ChaosResult, runChaos } from './run.js';

const { values } = parseArgs({
  options: {
    minutes: { type: 'string', default: '5' },
    seed: { type: 'string' },
    nodes: { type: 'string', default: '3' },
  },
});
const minutes = Number(values.minutes);
const nodes = Number(values.nodes);
const seed = values.seed === undefined ? randomInt(2 ** 32) : Number(values.seed);
if (!(minutes > 0) || ![3, 5].includes(nodes) || !Number.isSafeInteger(seed)) {
  console.error('npm run chaos -- [--minutes N] [--seed S] [--nodes 3|5]');
  process.exit(2);
}

const end = new AbortController();
let interruptedAt: number | undefined;
for (const signal of ['SIGINT', 'SIGTERM'] as const) {
  process.on(signal, () => {
    // npm may forward a signal that the terminal has also sent. Only a later one counts as a second Ctrl-C.
    if (interruptedAt !== undefined && now() > interruptedAt + 1_000) process.exit(130);
    interruptedAt ??= now();
    console.log(`${signal}: stopping`);
    end.abort();
  });
}

console.log(`chaos: at least ${minutes} minutes, ${nodes} nodes, seed ${seed}`);
const here = import.meta.dirname;
const result = await runChaos({
  seed,
  nodes,
  ms: minutes * 60_000,
  package: resolve(here, '../../..'),
  programs: { worker: join(here, 'worker.mjs'), resource: join(here, 'resource.mjs') },
  print: console.log,
  end,
});
// Exit explicitly, because connections to killed nodes could keep the process alive.
process.exit(report(result) ? 0 : 1);

/** Prints the result, and returns true if the run passed. */
function report({ violations, counts, faults, skipped, traceDir, tookMs }: ChaosResult): boolean {
  const { losses, ...numbers } = counts;
  console.log('\nfaults');
  for (const [name, count] of faults) console.log(`  ${String(count).padStart(5)}  ${name}`);
  for (const text of skipped) console.log(`skipped  ${text}`);
  console.log(
    `clients\n  ${Object.entries(numbers)
      .map(([name, count]) => `${name} ${count}`)
      .join(', ')}`,
  );
  console.log(`leases lost\n  ${[...losses].map(([why, count]) => `${why} ${count}`).join(', ') || 'none'}`);
  const problems = [...violations];
  if (counts.grants === 0 || counts.writes === 0 || counts.observed === 0)
    problems.push('the run proves nothing: it had no grants, no writes or no observed changes');
  if (violations.length === 0 && counts.searched <= counts.undecided)
    problems.push(
      `linearizability was decided for only ${counts.searched} calls and undecided for ${counts.undecided}`,
    );
  if (process.env['FENCEPOST_FORBID_SKIPS'] === '1')
    problems.push(...skipped.map((text) => `FENCEPOST_FORBID_SKIPS=1 forbids skipping ${text}`));
  for (const text of problems.slice(0, 20)) console.log(`VIOLATION  ${text}`);
  if (traceDir !== undefined) console.log(`the traces are in ${traceDir}`);
  console.log(
    `verdict after ${Math.round(tookMs / 1_000)} s: ${problems.length === 0 ? 'nothing violated' : `${problems.length} violations`}`,
  );
  return problems.length === 0;
}
