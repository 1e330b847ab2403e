/**
 * etcd through `etcd3`. All locks share one session lease, so a lock costs one transaction and one delete. The token is
 * the key's create revision.
 */
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { requireLibrary } from '../../libraries.js';
import { TTL_MS } from './recipe.js';

const { Etcd3, Range } = requireLibrary('etcd3');

/** Replaces the library's circuit breaker, which would add five seconds to a failover. */
const DIRECT = { execute: (/** @type {() => unknown} */ call) => call() };

/**
 * @param {string} address
 * @returns {Promise<import('./recipe.js').Recipe>}
 */
export async function open(address) {
  const client = new Etcd3({
    hosts: address,
    faultHandling: { host: () => DIRECT, global: DIRECT },
    grpcOptions: { 'grpc.enable_http_proxy': 0 },
  });
  const session = client.lease(TTL_MS / 1_000);
  const lease = await session.grant();

  /**
   * @param {string} name
   * @param {object[]} reads further operations of the transaction
   */
  async function create(name, reads = []) {
    const key = Buffer.from(name);
    const { succeeded, header, responses } = await client.kv.txn({
      compare: [{ key, target: 'Create', result: 'Equal', create_revision: 0 }],
      success: [{ request_put: { key, lease } }, ...reads],
    });
    if (!succeeded) throw new Error(`${name} is held`);
    return { token: header.revision, responses, release: () => client.kv.deleteRange({ key }) };
  }

  /** @param {{ header: { revision: string }, kvs: { key: Buffer }[] }} found the read that returned the key */
  async function untilDeleted({ header, kvs }) {
    const watcher = client.watch().key(kvs[0]?.key).startRevision(header.revision).watcher();
    await once(watcher, 'delete');
    // The lock does not wait for the end of the watch.
    watcher.cancel().catch(() => {});
  }

  return {
    acquire: (name) => create(name),
    // This is the algorithm of etcd's own `concurrency.Mutex`: each waiter watches the key that was created before its own.
    async queue(name) {
      const { start: key, end: range_end } = Range.prefix(`${name}/`);
      const oneKey = { key, range_end, limit: 1, sort_target: 'Create' };
      const lock = await create(`${name}/${randomUUID()}`, [{ request_range: { ...oneKey, sort_order: 'Ascend' } }]);
      if (lock.responses[1].response_range.kvs[0].create_revision === lock.token) return lock;
      for (;;) {
        const earlier = await client.kv.range({ ...oneKey, sort_order: 'Descend', max_create_revision: lock.token - 1 });
        if (earlier.kvs.length === 0) return lock;
        await untilDeleted(earlier);
      }
    },
    async close() {
      await session.revoke();
      client.close();
    },
  };
}
