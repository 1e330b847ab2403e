import { join } from 'node:path';
import type * as guard from 'fencepost/guard/redis';
import { outcomeOf } from '../../../../src/guard/core/fenced.js';
import { newIoredis, REDIS_MISSING, RedisServer } from '../../../support/third-party/redis.js';
import { readJson, type StoreKind, writeJson } from './store.js';

const FILE = 'keys.json';

/** Strings and hashes, by key. */
type Keys = Record<string, string | Record<string, string>>;

/** The fixture lists every key. Unlike an RDB file, it loads into any version of the server. */
export const redis: StoreKind = {
  name: 'redis',
  missing: REDIS_MISSING,
  async start(build) {
    const { redisFence } = build.load('fencepost/guard/redis') as typeof guard;
    const server = await RedisServer.start();
    const client = newIoredis(server.port);
    await client.connect();
    return {
      create: () => Promise.resolve(),
      async save(folder) {
        const keys: Keys = {};
        for (const key of (await client.keys('*')).sort()) {
          // HGETALL fails on any third type, so no key is dropped silently.
          keys[key] =
            (await client.type(key)) === 'string' ? ((await client.get(key)) ?? '') : await client.hgetall(key);
        }
        await writeJson(join(folder, FILE), keys);
      },
      async restore(folder) {
        for (const [key, value] of Object.entries((await readJson(join(folder, FILE))) as Keys)) {
          await (typeof value === 'string' ? client.set(key, value) : client.hset(key, value));
        }
      },
      guards() {
        const fence = redisFence(client);
        return Promise.resolve([
          {
            layout: 'domain',
            write: (lease, value) => outcomeOf(fence.fenced(lease, [['SET', `{${lease.domain}}:stock`, value]])),
            read: (domain) => client.get(`{${domain}}:stock`),
          },
        ]);
      },
      async [Symbol.asyncDispose]() {
        client.disconnect();
        await server[Symbol.asyncDispose]();
      },
    };
  },
};
