/**
 * S3-compatible stores for tests, all reached through the real AWS client. The fake in this folder is always used. A
 * real endpoint is also used if the environment names one, with a bucket that the tests may write to:
 *
 *     FENCEPOST_TEST_S3_ENDPOINT    https://s3.eu-central-1.amazonaws.com
 *     FENCEPOST_TEST_S3_BUCKET      my-tests
 *     AWS_REGION, AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, AWS_SESSION_TOKEN   as for every AWS client
 */
import { randomUUID } from 'node:crypto';
import { createRequire } from 'node:module';
import { resolve } from 'node:path';
import type * as sdk from '@aws-sdk/client-s3';
import { S3Fake } from './s3-fake.js';

export type { S3 } from '@aws-sdk/client-s3';

/** The location of a test's objects. It is serialisable as JSON. */
export interface S3Location {
  readonly config: sdk.S3ClientConfig;
  readonly bucket: string;
  /** A unique key prefix, under which no object exists yet. */
  readonly prefix: string;
}

/** A store that tests run on. */
export interface S3Kind {
  readonly name: string;
  readonly start: () => Promise<AsyncDisposable & { readonly place: () => S3Location }>;
}

const { FENCEPOST_TEST_S3_ENDPOINT: ENDPOINT, FENCEPOST_TEST_S3_BUCKET: BUCKET = '' } = process.env;
/** Resolved from the working directory (the repository's root), so that it also works in bundled programs. */
const require = createRequire(resolve('test/servers/package.json'));

/** Creates an AWS S3 client. Undefined if the SDK is not installed (`npm ci --prefix test/servers`). */
export const openS3: ((config: sdk.S3ClientConfig) => sdk.S3) | undefined = opener();

/** The fake, then the real endpoint if one is configured. An unconfigured endpoint is omitted rather than skipped. */
export const S3_STORES: readonly S3Kind[] = [
  { name: 'S3, a fake', start: startFake },
  ...(ENDPOINT === undefined ? [] : [{ name: `S3 at ${ENDPOINT}`, start: () => Promise.resolve(named(ENDPOINT)) }]),
];

/** Returns a new location in the fake at `url`. */
export function fakePlace(url: string): S3Location {
  const credentials = { accessKeyId: 'test', secretAccessKey: 'test' };
  const config = { endpoint: url, region: 'us-east-1', forcePathStyle: true, credentials };
  return { config, bucket: S3Fake.BUCKET, prefix: `${randomUUID()}/` };
}

async function startFake(): Promise<AsyncDisposable & { readonly place: () => S3Location }> {
  const fake = await S3Fake.start();
  return { place: () => fakePlace(fake.url), [Symbol.asyncDispose]: () => fake[Symbol.asyncDispose]() };
}

function named(endpoint: string): AsyncDisposable & { readonly place: () => S3Location } {
  return {
    place: () => ({
      config: { endpoint, forcePathStyle: true },
      bucket: BUCKET,
      prefix: `fencepost-test/${randomUUID()}/`,
    }),
    [Symbol.asyncDispose]: () => Promise.resolve(),
  };
}

function opener(): ((config: sdk.S3ClientConfig) => sdk.S3) | undefined {
  try {
    const { S3 } = require('@aws-sdk/client-s3') as typeof sdk;
    return (config) => new S3(config);
  } catch {
    return undefined;
  }
}
