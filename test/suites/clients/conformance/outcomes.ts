import { expect } from 'vitest';
import type { ProcessCluster } from '../../../support/processes/cluster.js';
import { firstEnd } from '../../../support/processes/history.js';
import type { Stage } from './stage.js';

const HOUR_MS = 3_600_000;

/** The history tells good work from work that failed or hung, and never has the text of an error. */
export async function outcomes({ adapter, domain: base }: Stage, cluster: ProcessCluster): Promise<void> {
  const terms = { ttlMs: HOUR_MS };
  await adapter.release(await adapter.hold(`${base}/good`, HOUR_MS));
  adapter.send('acquire', { ...terms, domain: `${base}/hung`, waitMs: 0, progressTimeoutMs: 200 });
  adapter.send('failingWork', { ...terms, domains: [`${base}/first`, `${base}/second`] });
  adapter.send('staleLeader', { ...terms, domain: `${base}/leader` });
  adapter.send('finish', {});

  const working = adapter.send('group', { ...terms, name: `${base}/stopped`, shards: 1 });
  const failing = adapter.send('group', { ...terms, name: `${base}/broken`, shards: 1, work: 'fails' });
  await adapter.until('the work', () => adapter.events(working)[0]);
  await adapter.until('the failure', () => adapter.stderr.includes('the work failed'));
  for (const { id } of [working, failing]) adapter.send('cancel', { target: id });

  const notes = {
    good: '',
    hung: 'progress timeout',
    first: 'failed',
    second: 'failed',
    leader: 'failed',
    'stopped/shards': '',
    'broken/shards': 'failed',
  };
  for (const [name, note] of Object.entries(notes))
    expect(await firstEnd(cluster, `${base}/${name}`), name).toEqual(['released', note]);
}
