/**
 * etcd through `etcd3`. All locks share one session lease, so a lock costs one transaction and one delete. The token is
 * the key's create revision.
 */
import { randomUUID } from 'node:crypto';
import { EventEmitter, once } from 'node:events';
import { requireLibrary } from '../../libraries.js';
import { TTL_MS } from './recipe.js';

const { Etcd3, Range } = requireLibrary('etcd3');

const QUEUES = 'queues/';

/** Replaces the library's circuit breaker, which would add five seconds to a failover. */
const DIRECT = { execute: async (/** @type {() => unknown} */ call) => call() };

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

  /** @type {Promise<Deletions> | undefined} */
  let watching;

  return {
    acquire: (name) => create(name),
    // This is the algorithm of etcd's own `concurrency.Mutex`: each waiter waits for the key before its own.
    async queue(name) {
      const deletions = await (watching ??= watchDeletions(client));
      const prefix = `${QUEUES}${name}/`;
      const { start: key, end: range_end } = Range.prefix(prefix);
      const oneKey = { key, range_end, limit: 1, sort_target: 'Create' };
      const lock = await create(prefix + randomUUID(), [{ request_range: { ...oneKey, sort_order: 'Ascend' } }]);
      if (lock.responses[1].response_range.kvs[0].create_revision === lock.token) return lock;
      for (;;) {
        const { kvs } = await client.kv.range({
          ...oneKey,
          sort_order: 'Descend',
          max_create_revision: lock.token - 1,
        });
        if (kvs.length === 0) return lock;
        await deletions.of(String(kvs[0].key));
      }
    },
    async close() {
      (await watching)?.stop();
      await session.revoke();
      client.close();
    },
  };
}

/** @typedef {{ of(key: string): Promise<unknown>, stop(): void }} Deletions */

/**
 * Opens one watch for all waiters. A watch per waiter would have to start at a past revision, and etcd serves such
 * watches only every 100 ms.
 * @param {any} client
 * @returns {Promise<Deletions>}
 */
async function watchDeletions(client) {
  const stream = await client.watchClient.watch();
  const { start: key, end: range_end } = Range.prefix(QUEUES);
  stream.write({ create_request: { key, range_end, filters: ['NOPUT'] } });
  await once(stream, 'data');
  // A deletion may arrive before its waiter has read the key's name.
  const deleted = new Set();
  const signals = new EventEmitter().setMaxListeners(0);
  stream.on('data', (/** @type {{ events: { kv: { key: Buffer } }[] }} */ { events }) => {
    for (const { kv } of events) if (!signals.emit(String(kv.key))) deleted.add(String(kv.key));
  });
  return {
    of: async (name) => deleted.delete(name) || once(signals, name),
    stop() {
      // The library would treat the cancellation as a failed connection.
      stream.removeAllListeners('error').on('error', () => {});
      stream.cancel();
    },
  };
}
