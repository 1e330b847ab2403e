/** Injects lost responses, conflicts and denied requests through the S3 fake. */
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { outcomeOf } from '../../../src/guard/core/fenced.js';
import { type S3Client, s3Fence, type S3Fence } from '../../../src/guard/s3/index.js';
import { S3Fake, type S3Fault, type S3Request } from '../../support/third-party/s3-fake.js';
import { fakeConfig, openS3, type S3 } from '../../support/third-party/s3.js';
import { leaseOf, MANIFEST, textOf } from './support.js';

describe.skipIf(openS3 === undefined)('s3Fence (npm ci --prefix test/support/third-party)', () => {
  let fake: S3Fake;
  let s3: S3;
  let fence: S3Fence;
  const where = { bucket: S3Fake.BUCKET, prefix: 'x/' };
  const put = (token: number, name: string, value: string, by = fence) =>
    outcomeOf(by.fenced(leaseOf(token), (data) => data.put(name, value)));
  const text = (name: string) => textOf(fence, name);
  /** Overwrites an object so often that the manifest forgets all earlier writes. */
  const overwrite = async (name: string): Promise<void> => {
    for (let at = 0; at < 16; at++) await put(6, name, 'later');
  };
  /** Applies these faults or actions to the next manifest writes, one per write. */
  const fates = (...next: (S3Fault | (() => Promise<unknown>) | undefined)[]): void => {
    fake.onRequest = async ({ method, key }: S3Request) => {
      if (method !== 'PUT' || key !== MANIFEST) return undefined;
      const fate = next.shift();
      if (typeof fate !== 'function') return fate;
      const rest = fake.onRequest;
      fake.onRequest = undefined;
      await fate();
      fake.onRequest = rest;
      return undefined;
    };
  };

  beforeAll(async () => {
    fake = await S3Fake.start();
    if (openS3 !== undefined) s3 = openS3(fakeConfig(fake.url));
  });
  beforeEach(async () => {
    fake.clear();
    // A guard of an earlier test would notice that its fences are gone.
    fence = s3Fence(s3, where);
    // The first write of a guard tests the store, with requests that no test expects.
    await fence.fenced(leaseOf(1, 'first'), () => undefined);
    fake.clear();
  });
  afterAll(async () => {
    s3.destroy();
    await fake[Symbol.asyncDispose]();
  });

  describe('a response', () => {
    let calls: string[] = [];
    const once = (name: string) =>
      outcomeOf(
        fence.fenced(leaseOf(5), (data) => {
          calls.push(name);
          return data.put(name, 'done');
        }),
      );
    beforeEach(async () => {
      await fence.fenced(leaseOf(5), () => undefined);
      calls = [];
    });

    it('that is lost after the write makes the client retry, and the guard finds its own write', async () => {
      fates('lose after');
      expect(await once('a')).toMatchObject({ status: 'applied' });
      expect([calls.length, await text('a')]).toEqual([1, 'done']);
    });

    it('that is lost for the very first write still ends as applied', async () => {
      fake.set(MANIFEST, undefined);
      fence = s3Fence(s3, where);
      fates('lose after');
      expect(await once('a')).toMatchObject({ status: 'applied' });
      expect([calls.length, await text('a')]).toEqual([1, 'done']);
    });

    it('that is lost still ends as applied if another write precedes the retry', async () => {
      fates('lose after', () => put(5, 'other', 'on top'));
      expect(await once('a')).toMatchObject({ status: 'applied' });
      expect([calls.length, await text('a'), await text('other')]).toEqual([1, 'done', 'on top']);
    });

    it('that is lost throws an unknown result if too many writes precede the retry', async () => {
      fates('lose after', () => overwrite('a'));
      await expect(once('a')).rejects.toThrow('is unknown: read the data before you retry');
    });

    it('that is lost still ends as applied after many writes, if the manifest lists its object', async () => {
      fates('lose after', () => overwrite('other'));
      expect(await once('a')).toMatchObject({ status: 'applied' });
      expect([calls.length, await text('a')]).toEqual([1, 'done']);
    });

    it("that is lost on all of the client's attempts makes the guard resend the request", async () => {
      fates('lose before', 'lose before', 'lose before');
      expect(await once('a')).toMatchObject({ status: 'applied' });
      expect([calls.length, await text('a')]).toEqual([1, 'done']);
    });

    it('that is lost on every attempt throws an unknown result', async () => {
      fates(...Array<S3Fault>(100).fill('lose before'));
      await expect(once('a')).rejects.toThrow('the result of replacing the manifest of orders/eu is unknown');
      expect(await text('a')).toBeUndefined();
    });

    it('of 409 makes the guard resend the request, which takes effect once', async () => {
      fates('conflict', 'conflict');
      expect(await once('a')).toMatchObject({ status: 'applied' });
      fates('conflict after');
      expect(await once('b')).toMatchObject({ status: 'applied' });
      expect([calls, await text('a'), await text('b')]).toEqual([['a', 'b'], 'done', 'done']);
      fates(...Array<S3Fault>(8).fill('conflict'));
      await expect(once('c')).rejects.toThrow('is unknown');
      expect(calls).toEqual(['a', 'b', 'c']);
    });

    it('of 403 to the retry after a lost response throws an unknown result', async () => {
      await put(5, 'a', 'b');
      fates('lose after', 'deny');
      // Reads are denied too, because the manifest would otherwise reveal the result.
      const [replaced] = [fake.onRequest];
      let sent = 0;
      fake.onRequest = async (request) => {
        if (request.method === 'PUT' && request.key === MANIFEST) sent++;
        if (request.method === 'GET' && sent > 0) return 'deny';
        return replaced?.(request);
      };
      await expect(put(5, 'a', 'c')).rejects.toThrow('is unknown');
      expect(sent).toBe(2);
      fake.onRequest = undefined;
      expect(await text('a')).toBe('c');
    });

    it('of 403 is thrown unchanged', async () => {
      fates('deny');
      await expect(once('a')).rejects.toMatchObject({ name: 'AccessDenied' });
    });
  });

  it('finds its own write if a proxy resends the request after many other writes', async () => {
    await fence.fenced(leaseOf(5), () => undefined);
    const proxy: S3Client = {
      getObject: (input) => s3.getObject(input),
      deleteObject: (input) => s3.deleteObject(input),
      async putObject(input) {
        await s3.putObject(input);
        if (input.Key !== MANIFEST) return;
        await overwrite('other');
        await s3.putObject(input);
      },
    };
    expect(await put(5, 'a', 'kept', s3Fence(proxy, where))).toMatchObject({ status: 'applied' });
    expect(await text('a')).toBe('kept');
  });

  it('keeps the key of the longest domain on a store that allows it, as AWS does', async () => {
    const domain = 'a'.repeat(255);
    await fence.fenced(leaseOf(6, domain), () => undefined);
    expect(fake.keys).toEqual([`x/${domain}.fence/manifest.json`]);
    expect(await outcomeOf(fence.fenced(leaseOf(5, domain), () => undefined))).toEqual({ status: 'stale', fence: 6n });
  });

  it('throws if a put fails that the work did not await', async () => {
    fake.onRequest = ({ key }) => (key.includes('/5/') ? 'deny' : undefined);
    const forgotten = outcomeOf(
      fence.fenced(leaseOf(5), (data) => {
        data.put('b', 'two').catch(() => undefined);
      }),
    );
    await expect(forgotten).rejects.toMatchObject({ name: 'AccessDenied' });
  });

  it('throws if the manifest is deleted during the run', async () => {
    await put(5, 'a', 'b');
    fates(() => {
      fake.set(MANIFEST, undefined);
      return Promise.resolve();
    });
    await expect(put(6, 'a', 'c')).rejects.toThrow('the manifest of orders/eu was deleted: its fence is gone');
    expect(fake.keys).not.toContain(MANIFEST);
  });
});
