import { join } from 'node:path';
import type * as guard from 'fencepost/guard/s3';
import { outcomeOf } from '../../../../src/guard/core/fenced.js';
import { keysOf, MINIO, openS3 } from '../../../support/third-party/s3.js';
import { readJson, type StoreKind, writeJson } from './store.js';

const FILE = 'objects.json';
/** Throws on an object that is not UTF-8, which the fixture could not hold. */
const decoder = new TextDecoder('utf-8', { fatal: true });

/** The fixture lists every object of the bucket. The store is MinIO, behind the real client. */
export const s3: StoreKind = {
  name: 's3',
  missing: MINIO.isHere ? undefined : MINIO.name,
  async start(build) {
    if (openS3 === undefined) throw new Error(MINIO.name);
    const { s3Fence } = build.load('fencepost/guard/s3') as typeof guard;
    const server = await MINIO.start();
    const { config, bucket } = server.place();
    const client = openS3(config);
    return {
      create: () => Promise.resolve(),
      async save(folder) {
        const objects: Record<string, string> = {};
        for (const key of await keysOf(client, bucket)) {
          const { Body } = await client.getObject({ Bucket: bucket, Key: key });
          objects[key] = decoder.decode(await Body?.transformToByteArray());
        }
        await writeJson(join(folder, FILE), objects);
      },
      async restore(folder) {
        const objects = (await readJson(join(folder, FILE))) as Record<string, string>;
        for (const [key, body] of Object.entries(objects))
          await client.putObject({ Bucket: bucket, Key: key, Body: body });
      },
      guards() {
        const fence = s3Fence(client, { bucket, prefix: 'shop/' });
        return Promise.resolve([
          {
            layout: 'domain',
            write: (lease, value) => outcomeOf(fence.fenced(lease, (data) => data.put('stock.txt', value))),
            read: async (domain) => decoder.decode(await fence.read(domain, 'stock.txt')),
          },
        ]);
      },
      async [Symbol.asyncDispose]() {
        client.destroy();
        await server[Symbol.asyncDispose]();
      },
    };
  },
};
