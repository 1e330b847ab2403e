/** Starts the demo's child processes, and kills them when the demo exits. */
import { fork } from 'node:child_process';
import { rmSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { spawnNode } from '../nodes.js';

/** @type {Set<import('node:child_process').ChildProcess>} */
const running = new Set();
/** @type {string[]} */
const directories = [];

/**
 * Registers a directory for removal on exit.
 * @param {string} path
 */
export function removeAtEnd(path) {
  directories.push(path);
}

/**
 * @param {import('node:child_process').ChildProcess} child
 * @returns {import('node:child_process').ChildProcess}
 */
function watched(child) {
  running.add(child);
  child.once('exit', () => running.delete(child));
  return child;
}

process.on('exit', () => {
  // SIGKILL also ends a paused process.
  for (const child of running) child.kill('SIGKILL');
  for (const directory of directories) rmSync(directory, { recursive: true, force: true, maxRetries: 5 });
});
for (const signal of /** @type {const} */ (['SIGINT', 'SIGTERM'])) process.on(signal, () => process.exit(130));

/**
 * Forks a script in this directory that communicates by IPC messages.
 * @param {string} file
 * @param {readonly string[]} args
 */
export function startProgram(file, args) {
  const child = watched(fork(fileURLToPath(new URL(file, import.meta.url)), args));
  /** @type {{ resolve: (answer: any) => void, reject: (error: Error) => void, wanted: string }[]} */
  const waiting = [];
  child.on('message', (/** @type {any} */ answer) => {
    const at = waiting.findIndex(({ wanted }) => wanted === answer.type || answer.type === 'error');
    const [waiter] = at < 0 ? [] : waiting.splice(at, 1);
    if (answer.type === 'error') waiter?.reject(new Error(`${file} ${args[0]}: ${answer.message}`));
    else waiter?.resolve(answer);
  });
  child.once('exit', (code, signal) => {
    for (const { reject } of waiting) reject(new Error(`${file} ${args[0]} ended (${signal ?? code})`));
  });
  return {
    child,
    /**
     * Resolves with the next message of this type.
     * @param {string} wanted
     * @returns {Promise<any>}
     */
    next: (wanted) => new Promise((resolve, reject) => waiting.push({ resolve, reject, wanted })),
    /** @param {object} message */
    tell: (message) => child.send(message),
    end: () => child.kill('SIGKILL'),
  };
}

/**
 * Starts a cluster node. Its log is shown only if it exits unexpectedly.
 * @param {string} configFile
 */
export function startNode(configFile) {
  const child = spawnNode(configFile, ['ignore', 'pipe', 'pipe']);
  let log = '';
  for (const stream of [child.stdout, child.stderr])
    stream?.on('data', (/** @type {Buffer} */ bytes) => {
      log = (log + bytes.toString()).slice(-4_000);
    });
  child.once('exit', (code) => {
    if (code !== null) console.error(`A node exited unexpectedly with code ${code}. The end of its log:\n${log}`);
  });
  return watched(child);
}
