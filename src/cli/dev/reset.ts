/** Frees a test cluster of what one test has left behind, so that the next test can use the same domains. */
import { MAX_PAGE_SIZE } from '../../base/limits.js';
import type { Cluster } from '../connection/cluster.js';

const NOTE = 'reset by a test';

/**
 * Ends every lease, minimum hold and cool-down. It makes only one pass, because a running candidate of an election would
 * acquire its domain again for ever.
 */
export async function reset(cluster: Cluster): Promise<void> {
  let after = '';
  do {
    const { answer } = await cluster.call({
      type: 'list',
      prefix: '',
      pageSize: MAX_PAGE_SIZE,
      after,
      freshness: 'linearizable',
    });
    for (const { domain, lease } of answer.domains) {
      if (lease !== undefined) await cluster.call({ type: 'forceRelease', domain, token: lease.token, note: NOTE });
      // The lease may have expired since the page was read, and then its cool-down has begun.
      const { answer: now, header } = await cluster.call({ type: 'get', domain, freshness: 'linearizable' });
      if (now.lease === undefined && now.coolDownLeftMs > 0 && header !== undefined)
        await cluster.call({ type: 'forceRelease', domain, token: header.revision, note: NOTE, coolDown: true });
    }
    after = answer.next;
  } while (after !== '');
}
