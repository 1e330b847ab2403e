import type { TenureView } from '../../../src/base/history.js';
import { until } from '../until.js';
import type { ProcessCluster } from './cluster.js';

const NO_FILTER = { prefix: '', sinceUnixMs: 0, untilUnixMs: 0, token: 0, pageSize: 100, pageToken: '' };

/** Waits until the first lease of `domain` has ended, and returns its reason and its note. */
export async function firstEnd(cluster: ProcessCluster, domain: string): Promise<readonly string[]> {
  let tenures: readonly TenureView[] = [];
  await until(`the end of ${domain}`, async () => {
    ({ tenures } = (await cluster.call(cluster.node(), { type: 'getHistory', domain, ...NO_FILTER })).answer);
    return tenures.some(({ endedRevision }) => endedRevision > 0);
  });
  return tenures.slice(-1).flatMap(({ reason, note }) => [reason, note]);
}
