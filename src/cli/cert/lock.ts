/**
 * Two runs at once could create two CAs, each drop the other's client, or each stop a node. A run takes under a second,
 * unless it has `--ssh`.
 */
import { readFileSync, readlinkSync, rmSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { dieBy } from '../../server/node/process/signals.js';

const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;
const RETRY_MS = 100;
const ATTEMPTS = 300;
const ADVICE = 'if that run has ended, delete the file';

/**
 * Locks `dir`, and returns a function that unlocks it. `say` gets a notice if another run has the lock. A signal unlocks
 * the directory too. Its handler cannot run during synchronous code, so Ctrl-C never leaves half of the files written.
 */
export async function lockDirectory(dir: string, say?: (text: string) => void): Promise<() => void> {
  const path = join(dir, '.fencepost-lock');
  let isHeld = false;
  const unlock = (): void => {
    if (isHeld) rmSync(path, { force: true });
    for (const signal of SIGNALS) process.off(signal, interrupt);
  };
  const interrupt = (signal: NodeJS.Signals): void => {
    unlock();
    dieBy(signal);
  };
  for (const signal of SIGNALS) process.on(signal, interrupt);
  try {
    await createFile(path, say);
  } catch (error) {
    unlock();
    throw error;
  }
  isHeld = true;
  return unlock;
}

async function createFile(path: string, say?: (text: string) => void): Promise<void> {
  for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
    try {
      writeFileSync(path, `${process.pid} ${processSpace()}`, { flag: 'wx' });
      return;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
    }
    if (isAbandoned(path)) {
      rmSync(path, { force: true });
      continue;
    }
    if (attempt === 0) say?.(`waiting for another run, which holds ${path}: ${ADVICE}`);
    await sleep(RETRY_MS);
  }
  throw new Error(`another run has held ${path} for ${(ATTEMPTS * RETRY_MS) / 1_000} s: ${ADVICE}`);
}

/** Whether the run that wrote the lock was killed. Only a process that shares its process ids can tell. */
function isAbandoned(path: string): boolean {
  try {
    const [, pid, space] = /^(\d+) (.*)$/.exec(readFileSync(path, 'utf8')) ?? [];
    if (space === processSpace()) process.kill(Number(pid), 0);
    return false;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'ESRCH';
  }
}

/** Names the machine, and on Linux also the container. */
function processSpace(): string {
  try {
    return `${hostname()} ${readlinkSync('/proc/self/ns/pid')}`;
  } catch {
    return hostname();
  }
}
