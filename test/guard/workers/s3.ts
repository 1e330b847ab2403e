/** A worker's access to one string in S3, with or without the guard. */
import { outcomeOf } from '../../../src/guard/core/fenced.js';
import { s3Fence } from '../../../src/guard/s3/index.js';
import { openS3, type S3, type S3Location } from '../../support/third-party/s3.js';
import type { Connection } from './resource.js';

const NAME = 'text';

export function throughS3Guard(place: S3Location): Connection {
  const fence = s3Fence(clientOf(place), place);
  let opened = '';
  return {
    async open(lease) {
      opened = lease.domain;
      return (await outcomeOf(fence.fenced(lease, () => undefined))).status;
    },
    read: async () => new TextDecoder().decode(await fence.read(opened, NAME)),
    write: async (lease, value) => (await outcomeOf(fence.fenced(lease, (data) => data.put(NAME, value)))).status,
  };
}

export function withoutS3Guard(place: S3Location): Connection {
  const s3 = clientOf(place);
  const where = { Bucket: place.bucket, Key: `${place.prefix}${NAME}` };
  return {
    open: () => Promise.resolve('applied'),
    async read() {
      try {
        return (await (await s3.getObject(where)).Body?.transformToString()) ?? '';
      } catch (error) {
        if (error instanceof Error && error.name === 'NoSuchKey') return '';
        throw error;
      }
    },
    async write(_, value) {
      await s3.putObject({ ...where, Body: value });
      return 'applied';
    },
  };
}

function clientOf({ config }: S3Location): S3 {
  if (openS3 === undefined) throw new Error('the S3 client is missing: npm ci --prefix test/support/third-party');
  return openS3(config);
}
