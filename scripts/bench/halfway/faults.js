/** The ways in which one of three servers, or each of them, fails halfway. A fault lasts until its signal aborts. */
import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { startProcess, stopProcess } from '../processes.js';
import { cut, drop, dropNothing, forgetConnections, groupOf, refuseSilently, throttle } from './links.js';
import { fillVolume } from './volumes.js';

/** @typedef {{ at: number, server: import('../systems/cluster.js').Server }} Host */
/** @typedef {(victim: Host, others: readonly [Host, Host], end: AbortSignal) => unknown} Fault */

/** Longer than a cell lasts. */
const HUNG_MS = 120_000;
const LARGE_PACKETS = 'ip length > 1400';

/** @type {Readonly<Record<string, Fault>>} */
export const FAULTS = {
  'mtu-peers': ({ at }) => drop(at, 'peers', LARGE_PACKETS),
  'mtu-all': ({ at }) => drop(at, 'all', LARGE_PACKETS),
  'loss-20': losing(20),
  'loss-40': losing(40),
  '64-kbit': ({ at }) => throttle(at, '64kbit'),
  'no-new-connections': (victim) => refuseSilently(pidOf(victim)),
  async 'no-new-connections-restart'(victim, [{ server }]) {
    refuseSilently(pidOf(victim));
    await sleep(3_000);
    await stopProcess(server.child);
    await server.restart();
  },
  async 'no-new-connections-cold'(victim, others) {
    refuseSilently(pidOf(victim));
    await Promise.all(others.map(({ server }) => stopProcess(server.child)));
    await Promise.all(others.map(({ server }) => server.restart()));
    await Promise.all(others.map(({ server }) => server.untilListening()));
  },
  'all-connections-forgotten': forgetConnections,
  'no-clients': ({ at }) => drop(at, 'clients'),
  'no-peers': ({ at }) => drop(at, 'peers'),
  'flap-1-1': flapping(1_000, 1_000),
  'flap-3-0.7': flapping(3_000, 700),
  async paused({ server: { child } }, _, end) {
    while (!end.aborted) {
      child.kill('SIGSTOP');
      await sleep(800);
      child.kill('SIGCONT');
      await sleep(200);
    }
  },
  'slow-fsync': (victim, _, end) => delayFsyncs(victim, end),
  'hung-fsync': (victim, _, end) => delayFsyncs(victim, end, HUNG_MS),
  'all-slow-fsync': (victim, others, end) =>
    Promise.all([victim, ...others].map((host) => delayFsyncs(host, end, 1_300))),
  'disk-nearly-full': ({ server }) => fillVolume(server, 100 * 2 ** 20),
  'no-descriptors': exhaustDescriptors,
  'one-slow-follower'(victim, [unreached, slow], end) {
    cut(victim.at, unreached.at);
    return delayFsyncs(slow, end);
  },
};

/** @param {Host} host */
function pidOf({ server }) {
  return Number(server.child.pid);
}

/**
 * @param {number} percent
 * @returns {Fault}
 */
function losing(percent) {
  return ({ at }) => drop(at, 'all', `numgen random mod 100 < ${percent}`);
}

/**
 * @param {number} upMs
 * @param {number} downMs
 * @returns {Fault}
 */
function flapping(upMs, downMs) {
  return async ({ at }, _, end) => {
    while (!end.aborted) {
      drop(at, 'all');
      await sleep(downMs);
      dropNothing();
      await sleep(upMs);
    }
  };
}

/**
 * Makes each fsync take `ms` longer. Rejects if strace cannot attach.
 * @param {Host} host
 * @param {AbortSignal} end
 */
async function delayFsyncs(host, end, ms = 900) {
  const calls = 'fsync,fdatasync';
  const flags = [
    '-f',
    '-p',
    String(pidOf(host)),
    '-e',
    `trace=${calls}`,
    '-e',
    `inject=${calls}:delay_enter=${1_000 * ms}`,
  ];
  const tracer = startProcess(['strace', ...flags], 'ignore');
  end.addEventListener('abort', () => tracer.kill());
  const code = await new Promise((resolve, reject) => tracer.once('exit', resolve).once('error', reject));
  if (code !== 0 && !end.aborted) throw new Error('strace cannot attach to the server');
}

/**
 * @param {Host} victim
 * @param {unknown} _
 * @param {AbortSignal} end
 */
function exhaustDescriptors(victim, _, end) {
  const pid = String(pidOf(victim));
  // In a container, root may change the limits only of processes with its own group id.
  const prlimit = (/** @type {string[]} */ ...args) =>
    execFileSync('prlimit', ['-p', pid, ...args], { gid: groupOf(victim.at) }).toString();
  let firstFree = 0;
  while (existsSync(`/proc/${pid}/fd/${firstFree}`)) firstFree++;
  const before = prlimit('--nofile', '-o', 'SOFT', '--noheadings').trim();
  prlimit(`--nofile=${firstFree}:`);
  end.addEventListener('abort', () => existsSync(`/proc/${pid}`) && prlimit(`--nofile=${before}:`));
}
