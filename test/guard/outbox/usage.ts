/** Measures running processes on Linux. */
import { readdir, readFile } from 'node:fs/promises';
import { Child, execute } from '../../support/processes/child.js';
import { until } from '../../support/until.js';
import type { Usage } from './growth.js';

const MIB = 2 ** 20;

/** A Node process with these variables reports its live heap. */
export const REPORTS_HEAP = {
  NODE_OPTIONS: `--import=${new URL('../../support/collect-garbage.mjs', import.meta.url).href}`,
};

/** Sums up a process and its children. The memory leaves out mapped files and shared buffers. */
export async function usageOf(pid: number | undefined) {
  const status = await readFile(`/proc/${pid}/status`, 'utf8');
  const usage = {
    residentMiB: figure(/RssAnon:\s+(\d+)/, status) / 1024,
    openFiles: (await readdir(`/proc/${pid}/fd`)).length,
    threads: figure(/Threads:\s+(\d+)/, status),
  };
  for (const child of (await readFile(`/proc/${pid}/task/${pid}/children`, 'utf8')).match(/\d+/g) ?? []) {
    // A session of the database may have ended meanwhile.
    const more = await usageOf(Number(child)).catch(() => undefined);
    for (const key of ['residentMiB', 'openFiles', 'threads'] as const) usage[key] += more?.[key] ?? 0;
  }
  return usage;
}

/** Node and Java keep so much free heap that a leak would hide in it, so they also report their live heap. */
export async function usageWithHeap(child: Child['process'] | undefined, stderr: () => string): Promise<Usage> {
  const usage = await usageOf(child?.pid);
  if (child?.spawnfile === 'java') {
    const { stdout } = await execute('jcmd', [String(child.pid), 'GC.class_histogram']);
    return { ...usage, heapMiB: figure(/^Total +\d+ +(\d+)/m, stdout) / MIB };
  }
  if (child?.spawnfile !== process.execPath) return usage;
  const logged = stderr().length;
  child.kill('SIGUSR2');
  const bytes = await until('the live heap', () => /"liveHeapBytes":(\d+)\}/.exec(stderr().slice(logged))?.[1]);
  return { ...usage, heapMiB: Number(bytes) / MIB };
}

export async function diskMiB(folder: string): Promise<number> {
  // `du` fails if a file vanishes, but still prints the sum.
  const { stdout } = await new Child('du', ['-sb', folder]).result();
  return figure(/^(\d+)/, stdout) / MIB;
}

function figure(pattern: RegExp, text: string): number {
  const found = pattern.exec(text)?.[1];
  if (found === undefined) throw new Error(`expected ${String(pattern)} in: ${text}`);
  return Number(found);
}
