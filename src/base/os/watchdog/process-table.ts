/** Reads the processes of a Linux machine from `/proc`. */
import { readdirSync, readFileSync } from 'node:fs';

/** One process. */
export interface ProcessEntry {
  readonly pid: number;
  readonly parent: number;
  readonly group: number;
  readonly session: number;
  /** The start time in clock ticks since boot. It tells the process from a later one with the same id. */
  readonly started: number;
  /** Whether the process has exited, and only waits for its parent to reap it. */
  readonly zombie: boolean;
}

/** Returns undefined if the process is gone or hidden, or if the system has no `/proc`. */
export function readProcess(pid: number): ProcessEntry | undefined {
  const text = readProcFile(pid, 'stat');
  if (text === '') return undefined;
  // The format is "pid (name) state parent group session …". The name may contain any character, even parentheses.
  const fields = text.slice(text.lastIndexOf(')') + 2).split(' ');
  return {
    pid,
    parent: Number(fields[1]),
    group: Number(fields[2]),
    session: Number(fields[3]),
    started: Number(fields[19]),
    zombie: fields[0] === 'Z' || fields[0] === 'X',
  };
}

/** All visible processes. The list is empty on other systems than Linux. */
export function readProcesses(): ProcessEntry[] {
  if (readProcess(process.pid) === undefined) return [];
  return readdirSync('/proc').flatMap((name) => (/^\d+$/.test(name) ? (readProcess(Number(name)) ?? []) : []));
}

/** The value of a variable in the environment with which a process started, if it can be read. */
export function readVariable(pid: number, name: string): string | undefined {
  const entries = readProcFile(pid, 'environ').split('\0');
  return entries.find((entry) => entry.startsWith(`${name}=`))?.slice(name.length + 1);
}

function readProcFile(pid: number, name: string): string {
  try {
    return readFileSync(`/proc/${pid}/${name}`, 'latin1');
  } catch {
    // The process has exited, or belongs to another user.
    return '';
  }
}
