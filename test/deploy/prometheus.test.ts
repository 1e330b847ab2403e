import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { beforeAll, describe, expect, it } from 'vitest';
import { loadConfig } from '../../src/node/config/load.js';
import { ProcessCluster, until } from '../process/cluster.js';
import { acquireOf } from '../replica/helpers.js';
import { samplesOf } from '../support/samples.js';
import { tool } from './tool.js';

const FILE = 'cluster/prometheus.yml';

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

describe('/metrics of a node that has granted a lease', () => {
  let contentType: string | null;
  let text: string;

  beforeAll(async () => {
    await using cluster = await ProcessCluster.create({ nodes: 1 });
    const [node] = cluster.nodes;
    if (node === undefined) throw new Error('a node expected');
    // The node gets certificates so that the metrics include their gauges.
    const certs = `${node.dataDir}-certs`;
    execFileSync(process.execPath, ['dist/cli/main.js', 'cert', '--dir', certs, '--node', 'n1=127.0.0.1']);
    await cluster.configure(node, {
      peerCertFile: `${certs}/n1/peer.pem`,
      peerKeyFile: `${certs}/n1/peer-key.pem`,
      peerCaFile: `${certs}/n1/peer-ca.pem`,
    });
    cluster.start(node);
    await cluster.callUntilSuccess(node, acquireOf('secret-name', { ttlMs: 600_000 }));
    await until('the event loop to be measured', async () => {
      const response = await fetch(`http://${node.httpAddress}/metrics`);
      contentType = response.headers.get('content-type');
      text = await response.text();
      return (samplesOf(text)['event_loop_delay_seconds_count'] ?? 0) > 0;
    });
  }, 120_000);

  it('shows the grant and its fsync, but not the domain', () => {
    expect(samplesOf(text)).toMatchObject({ 'role{role="leader"}': 1, grants_total: 1, leases: 1 });
    expect(samplesOf(text)['fsync_seconds_sum']).toBeGreaterThan(0);
    expect(text).not.toContain('secret-name');
  });

  it('is in the Prometheus text format and passes promtool without a warning', (context) => {
    expect(contentType).toContain('text/plain; version=0.0.4');
    expect(tool(context, 'promtool', 'prometheus')(['check', 'metrics'], text)).toEqual({ status: 0, said: '' });
  });

  it('has the names, types and meanings of the table in docs/operations/monitoring.md, and no others', () => {
    const served = [...text.matchAll(/^# HELP (\w+) (.+)\n# TYPE \w+ (\w+)$/gm)].map(([, name, help, type]) => [
      name,
      type,
      help,
    ]);
    const rows = readFileSync('docs/operations/monitoring.md', 'utf8').matchAll(
      /^\| `(fencepost_\w+)\S* +\| (\w+) +\| (.+?) +\|$/gm,
    );
    expect([...rows].map((row) => row.slice(1)).sort()).toEqual(served.sort());
  });
});
