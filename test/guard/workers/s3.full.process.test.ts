/** Runs the stale-holder scenario on S3. The workers connect directly, with the real AWS client. */
import { describe, it } from 'vitest';
import { s3Fence } from '../../../src/guard/s3/index.js';
import { openS3, S3_STORES, type S3Kind } from '../../support/third-party/s3.js';
import { describeStaleHolder } from './frame.js';
import type { RunningResource } from './resource.js';
import { withoutS3Guard } from './s3.js';

async function startS3(kind: S3Kind, open: NonNullable<typeof openS3>): Promise<RunningResource> {
  const store = await kind.start();
  const place = store.place();
  const client = open(place.config);
  return {
    where: { kind: 's3', place },
    async read() {
      const guarded = await s3Fence(client, place).read('guarded', 'text');
      return guarded === undefined ? withoutS3Guard(place).read() : new TextDecoder().decode(guarded);
    },
    async [Symbol.asyncDispose]() {
      client.destroy();
      await store[Symbol.asyncDispose]();
    },
  };
}

for (const kind of S3_STORES) {
  const open = openS3;
  if (open !== undefined && kind.isHere) describeStaleHolder(kind.name, () => startS3(kind, open));
  else
    describe(kind.name, () => {
      it.skip('a worker that was paused past its TTL');
    });
}
