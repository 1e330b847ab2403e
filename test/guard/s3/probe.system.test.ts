/** Tests the guard's probe on stores with faulty conditional writes, which the fake imitates. */
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { outcomeOf } from '../../../src/guard/core/fenced.js';
import { s3Fence, type S3Fence } from '../../../src/guard/s3/index.js';
import { S3Fake } from '../../support/third-party/s3-fake.js';
import { fakeConfig, openS3, type S3 } from '../../support/third-party/s3.js';
import { leaseOf, textOf } from './support.js';

describe.skipIf(openS3 === undefined)('the probe of s3Fence (npm ci --prefix test/support/third-party)', () => {
  let fake: S3Fake;
  let s3: S3;
  let fence: S3Fence;
  const put = (token: number, value: string) => outcomeOf(fence.fenced(leaseOf(token), (data) => data.put('a', value)));

  beforeAll(async () => {
    fake = await S3Fake.start();
    if (openS3 !== undefined) s3 = openS3(fakeConfig(fake.url));
  });
  beforeEach(() => {
    fake.clear();
    fence = s3Fence(s3, { bucket: S3Fake.BUCKET });
  });
  afterAll(async () => {
    s3.destroy();
    await fake[Symbol.asyncDispose]();
  });

  it('rejects a store that ignores conditions, and leaves no object', async () => {
    fake.defect = 'ignores conditions';
    await expect(put(5, 'b')).rejects.toThrow(
      'ignores If-None-Match: * and If-Match on PutObject, so it cannot be guarded',
    );
    expect(fake.keys).toEqual([]);
    // The guard probes again, because the store may have been fixed.
    fake.defect = undefined;
    expect(await put(5, 'b')).toMatchObject({ status: 'applied' });
  });

  it.each([
    ['races If-None-Match', 'If-None-Match: *'],
    ['races If-Match', 'If-Match'],
  ] as const)('rejects a store that %s, even if a later probe would pass', async (defect, header) => {
    fake.defect = defect;
    const message = `concurrent writes with the same ${header}. Its conditions are not atomic`;
    await expect(put(5, 'b')).rejects.toThrow(message);
    fake.defect = undefined;
    await expect(fence.fenced(leaseOf(5), () => undefined)).rejects.toThrow(message);
    await expect(fence.reset(leaseOf(5))).rejects.toThrow(message);
    expect(fake.keys).toEqual([]);
  });

  it('guards a store that accepts only unquoted ETags', async () => {
    fake.defect = 'rejects quoted ETags';
    expect([(await put(5, 'one')).status, (await put(5, 'two')).status]).toEqual(['applied', 'applied']);
    const overtaken = await outcomeOf(
      fence.fenced(leaseOf(5), async (data) => {
        await put(6, 'three');
        await data.put('a', 'late');
      }),
    );
    expect([overtaken, await textOf(fence, 'a')]).toEqual([{ status: 'stale', fence: 6n }, 'three']);
  });

  it('rejects a store that accepts no ETag', async () => {
    fake.defect = 'rejects all ETags';
    await expect(put(5, 'b')).rejects.toThrow("rejects If-Match with an object's current ETag");
    expect(fake.keys).toEqual([]);
  });

  it('passes a sound store whichever of its writes loses the response or conflicts', async () => {
    let writes = 0;
    fake.onRequest = ({ method, key }) => {
      if (method === 'PUT' && key.startsWith('fencepost-probe')) writes++;
      return undefined;
    };
    await fence.fenced(leaseOf(5), () => undefined);
    // The first nine writes are the race to create the object, both false conditions and the true one.
    for (const [target, fault] of [
      ...[1, 7, 8, 9, writes].map((at) => [at, 'lose after'] as const),
      ...[1, 9, writes].map((at) => [at, 'conflict'] as const),
    ]) {
      let seen = 0;
      fake.onRequest = ({ method }) => (method === 'PUT' && ++seen === target ? fault : undefined);
      await s3Fence(s3, { bucket: S3Fake.BUCKET }).reset(leaseOf(100 + target));
      expect((await fence.fence('orders/eu'))?.token).toBe(BigInt(100 + target));
    }
  });

  it('throws the error of a store that denies its writes', async () => {
    fake.onRequest = ({ method }) => (method === 'GET' ? undefined : 'deny');
    await expect(fence.fenced(leaseOf(5), () => undefined)).rejects.toMatchObject({ name: 'AccessDenied' });
  });
});
