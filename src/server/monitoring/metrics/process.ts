/**
 * The metrics of the process, under the names that all Prometheus clients use. The Prometheus client's own collectors also start a
 * timer that wakes an idle node 100 times a second, and some of their names fail `promtool check metrics`.
 */
import { readdir } from 'node:fs/promises';
import { performance } from 'node:perf_hooks';
import { Gauge, type Registry } from '@prometheus-io/client';
import { descriptorLimit } from '../descriptor-limit.js';
import { scraped } from '../../log/scraped.js';

/** Registers the metrics. `version` is the version of Fencepost. */
export function addProcessMetrics(registry: Registry, version: string): void {
  const { gauge, counter } = scraped(registry);
  new Gauge({
    name: 'fencepost_build_info',
    help: 'Always 1; the labels name the versions of Fencepost and Node.js.',
    labelNames: ['version', 'nodejs'],
    registers: [registry],
  }).set({ version, nodejs: process.versions.node }, 1);
  counter('process_cpu_seconds_total', 'User and system CPU time of all threads.', () => {
    const { user, system } = process.cpuUsage();
    return (user + system) / 1_000_000;
  });
  counter(
    'fencepost_event_loop_busy_seconds_total',
    'Time in which the event loop was not idle; a rate near 1 means that the node is saturated.',
    () => performance.eventLoopUtilization().active / 1_000,
  );
  gauge(
    'process_resident_memory_bytes',
    'Resident memory of the process.',
    orNaN(() => process.memoryUsage.rss()),
  );
  gauge('process_start_time_seconds', 'Unix time at which the process started.', () => performance.timeOrigin / 1_000);
  if (process.platform !== 'linux') return;
  const limit = descriptorLimit();
  // Listing the descriptors takes one itself.
  gauge(
    'process_open_fds',
    'Open file descriptors.',
    orNaN(async () => (await readdir('/proc/self/fd')).length - 1),
  );
  gauge('process_max_fds', 'The open-file limit.', () => limit);
}

/** Reading /proc needs a file descriptor. If none is left, the other metrics must still be served. */
function orNaN(read: () => number | Promise<number>): () => Promise<number> {
  return () =>
    Promise.resolve()
      .then(read)
      .catch(() => NaN);
}
