/** Measures the CPU time of a test file, for the report of `tally.ts`. */
import { existsSync, readFileSync } from 'node:fs';
import { beforeAll } from 'vitest';

declare module 'vitest' {
  interface TaskMeta {
    cpuMs?: number;
  }
}

const STAT = '/proc/self/stat';
const MS_PER_TICK = 10;

/** The time of this worker and of the descendants that were waited for. A daemon or a container is not among them. */
function cpuMs(): number {
  const stat = readFileSync(STAT, 'utf8');
  const afterName = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  // proc(5) calls these fields utime, stime, cutime and cstime.
  const ticks = afterName.slice(11, 15).map(Number);
  return ticks.reduce((sum, each) => sum + each) * MS_PER_TICK;
}

if (existsSync(STAT)) {
  const before = cpuMs();
  // The cleanup of the first hook runs last, after the file has ended its processes.
  // oxlint-disable-next-line no-empty-pattern -- Vitest requires a pattern as the first parameter.
  beforeAll(({}, file) => () => {
    file.meta.cpuMs = cpuMs() - before;
  });
}
