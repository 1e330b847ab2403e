/** Redis through `ioredis`. One script sets the key and increments the token, and another compares and deletes. */
import { randomUUID } from 'node:crypto';
import { requireLibrary } from '../../libraries.js';
import { TTL_MS } from './recipe.js';

const { Redis } = requireLibrary('ioredis');

/** The keys are the lock, the token counter and the queue. The argument is the owner. */
const TAKE = `if redis.call('SET', KEYS[1], ARGV[1], 'NX', 'PX', ${TTL_MS}) then return redis.call('INCR', KEYS[2]) end`;
const IF_OWNER = `if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 0 end`;
const SCRIPTS = {
  take: { numberOfKeys: 2, lua: TAKE },
  free: { numberOfKeys: 1, lua: `${IF_OWNER} return redis.call('DEL', KEYS[1])` },
  takeOrQueue: { numberOfKeys: 3, lua: `${TAKE} redis.call('RPUSH', KEYS[3], ARGV[1])` },
  handOff: {
    numberOfKeys: 3,
    lua: `${IF_OWNER}
      local waiter = redis.call('LPOP', KEYS[3])
      if not waiter then return redis.call('DEL', KEYS[1]) end
      redis.call('SET', KEYS[1], waiter, 'PX', ${TTL_MS})
      return redis.call('PUBLISH', 'granted', waiter .. ' ' .. redis.call('INCR', KEYS[2]))`,
  },
};

/**
 * @param {string} address
 * @returns {Promise<import('./recipe.js').Recipe>}
 */
export async function open(address) {
  const client = new Redis(`redis://${address}`, { enableAutoPipelining: true, scripts: SCRIPTS });
  const subscriber = new Redis(`redis://${address}`);
  /** @type {Map<string | undefined, (token: unknown) => void>} */
  const waiters = new Map();
  subscriber.on('message', (/** @type {string} */ _channel, /** @type {string} */ message) => {
    const [owner, token] = message.split(' ');
    waiters.get(owner)?.(token);
  });
  await subscriber.subscribe('granted');
  return {
    async acquire(name) {
      const owner = randomUUID();
      if ((await client.take(name, 'token', owner)) === null) throw new Error(`${name} is held`);
      return { release: () => client.free(name, owner) };
    },
    // Like the fair lock of Redisson, this keeps the waiters in a list and wakes the next one with a message.
    async queue(name) {
      const owner = randomUUID();
      const args = [name, 'token', `${name}/queue`, owner];
      const granted = new Promise((done) => waiters.set(owner, done));
      if ((await client.takeOrQueue(...args)) === null) await granted;
      waiters.delete(owner);
      return { release: () => client.handOff(...args) };
    },
    close: () => Promise.all([client.quit(), subscriber.quit()]),
  };
}
