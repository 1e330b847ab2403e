/** One MinIO for a suite, with a new prefix for each test. */
import { afterAll, beforeAll, beforeEach } from 'vitest';
import type { FurtherMethods } from '../../../src/guard/s3/client.js';
import { type S3Client, s3Fence, type S3Fence } from '../../../src/guard/s3/index.js';
import { MINIO, openS3, type S3, type S3Location, type S3Store } from '../../support/third-party/s3.js';

export class MinioFixture {
  s3!: S3;
  place!: S3Location;

  /** Registers the hooks of the enclosing suite. */
  constructor() {
    let store: S3Store;
    beforeAll(async () => {
      store = await MINIO.start();
      if (openS3 !== undefined) this.s3 = openS3(store.place().config) satisfies FurtherMethods;
    });
    beforeEach(() => {
      this.place = store.place();
    });
    afterAll(async () => {
      this.s3.destroy();
      await store[Symbol.asyncDispose]();
    });
  }

  /** Creates a guard whose client has some methods replaced. */
  guard(replaced: Partial<S3Client & FurtherMethods> = {}): S3Fence {
    return s3Fence(Object.assign(Object.create(this.s3) as S3Client, replaced), this.place);
  }

  at(key: string): { Bucket: string; Key: string } {
    return { Bucket: this.place.bucket, Key: key };
  }

  /** Returns the first 1 000 keys, without manifests. */
  async keys(prefix = this.place.prefix): Promise<string[]> {
    const { Contents: all = [] } = await this.s3.listObjectsV2({ Bucket: this.place.bucket, Prefix: prefix });
    return all.flatMap(({ Key: key }) => key ?? []).filter((key) => !key.endsWith('manifest.json'));
  }

  /** Returns the keys of the unfinished multipart uploads. */
  async uploads(): Promise<string[]> {
    const { Uploads: all = [] } = await this.s3.listMultipartUploads({ Bucket: this.place.bucket });
    return all.flatMap(({ Key: key }) => key ?? []).filter((key) => key.startsWith(this.place.prefix));
  }
}
