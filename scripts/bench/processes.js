/** Owns the benchmark's child processes and temporary directories. None of them outlives the benchmark. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { constants, tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

/** @typedef {import('node:child_process').ChildProcess} ChildProcess */

/** @type {Set<ChildProcess>} */
const running = new Set();
/** @type {Set<string>} */
const directories = new Set();
/** @type {AsyncDisposable[]} */
const servers = [];

process.on('exit', () => {
  // SIGKILL also ends a paused process.
  for (const child of running) child.kill('SIGKILL');
  for (const server of servers) void server[Symbol.asyncDispose]();
  for (const directory of directories) removeDirectory(directory);
});
for (const signal of /** @type {const} */ (['SIGINT', 'SIGTERM', 'SIGHUP'])) {
  process.on(signal, () => process.exit(128 + constants.signals[signal]));
}

/**
 * Starts a program. It inherits no `FENCEPOST_` or `ETCD_` variable, because those would change a server's settings.
 * @param {readonly string[]} command the program and its arguments
 * @param {import('node:child_process').StdioOptions} stdio
 * @param {Record<string, string>} variables further ones for its environment
 */
export function startProcess([program = '', ...args], stdio, variables = {}) {
  const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !/^(FENCEPOST|ETCD)_/.test(name)));
  const child = spawn(program, args, { stdio, env: { ...env, ...variables } });
  running.add(child);
  child.once('exit', () => running.delete(child));
  return child;
}

/**
 * Runs a program to its end, and returns the seconds that it took. Throws if it fails.
 * @param {readonly string[]} command
 * @param {Record<string, string>} [variables]
 */
export async function timeProcess(command, variables) {
  const start = performance.now();
  const child = startProcess(command, ['ignore', 'ignore', 'pipe'], variables);
  let errors = '';
  child.stderr?.on('data', (text) => (errors += String(text)));
  await once(child, 'close');
  if (child.exitCode !== 0) throw new Error(`${command.join(' ')} failed: ${errors.slice(-1_000)}`);
  return (performance.now() - start) / 1_000;
}

/**
 * Ends a server of the tests together with the processes.
 * @param {AsyncDisposable} server
 */
export function own(server) {
  servers.push(server);
}

/**
 * Kills a process and waits for its exit.
 * @param {ChildProcess} child
 */
export async function killProcess(child) {
  if (!running.has(child)) return;
  const exited = new Promise((done) => child.once('exit', done));
  child.kill('SIGKILL');
  await exited;
}

/**
 * Asks a process to stop, and waits for its exit.
 * @param {ChildProcess} child
 */
export async function stopProcess(child) {
  child.kill('SIGTERM');
  await until('a process to stop', async () => !running.has(child));
}

/**
 * Returns the first version number that a command prints.
 * @param {readonly string[]} command
 * @param {string} missing the message of the error if the command fails
 */
export function versionOf([program = '', ...args], missing) {
  const { status, stdout } = spawnSync(program, args, { encoding: 'utf8' });
  if (status !== 0) throw new Error(missing);
  return /\d+\.\d+\.\d+/.exec(stdout)?.[0] ?? 'unknown version';
}

export function makeDirectory() {
  const directory = mkdtempSync(join(tmpdir(), 'fencepost-bench-'));
  directories.add(directory);
  return directory;
}

/** @param {string} directory */
export function removeDirectory(directory) {
  rmSync(directory, { recursive: true, force: true, maxRetries: 5 });
  directories.delete(directory);
}

/** Ends all processes and removes all directories, so that the next workload has the machine to itself. */
export async function cleanUp() {
  for (const server of servers.splice(0)) await server[Symbol.asyncDispose]();
  await Promise.all([...running].map(killProcess));
  for (const directory of directories) removeDirectory(directory);
}

/**
 * Polls until `probe` returns a value other than undefined or false. An error of `probe` counts as "not yet".
 * @template T
 * @param {string} what
 * @param {() => Promise<T | undefined | false>} probe
 * @param {number} limitMs
 * @returns {Promise<T>}
 */
export async function until(what, probe, limitMs = 60_000) {
  let cause;
  for (const end = performance.now() + limitMs; performance.now() < end; await sleep(25)) {
    try {
      const value = await probe();
      if (value !== undefined && value !== false) return value;
    } catch (error) {
      cause = error;
    }
  }
  throw new Error(`timed out after ${limitMs / 1_000} s while waiting for ${what}`, { cause });
}
