/**
 * `npm run soak -- [--from SEED] [--only PART]`: runs the long versions of the tests. Every part runs, even after a
 * failure. A part that this machine cannot run fails instead of being skipped, so that a pass covers every part.
 */
import { spawnSync } from 'node:child_process';
import { parseArgs } from 'node:util';
import { build, checkNode, install, installServers, root } from '../build/prepare.js';
import { vitest } from './vitest.js';

const LONG_AND_STRICT = { FENCEPOST_EXTENDED: '1', FENCEPOST_SOAK: '1', FENCEPOST_FORBID_SKIPS: '1' };

/**
 * Each part takes the first seed and returns an exit code.
 * @type {ReadonlyMap<string, (seed: string) => number>}
 */
const PARTS = new Map([
  [
    'containers',
    () => vitest(['test/suites/deploy/docker/attack'], { ...LONG_AND_STRICT, FENCEPOST_LEADER_KILLS: '50' }),
  ],
  ['languages', () => vitest(['test/suites/examples/languages'], { ...LONG_AND_STRICT, FENCEPOST_HOLD_SECONDS: '60' })],
  ['queues', () => vitest(['test/suites/examples/queues'], LONG_AND_STRICT)],
  ['compat', () => vitest(['test/guard/orms', 'test/suites/compat/application/application'], LONG_AND_STRICT)],
  ['drill', () => vitest(['test/cli/drill/mistakes'], { ...LONG_AND_STRICT, FENCEPOST_DRILL_TABLE: 'full' })],
  ['endurance', () => vitest(['--project=soak', 'test/guard/outbox/endurance'], LONG_AND_STRICT)],
  [
    'history',
    () => vitest(['test/server/history/incidents'], { ...LONG_AND_STRICT, FENCEPOST_HISTORY_GRANTS: '1000000' }),
  ],
  [
    'year',
    () =>
      vitest(['test/suites/deploy/year'], {
        ...LONG_AND_STRICT,
        FENCEPOST_YEAR_SEEDS: '137',
      }),
  ],
  ['bench', () => vitest(['test/suites/bench/bench'], { ...LONG_AND_STRICT, FENCEPOST_BENCH_SYSTEMS: 'all' })],
  ['model', () => vitest(['test/suites/model'], { ...LONG_AND_STRICT, FENCEPOST_MODEL: 'full' })],
  ['sim', (/** @type {string} */ seed) => script('sim', '--seeds', '10000', '--from', seed, '--all')],
  ['chaos', (/** @type {string} */ seed) => script('chaos', '--minutes', '30', '--seed', seed)],
]);

/**
 * @param {string} name the name of a script in this directory
 * @param {string[]} args
 * @returns {number} its exit code
 */
function script(name, ...args) {
  const env = { ...process.env, ...LONG_AND_STRICT };
  return (
    spawnSync(process.execPath, [`scripts/test/${name}.js`, ...args], { cwd: root, stdio: 'inherit', env }).status ?? 1
  );
}

/**
 * Parses the command line. Exits with code 2 if it is invalid.
 * @returns {{ from: string, only: string | undefined }}
 */
function readArguments() {
  try {
    const { from, only } = parseArgs({
      options: { from: { type: 'string', default: '1' }, only: { type: 'string' } },
    }).values;
    if (!/^\d{1,9}$/.test(from)) throw new Error(`--from takes a whole number of at most 9 digits, not "${from}".`);
    if (only !== undefined && !PARTS.has(only)) throw new Error(`There is no part "${only}".`);
    return { from, only };
  } catch (error) {
    console.error(error instanceof Error ? error.message : error);
    console.error(`Usage: npm run soak -- [--from FIRST_SEED] [--only ${[...PARTS.keys()].join('|')}]`);
    return process.exit(2);
  }
}

checkNode();
const { from, only } = readArguments();
install();
if (!installServers()) process.exit(1);
build();
const failed = [];
for (const [name, run] of PARTS) {
  if (only !== undefined && name !== only) continue;
  console.log(`— ${name}`);
  if (run(from) !== 0) failed.push(name);
}
console.log(failed.length === 0 ? 'soak: passed' : `soak: failed in ${failed.join(', ')}`);
process.exit(failed.length === 0 ? 0 : 1);
