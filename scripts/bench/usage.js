/** Reads CPU time, memory and connections from `/proc`. Without `/proc`, each figure is NaN. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';

/**
 * Starts to count the CPU time of all threads of a process. The returned function gives the microseconds since then.
 * `schedstat` counts nanoseconds, whereas the 10 ms ticks of `stat` are too coarse for an idle server.
 * @param {number | undefined} pid
 * @returns {() => number}
 */
export function cpuMeter(pid) {
  const before = threadTimes(pid);
  return () => {
    const now = threadTimes(pid);
    if (now.size === 0) return NaN;
    return [...now].reduce((sum, [thread, ns]) => sum + ns - (before.get(thread) ?? 0), 0) / 1_000;
  };
}

/**
 * The resident memory of a process, in millions of bytes.
 * @param {number | undefined} pid
 */
export function residentMB(pid) {
  return (Number(/^VmRSS:\s+(\d+)/m.exec(read(`/proc/${pid}/status`))?.[1]) * 1_024) / 1e6;
}

/** Counts the TCP connections that all processes of this network namespace have opened, including failed attempts. */
export function connectionsOpened() {
  const tcpLines = read('/proc/net/snmp')
    .split('\n')
    .filter((line) => line.startsWith('Tcp:'));
  const [titles = [], counts = []] = tcpLines.map((line) => line.split(' '));
  return Number(counts[titles.indexOf('ActiveOpens')]);
}

/** @param {number | undefined} pid */
function threadTimes(pid) {
  const folder = `/proc/${pid}/task`;
  const threads = existsSync(folder) ? readdirSync(folder) : [];
  const times = threads.map((id) => /** @type {const} */ ([id, parseInt(read(`${folder}/${id}/schedstat`))]));
  return new Map(times.filter(([, ns]) => !Number.isNaN(ns)));
}

/**
 * Returns an empty string if the thread or the process has ended.
 * @param {string} path
 */
function read(path) {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}
