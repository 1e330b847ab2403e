/** Runs the conformance kit through the real client, on each store of `test/support/third-party/s3.ts`. */
import { afterAll, beforeAll, describe } from 'vitest';
import type { Between, GuardedStore, GuardSubject } from '../../../src/guard/conformance/index.js';
import { type FencedLease, type S3Client, s3Fence, type Outcome, type S3Work } from '../../../src/guard/s3/index.js';
import { openS3, type S3, S3_STORES, type S3Location } from '../../support/third-party/s3.js';
import { OBSERVED, observed } from '../outcomes.js';
import { builtModule, killMidOperation } from '../killed.js';
import { describeConformance } from '../suite.js';

/** A round takes about a hundred requests, and the client signs and checks each one. */
const ROUNDS = 200;

function put(item: string, value: string, between?: Between): S3Work<void> {
  return async (data) => {
    await between?.();
    await data.put(item, value);
  };
}

/** Returns a client that applies the next conditional overwrite but loses its response. */
function losing(s3: S3): S3Client {
  let isLost = false;
  return {
    getObject: (input) => s3.getObject(input),
    deleteObject: (input) => s3.deleteObject(input),
    async putObject(input) {
      await s3.putObject(input);
      if (isLost || input.IfMatch === undefined || input.Key.includes('fencepost-probe')) return;
      isLost = true;
      throw Object.assign(new Error('read ECONNRESET'), { code: 'ECONNRESET' });
    },
  };
}

function create(open: NonNullable<typeof openS3>, { config, bucket, prefix }: S3Location): GuardedStore {
  const guardOn = (client: S3Client) => s3Fence(client, { ...OBSERVED, bucket, prefix });
  let s3 = open(config);
  let fence = guardOn(s3);
  const write = (lease: FencedLease, item: string, value: string, between?: Between): Promise<Outcome<void>> =>
    observed(() => fence.fenced(lease, put(item, value, between)));
  return {
    open: (lease) => observed(() => fence.fenced(lease, () => undefined)),
    write,
    async read(domain, item) {
      const body = await fence.read(domain, item);
      return body && new TextDecoder().decode(body);
    },
    close() {
      s3.destroy();
      return Promise.resolve();
    },
    remove: (lease, item) =>
      observed(() =>
        fence.fenced(lease, (data) => {
          data.delete(item);
        }),
      ),
    async writeAndCrash(lease, item, value) {
      const script = `
        import { writeSync } from 'node:fs';
        import { createRequire } from 'node:module';
        import { resolve } from 'node:path';
        import { s3Fence } from '${builtModule('guard/s3/index.js')}';
        const [place, lease, item, value] = process.argv.slice(1);
        const { config, ...where } = JSON.parse(place);
        const { S3 } = createRequire(resolve('test/support/third-party/package.json'))('@aws-sdk/client-s3');
        const { token, ...rest } = JSON.parse(lease);
        await s3Fence(new S3(config), where).fenced({ ...rest, token: BigInt(token) }, async (data) => {
          await data.put(item, value);
          writeSync(1, 'checked');
          Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
        });`;
      const text = JSON.stringify({ ...lease, token: lease.token.toString() });
      await killMidOperation(script, JSON.stringify({ config, bucket, prefix }), text, item, value);
    },
    writeLosingResponse: (lease, item, value) => observed(() => guardOn(losing(s3)).fenced(lease, put(item, value))),
    restart() {
      s3.destroy();
      s3 = open(config);
      fence = guardOn(s3);
      return Promise.resolve();
    },
    maxJump: 631_152_000_000_000n,
    reset: (lease) => fence.reset(lease),
    async allowIssuer(domain, cluster) {
      await fence.allowIssuer(domain, cluster);
    },
  };
}

describe.each(S3_STORES)('$name', ({ isHere, start }) => {
  const open = openS3;
  describe.skipIf(!isHere)('s3Fence', () => {
    let store: Awaited<ReturnType<typeof start>>;
    beforeAll(async () => {
      store = await start();
    });
    afterAll(() => store[Symbol.asyncDispose]());
    const subject: GuardSubject = {
      name: 'S3',
      create() {
        if (open === undefined) throw new Error('the client of S3 is missing');
        return Promise.resolve(create(open, store.place()));
      },
      skips: {
        'several domains in one mutation': 'S3 replaces one object at a time',
        'passage of time': 'S3 deletes nothing unless a lifecycle rule is set',
        'write without a lease': 'S3 compares no tokens, so any writer can bypass the guard',
      },
    };
    describeConformance(subject, { rounds: ROUNDS });
  });
});
