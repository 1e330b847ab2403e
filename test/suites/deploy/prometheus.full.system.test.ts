import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ERRORS } from '../../../src/base/errors.js';
import { loadConfig } from '../../../src/server/config/load.js';
import { ProcessCluster } from '../../support/processes/cluster.js';
import { acquireOf } from '../../core/replica/helpers.js';
import { samplesOf } from '../../support/samples.js';
import { until } from '../../support/until.js';
import { startPrometheus } from './prometheus-server.js';
import { tool } from './tool.js';

const FILE = 'cluster/prometheus.yml';
const ALERT_TESTS = 'test/suites/deploy/alerts.test.yml';
const ALERTS = readFileSync('cluster/monitoring/alerts.yml', 'utf8');
const METRIC_DOCS = readFileSync('docs/metrics.md', 'utf8');
const DASHBOARD = JSON.parse(readFileSync('cluster/monitoring/dashboard.json', 'utf8')) as {
  readonly templating: { readonly list: readonly { readonly query: string }[] };
  readonly panels: readonly {
    readonly targets?: readonly { readonly expr: string; readonly legendFormat: string }[];
  }[];
};

describe(FILE, () => {
  it('is accepted by promtool', (context) => {
    const { status, said } = tool(context, 'promtool', 'prometheus')(['check', 'config', FILE]);
    expect(status, said).toBe(0);
  });

  it('names the HTTP ports of the local cluster', () => {
    const addresses = [1, 2, 3].map(
      (node) => loadConfig({ file: `cluster/local/node${node}.json`, environment: {}, flags: {} }).httpAddress,
    );
    expect(readFileSync(FILE, 'utf8').match(/[\d.]+:\d+/g)).toEqual(addresses);
  });
});

describe('the alert rules', () => {
  const names = (text: string, pattern: RegExp) => [...text.matchAll(pattern)].map(([, name]) => name);
  const alerts = names(ALERTS, /- alert: (\w+)/g);

  it('stay silent and fire as their tests expect', (context) => {
    const { status, said } = tool(context, 'promtool', 'prometheus')(['test', 'rules', ALERT_TESTS]);
    expect(status, said).toBe(0);
  });

  it('each have a test', () => {
    const tested = names(readFileSync(ALERT_TESTS, 'utf8'), /- alertname: (\w+)/g);
    expect([...new Set(tested)]).toEqual(alerts);
  });

  it('name only errors that exist', () => {
    const reasons = names(ALERTS, /result[=!]~"(.+?)"/g)
      .join('|')
      .split('|');
    expect(['OK', 'CANCELLED', ...Object.keys(ERRORS)]).toEqual(expect.arrayContaining(reasons));
  });
});

describe('/metrics of a leader that has granted a lease', () => {
  let cluster: ProcessCluster;
  let contentType: string | null;
  let text: string;

  beforeAll(async () => {
    cluster = await ProcessCluster.create({
      nodes: 2,
      config: { monitoredDomains: ['job every=1d hold=1h vacancy=1m'] },
    });
    // The nodes get certificates so that the metrics include their gauges.
    const certs = `${cluster.nodes[0]?.dataDir ?? ''}-certs`;
    const names = cluster.nodes.flatMap(({ name }) => ['--node', `${name}=127.0.0.1`]);
    execFileSync(process.execPath, ['dist/cli/main.js', 'cert', '--dir', certs, ...names]);
    for (const node of cluster.nodes) {
      await cluster.configure(node, {
        peerCertFile: `${certs}/${node.name}/peer.pem`,
        peerKeyFile: `${certs}/${node.name}/peer-key.pem`,
        peerCaFile: `${certs}/${node.name}/peer-ca.pem`,
      });
      cluster.start(node);
    }
    const node = await cluster.untilLeader();
    await cluster.callUntilSuccess(node, acquireOf('secret-name', { ttlMs: 600_000 }));
    await cluster.call(node, acquireOf('secret-name', { ttlMs: 1 })).catch(() => undefined);
    await until('the event loop to be measured', async () => {
      const response = await fetch(`http://${node.httpAddress}/metrics`);
      contentType = response.headers.get('content-type');
      text = await response.text();
      return (samplesOf(text)['event_loop_delay_seconds_count'] ?? 0) > 0;
    });
  }, 120_000);

  afterAll(() => cluster[Symbol.asyncDispose]());

  it('shows the grant and its fsync, but not the domain', () => {
    expect(samplesOf(text)).toMatchObject({ 'role{role="leader"}': 1, grants_total: 1, leases: 1 });
    expect(samplesOf(text)['fsync_seconds_sum']).toBeGreaterThan(0);
    expect(text).not.toContain('secret-name');
  });

  it('is in the Prometheus text format and passes promtool without a warning', (context) => {
    expect(contentType).toContain('text/plain; version=0.0.4');
    expect(tool(context, 'promtool', 'prometheus')(['check', 'metrics'], text)).toEqual({ status: 0, said: '' });
  });

  it('has the names and types of the table in docs/metrics.md, and no others', () => {
    const served = [...text.matchAll(/^# HELP (\w+) .+\n# TYPE \w+ (\w+)$/gm)].map((found) => found.slice(1));
    const rows = METRIC_DOCS.matchAll(/^\| `((?:fencepost|process)_\w+)\S* +\| (\w+) +\|/gm);
    expect([...rows].map((row) => row.slice(1)).sort()).toEqual(served.sort());
  });

  it('gives data to every query of the dashboard, and to every metric of the alert rules', async (context) => {
    tool(context, 'prometheus', 'prometheus');
    await using prometheus = await startPrometheus(cluster.nodes.map(({ httpAddress }) => httpAddress));
    // A rate needs two samples.
    const scraped = async () => (await prometheus.query('rate(fencepost_term[1m])').catch(() => [])).length === 2;
    await until('two scrapes of both nodes', scraped);
    const query = (expression: string) =>
      prometheus.query(
        expression.replaceAll('$job', 'fencepost').replaceAll('$namespace', '.*').replaceAll('$__rate_interval', '1m'),
      );
    const targets = DASHBOARD.panels.flatMap((panel) => panel.targets ?? []);
    expect(targets).not.toEqual([]);
    for (const { expr, legendFormat } of targets) {
      const [first] = await query(expr);
      expect(first, expr).toBeDefined();
      for (const [, label = ''] of legendFormat.matchAll(/{{(\w+)}}/g)) expect(first, expr).toHaveProperty(label);
    }
    // A healthy cluster fires no alert, so only the selectors can be checked. The reasons are checked above. A
    // schedule has a series only while it has a problem.
    const rules = ALERTS.replace(/result[=!]~".+?"/g, 'result!="OK"');
    const variables = DASHBOARD.templating.list.map((variable) => variable.query).join();
    for (const [selector] of (rules + variables).matchAll(
      /\b(?:fencepost_(?!outbox|schedule_problem)\w+|process_\w+|up(?={))(?:{.+?})?/g,
    ))
      expect(await query(selector), selector).not.toEqual([]);
  });
});
