import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freeAddress } from '../../../src/testing/processes/ports.js';
import { Child } from '../../support/processes/child.js';

/** A Prometheus server on a free port. Use with `await using`. */
export interface Prometheus extends AsyncDisposable {
  /** Returns the labels of each series in the result. Rejects for an invalid query, or before the server listens. */
  query(expression: string): Promise<Record<string, string>[]>;
}

/** Starts a server that scrapes `targets` as the job `fencepost`, five times a second. */
export async function startPrometheus(targets: readonly string[]): Promise<Prometheus> {
  const home = await mkdtemp(join(tmpdir(), 'fencepost-prometheus-'));
  const address = await freeAddress();
  const job = { job_name: 'fencepost', scrape_interval: '200ms', static_configs: [{ targets }] };
  await writeFile(join(home, 'config.yml'), JSON.stringify({ scrape_configs: [job] }));
  const flags = ['--config.file=config.yml', '--storage.tsdb.path=data', `--web.listen-address=${address}`];
  const child = new Child('prometheus', flags, { cwd: home });
  return {
    query: async (expression) => {
      const response = await fetch(`http://${address}/api/v1/query?query=${encodeURIComponent(expression)}`);
      if (!response.ok) throw new Error(`${expression}: ${await response.text()}`);
      const { data } = (await response.json()) as { data: { result: { metric: Record<string, string> }[] } };
      return data.result.map(({ metric }) => metric);
    },
    [Symbol.asyncDispose]: async () => {
      await child.kill();
      await rm(home, { recursive: true, force: true });
    },
  };
}
