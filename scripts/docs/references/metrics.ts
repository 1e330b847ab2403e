/** Generates the tables of docs/metrics.md. prometheus.full.system.test.ts checks that a real node has no further metric. */
import { NodeAccess } from '../../../src/server/credentials/access/node-access.js';
import { createLog } from '../../../src/server/log/log.js';
import { addCertificateGauges, type PortCertificates } from '../../../src/server/monitoring/metrics/certificates.js';
import { Monitor } from '../../../src/server/monitoring/monitor.js';
import { addConnectionMetrics } from '../../../src/server/node/connection-metrics.js';
import { Connections } from '../../../src/server/node/connections.js';
import { configOf } from '../../../test/server/config/kit.js';
import { draftPage } from './page.js';
import { asCode, asProse, markdownTable } from '../../../test/support/markdown.js';
import { MemoryCluster } from '../../../test/support/memory-cluster.js';
import type { Finding } from '../../../test/suites/records/record.js';

/** The members of a registered metric that the tables need. The types of prom-client omit some. */
interface Registered {
  readonly name: string;
  readonly help: string;
  readonly type: string;
  readonly labelNames?: readonly string[];
  get(): Promise<{ readonly values: readonly { readonly labels: object }[] }>;
}

/** The tables of the page. A metric goes into the first table whose pattern matches its name. */
const TABLES: Readonly<Record<string, RegExp>> = {
  domains: /^fencepost_domain_/,
  process: /^process_|^fencepost_(build|event_loop|heap|fsync|disk|history|scrubs|recent)_/,
  health: /^fencepost_(warnings|alarms|state|revision|access|issuers|bearer|certificate)/,
  calls: /_(rpc|connections|response|request)/,
  leases: /^fencepost_(leases|waiters|grants|schedule|lifeline|expiry|memory)/,
  consensus: /_(role|leader|term|cluster_version|voters|member|apply|index|proposals|commit|confirmation)/,
};

function tableOf({ name }: Registered): string {
  const table = Object.entries(TABLES).find(([, pattern]) => pattern.test(name));
  if (table === undefined) throw new Error(`Add ${name} to a pattern in TABLES.`);
  return table[0];
}

/** Registers the metrics as a node does, but without a port or a file. */
async function nodeMonitor(): Promise<Monitor> {
  const cluster = new MemoryCluster({});
  const leader = await cluster.untilLeader();
  const log = createLog('error', {});
  const config = { ...configOf(leader, '', '127.0.0.1:1', '127.0.0.1:2'), historyBytes: 0 };
  const connections = new Connections(log);
  const monitor = new Monitor('none', connections.pools.http, 'test', log, () => ({ waitingFor: [], stopping: false }));
  const unreachable = (): Promise<never> => Promise.reject(new Error('unreachable'));
  const peers = {
    status: unreachable,
    hash: unreachable,
    history: unreachable,
    historyBlock: unreachable,
    reportDivergence: unreachable,
  };
  monitor.attach(
    { context: cluster.replica(leader).context, dispatch: () => undefined },
    peers,
    () => undefined,
    config,
  );
  // These gauges are never collected, so they read no certificate.
  addCertificateGauges(monitor.registry, [{} as PortCertificates]);
  addConnectionMetrics(monitor.registry, connections, { requests: 0, responses: 0 });
  new NodeAccess(config, log).start(monitor.registry);
  // The histogram of calls has no series before its first observation.
  monitor.calls.operation('acquire').took(1, false);
  return monitor;
}

/** The histograms declare no labels, so theirs come from a sample. */
async function labelsOf(metric: Registered): Promise<readonly string[]> {
  if (metric.labelNames !== undefined) return metric.labelNames;
  const { values } = await metric.get();
  return Object.keys(values.at(-1)?.labels ?? {});
}

async function rowOf(metric: Registered): Promise<string[]> {
  const labels = await labelsOf(metric);
  const series = labels.length === 0 ? metric.name : `${metric.name}{${labels.join()}}`;
  return [asCode(series), metric.type, asProse(metric.help)];
}

export async function draftMetrics(): Promise<Finding> {
  if (process.platform !== 'linux') return { missing: 'only Linux has the metrics of file descriptors' };
  const monitor = await nodeMonitor();
  try {
    const metrics = monitor.registry.getMetricsAsArray() as unknown as Registered[];
    metrics.sort((one, other) => (one.name < other.name ? -1 : 1));
    const parts: Record<string, string> = {};
    for (const table of Object.keys(TABLES)) {
      const rows = await Promise.all(metrics.filter((metric) => tableOf(metric) === table).map(rowOf));
      parts[table] = markdownTable([['Metric', 'Type', 'Meaning'], ...rows]);
    }
    return await draftPage('docs/metrics.md', parts);
  } finally {
    await monitor.close();
  }
}
