/**
 * The workload `halfway`: the longest time without a grant while one of three servers is half broken. Each cell has a
 * network namespace of its own. A cell mostly waits, so a few run side by side.
 */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { makeDirectory, startProcess } from '../processes.js';

const CELL = join(import.meta.dirname, '../halfway/cell.js');
const SIDE_BY_SIDE = 4;
const PROGRAMS = ['unshare', 'setpriv', 'prlimit', 'nft', 'ip', 'tc', 'ss', 'strace'];

/** @typedef {import('../halfway/cell.js').Cell} Cell */

/** @param {import('../session.js').Session} session */
export async function halfway(session) {
  const missing = PROGRAMS.filter((program) => spawnSync(program, ['--help']).error !== undefined);
  if (process.getuid?.() !== 0 || missing.length > 0) {
    console.log(`Skipping halfway: it needs Linux, root and these programs: ${PROGRAMS.join(', ')}.`);
    return;
  }
  const runs = session.options.runs ?? 1;
  const turns = Array.from({ length: runs }, (_, run) => cellsOf(session).map((cell) => ({ cell, run }))).flat();
  /** @type {Map<object, import('../results.js').Figures>} */
  const measured = new Map();
  const waiting = turns.values();
  const work = async () => {
    for (const turn of waiting) {
      const what = `${Object.values(rowOf(turn.cell)).join(', ')}, run ${turn.run + 1} of ${runs}`;
      await session.attempt(what, async () => measured.set(turn, await measure(turn.cell)));
    }
  };
  await Promise.all(Array.from({ length: SIDE_BY_SIDE }, work));
  // The rows keep the order of the cells, whichever has finished first.
  for (const turn of turns) {
    const figures = measured.get(turn);
    if (figures !== undefined) session.results.add(rowOf(turn.cell), turn.run, figures);
  }
}

/** @param {Cell} cell */
function rowOf({ role, tls, fault, name }) {
  return { table: `halfway, ${role}${tls ? ', TLS' : ''}`, load: fault, system: name };
}

/**
 * A faulty follower matters for the stop that `can-stop` may allow, so only Fencepost gets one.
 * @param {import('../session.js').Session} session
 * @returns {Cell[]}
 */
function cellsOf({ options, systems: { builds, clients, peers, settings }, size }) {
  const roots = new Map(builds.map(({ name, root }) => [name, root]));
  const current = join(import.meta.dirname, '../../..');
  const libraries = clients.filter(({ name }) => ['go', 'python', 'java'].includes(name));
  const ours = [...builds, ...libraries].map(({ name, driver }) => ({
    name,
    driver,
    build: roots.get(name) ?? current,
  }));
  const systems = [...ours, ...peers.map(({ name, driver }) => ({ name, driver, build: undefined }))];
  return settings.flatMap((setting) =>
    options.faults.flatMap((fault) => {
      const common = { fault, tls: setting === 'network', size: size.halfway };
      return [
        ...systems.map((system) => /** @type {const} */ ({ ...common, ...system, role: 'leader' })),
        ...(fault === 'one-slow-follower' || fault.startsWith('all-') ? [] : ours).map(
          (system) => /** @type {const} */ ({ ...common, ...system, role: 'follower' }),
        ),
      ];
    }),
  );
}

/**
 * @param {Cell} cell
 * @returns {Promise<import('../results.js').Figures>}
 */
async function measure(cell) {
  // When the benchmark kills `unshare`, the namespace for process ids takes all servers with it.
  const isolate = ['unshare', '--net', '--pid', '--mount-proc', '--fork', '--kill-child'];
  const variables = ['env', `TMPDIR=${makeDirectory()}`, `ETCD_BIN=${process.env['ETCD_BIN'] ?? ''}`];
  const command = [...isolate, ...variables, process.execPath, CELL, JSON.stringify(cell)];
  const { stdout } = startProcess(command, ['ignore', 'pipe', 'inherit']);
  const output = stdout === null ? '' : await text(stdout);
  if (output === '') throw new Error('the cell has failed');
  return JSON.parse(output);
}
