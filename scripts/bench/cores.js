/** Gives the servers and the clients of a fleet a core each, so that a burst of one side does not slow the other. */
import { spawnSync } from 'node:child_process';

/** @typedef {{ servers: number, clients: number }} Cores the numbers of two cores */

/** Chooses two of the cores that this process may use, or throws an error that says what is missing. */
export function findCores() {
  const { status, stdout } = spawnSync('taskset', ['-c', '-p', String(process.pid)], { encoding: 'utf8' });
  if (status !== 0) {
    throw new Error('--separate-cores and --slow-hosts need taskset; run on Linux, with util-linux installed');
  }
  return chooseCores(/[\d,-]+$/.exec(stdout.trim())?.[0] ?? '');
}

/**
 * Takes the first two cores of a list.
 * @param {string} list such as `0,4-7`
 * @returns {Cores}
 */
export function chooseCores(list) {
  const [servers, clients] = list.split(',').flatMap((range) => {
    const [first = 0, last = first] = range.split('-').map(Number);
    return Array.from({ length: last - first + 1 }, (_, at) => first + at);
  });
  if (servers === undefined || clients === undefined) {
    throw new Error(
      `--separate-cores and --slow-hosts need two cores, but only core ${list} is allowed; allow another, or omit the flag`,
    );
  }
  return { servers, clients };
}

/**
 * Returns a command that runs on one core. The program replaces taskset, so it keeps the process id and gets the signals.
 * @param {number | undefined} core undefined allows every core
 * @param {readonly string[]} command
 */
export function onCore(core, command) {
  return core === undefined ? command : ['taskset', '-c', String(core), ...command];
}
