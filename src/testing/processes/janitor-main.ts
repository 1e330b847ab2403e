/**
 * The program behind a `Janitor`. It reads `+PID` and `-PID` lines. At the end of its input it kills the listed
 * processes, and deletes the folder in its argument.
 */
import { rm } from 'node:fs/promises';
import { createInterface } from 'node:readline';
import { assert } from '../../base/assert.js';

const [folder] = process.argv.slice(2);
assert(folder !== undefined, 'the janitor needs a folder');

// A test runner may signal all its descendants at once.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => undefined);

const pids = new Set<number>();
for await (const line of createInterface({ input: process.stdin })) {
  const pid = Number(line);
  if (pid > 0) pids.add(pid);
  else pids.delete(-pid);
}
for (const pid of pids) {
  try {
    process.kill(pid, 'SIGKILL');
  } catch {
    // The signal that killed the owner has reached this process too.
  }
}
// A dying node can still add a file.
await rm(folder, { recursive: true, force: true, maxRetries: 10 });
