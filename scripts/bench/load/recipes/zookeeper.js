/**
 * ZooKeeper through `node-zookeeper-client`. A lock is an ephemeral node, and its token is the zxid of the create. The
 * response carries that zxid. This library does not expose it, but others do, so the recipe adds no read for it.
 */
import { once } from 'node:events';
import { promisify } from 'node:util';
import { requireLibrary } from '../../libraries.js';
import { TTL_MS } from './recipe.js';

const { createClient, CreateMode, Exception } = requireLibrary('node-zookeeper-client');

/**
 * @param {string} address
 * @returns {Promise<import('./recipe.js').Recipe>}
 */
export async function open(address) {
  // The default delay between two connection attempts would add up to a second to a failover.
  const client = createClient(address, { sessionTimeout: TTL_MS, spinDelay: 10 });
  client.connect();
  await once(client, 'connected');
  const create = promisify(client.create.bind(client));
  const remove = promisify(client.remove.bind(client));
  const mkdirp = promisify(client.mkdirp.bind(client));
  const getChildren = promisify(client.getChildren.bind(client));
  const pathOf = (/** @type {string} */ name) => `/${name.replaceAll('/', '-')}`;
  /** @type {Map<string, Promise<unknown>>} */
  const parents = new Map();

  /** @param {string} path */
  function untilDeleted(path) {
    return new Promise((done, fail) => {
      client.getData(path, done, (/** @type {any} */ error) => {
        if (error?.code === Exception.NO_NODE) done(undefined);
        else if (error) fail(error);
      });
    });
  }

  return {
    async acquire(name) {
      const path = await create(pathOf(name), CreateMode.EPHEMERAL);
      return { release: () => remove(path) };
    },
    // This is the lock of ZooKeeper's recipes and of Curator: each waiter watches the node before its own.
    async queue(name) {
      const parent = pathOf(name);
      if (!parents.has(parent)) parents.set(parent, mkdirp(parent));
      await parents.get(parent);
      const path = await create(`${parent}/lock-`, CreateMode.EPHEMERAL_SEQUENTIAL);
      for (;;) {
        const children = (await getChildren(parent)).sort();
        const earlier = children[children.indexOf(path.slice(parent.length + 1)) - 1];
        if (earlier === undefined) return { release: () => remove(path) };
        await untilDeleted(`${parent}/${earlier}`);
      }
    },
    close: async () => client.close(),
  };
}
