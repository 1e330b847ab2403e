/** Tests what is specific to S3 on MinIO: the bucket layout, concurrent runs, damaged state and invalid input. */
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { outcomeOf } from '../../../src/guard/core/fenced.js';
import {
  type FencedLease,
  type FencedObjects,
  type GuardEvent,
  type S3Client,
  s3Fence,
  type S3Fence,
} from '../../../src/guard/s3/index.js';
import { keysOf, MINIO, openBareS3, openS3, type S3, type S3Store } from '../../support/third-party/s3.js';
import { viaJson } from '../json.js';
import { INCARNATION, leaseOf, MANIFEST, textOf } from './support.js';
import { checkFenced } from '../fenced-store.js';

describe.skipIf(!MINIO.isHere)(`s3Fence on ${MINIO.name}`, () => {
  let store: S3Store;
  let s3: S3;
  let where: { readonly bucket: string; readonly prefix: string };
  let fence: S3Fence;
  /** A guard on the same objects, whose requests do not call `before`. */
  let rival: S3Fence;
  /** Runs before each request of `fence`, so that a test can order the steps of two runs. */
  let before: ((method: 'GET' | 'PUT' | 'DELETE', key: string) => unknown) | undefined;
  const put = (token: number, name: string, value: string, by = fence) =>
    outcomeOf(by.fenced(leaseOf(token), (data) => data.put(name, value)));
  const text = (name: string, domain?: string) => textOf(fence, name, domain);
  const keys = () => keysOf(s3, where.bucket);
  const remove = (key: string) => s3.deleteObject({ Bucket: where.bucket, Key: key });
  /** Runs one of these actions before each of the next manifest writes. */
  const beforeWrites = (...next: (() => Promise<unknown>)[]): void => {
    before = (method, key) => (method === 'PUT' && key === MANIFEST ? next.shift()?.() : undefined);
  };
  /** Changes fields of the stored manifest, or replaces it with a string. */
  const editManifest = async (change: Record<string, unknown> | string): Promise<void> => {
    const name = { Bucket: where.bucket, Key: MANIFEST };
    const stored = JSON.parse((await (await s3.getObject(name)).Body?.transformToString()) ?? '') as object;
    await s3.putObject({
      ...name,
      Body: typeof change === 'string' ? change : JSON.stringify({ ...stored, ...change }),
    });
  };

  beforeAll(async () => {
    store = await MINIO.start();
    const { config, bucket } = store.place();
    if (openS3 !== undefined) s3 = openS3(config);
    where = { bucket, prefix: 'x/' };
  });
  beforeEach(async () => {
    before = undefined;
    const ordered: S3Client = {
      getObject: (input) => Promise.resolve(before?.('GET', input.Key)).then(() => s3.getObject(input)),
      putObject: (input) => Promise.resolve(before?.('PUT', input.Key)).then(() => s3.putObject(input)),
      deleteObject: (input) => Promise.resolve(before?.('DELETE', input.Key)).then(() => s3.deleteObject(input)),
    };
    // A guard of an earlier test would notice that its fences are gone.
    [fence, rival] = [s3Fence(ordered, where), s3Fence(s3, where)];
    // The first write of a guard tests the store, with requests that no test expects.
    await fence.fenced(leaseOf(1, 'first'), () => undefined);
    await Promise.all((await keys()).map(remove));
  });
  afterAll(async () => {
    s3.destroy();
    await store[Symbol.asyncDispose]();
  });

  describe('stored state', () => {
    it('fenced keeps its promises', () =>
      checkFenced<FencedObjects>({
        guard: fence,
        lower: (to) => rival.reset(to),
        write: (data, value) => data.put('x', value),
        read: () => text('x', 'orders/eu'),
      }));

    it('is one manifest per domain, and each object under its own key that contains the token', async () => {
      await put(5, 'stock', 'one');
      await fence.fenced(leaseOf(6, '..'), (data) => data.put('stock', 'two'));
      expect(await keys()).toEqual([
        expect.stringMatching(/^x\/\.\.\.fence\/6\/[-0-9a-f]{36}$/),
        'x/...fence/manifest.json',
        expect.stringMatching(/^x\/orders!eu\.fence\/5\/[-0-9a-f]{36}$/),
        MANIFEST,
      ]);
      expect([await text('stock'), await text('stock', '..')]).toEqual(['one', 'two']);
    });

    it('keeps no object that was replaced, deleted, or put by a failed or stale run', async () => {
      await put(6, 'a', '1');
      await put(6, 'a', '2');
      await fence.fenced(leaseOf(6), async (data) => {
        await data.put('b', '1');
        await data.put('b', '2');
        data.delete('a');
        await data.put('c', '1');
        data.delete('c');
      });
      const left = await keys();
      expect(left).toHaveLength(2);
      const failed = outcomeOf(
        fence.fenced(leaseOf(6), async (data) => {
          await data.put('d', '1');
          throw new Error('no');
        }),
      );
      await expect(failed).rejects.toThrow('no');
      beforeWrites(() => outcomeOf(rival.fenced(leaseOf(8), () => undefined)));
      expect(await put(7, 'e', '1')).toEqual({ status: 'stale', fence: 8n });
      expect(await keys()).toEqual(left);
      expect(await text('b')).toBe('2');
    });

    it('has a fence that survives JSON.stringify', async () => {
      await fence.fenced(leaseOf(8), () => undefined);
      expect(viaJson(await fence.fence('orders/eu'))).toMatchObject({ token: '8' });
    });

    it('is not written by a run that only reads', async () => {
      await put(5, '__proto__', 'kept');
      const methods = new Set<string>();
      before = (method) => methods.add(method);
      const read = await outcomeOf(
        fence.fenced(leaseOf(5), async (data) => [data.names(), await data.get('__proto__')]),
      );
      expect(read).toMatchObject({ status: 'applied', value: [['__proto__'], new TextEncoder().encode('kept')] });
      expect([...methods]).toEqual(['GET']);
    });
  });

  describe('a run', () => {
    it('reads its own writes, and waits for puts that the work did not await', async () => {
      const seen = await outcomeOf(
        fence.fenced(leaseOf(5), (data) => {
          data.put('a', 'one').catch(() => undefined);
          return data.get('a');
        }),
      );
      expect(seen).toMatchObject({ value: new TextEncoder().encode('one') });
    });

    it('is retried if another run creates the manifest first', async () => {
      beforeWrites(() => put(5, 'other', 'first', rival));
      expect(await put(5, 'mine', 'second')).toMatchObject({ status: 'applied' });
      expect([await text('mine'), await text('other')]).toEqual(['second', 'first']);
    });

    it.each([
      ['a raised fence', true],
      ['the first run of a domain', false],
    ])('ends as stale if it is paused while its successor writes many times: %s', async (_, isOpened) => {
      if (isOpened) await fence.fenced(leaseOf(5), () => undefined);
      beforeWrites(async () => {
        for (let at = 0; at < 17; at++) await put(6, 'a', 'new', rival);
      });
      expect(await put(5, 'a', 'late')).toEqual({ status: 'stale', fence: 6n });
      expect([await text('a'), await keys()]).toEqual(['new', [expect.stringContaining('/6/'), MANIFEST]]);
    });

    it('passes the probe while other guards probe the same prefix, and leaves no probe object', async () => {
      const opened = await Promise.all(
        ['a', 'b', 'c'].map((domain) => outcomeOf(s3Fence(s3, where).fenced(leaseOf(5, domain), () => undefined))),
      );
      expect(opened.map(({ status }) => status)).toEqual(['applied', 'applied', 'applied']);
      expect(await keys()).toEqual(['a', 'b', 'c'].map((domain) => `x/${domain}.fence/manifest.json`));
    });

    it('survives the connections that MinIO closes after each 412, without the retries of the client', async () => {
      const impatient = openS3?.({ ...store.place().config, maxAttempts: 1 });
      if (impatient === undefined) throw new Error('no client');
      for (const token of [5, 6, 7]) {
        const runs = ['a', 'b', 'c'].map((name) => put(token, name, 'new', s3Fence(impatient, where)));
        expect((await Promise.all(runs)).map(({ status }) => status)).toEqual(['applied', 'applied', 'applied']);
      }
      impatient.destroy();
    });

    it('leaves no object behind that it put and then deleted', async () => {
      await put(5, 'a', 'kept');
      const left = await keys();
      const back = await outcomeOf(
        fence.fenced(leaseOf(5), async (data) => {
          await data.put('b', 'no');
          data.delete('b');
        }),
      );
      expect([back.status, await keys()]).toEqual(['applied', left]);
    });

    it('invalidates its handle when it ends', async () => {
      const out = await outcomeOf(fence.fenced(leaseOf(5), (data) => ({ data })));
      if (out.status !== 'applied') throw new Error(out.status);
      const { data } = out.value;
      await expect(data.put('a', 'b')).rejects.toThrow('has ended');
      await expect(data.get('a')).rejects.toThrow('has ended');
      expect(() => data.names()).toThrow('has ended');
      expect(() => {
        data.delete('a');
      }).toThrow('has ended');
    });

    it('is retried for at most five attempts when another run with its token commits first', async () => {
      let other = 0;
      let calls = 0;
      const first = () => put(5, 'other', String(++other), rival);
      const count = () =>
        outcomeOf(
          fence.fenced(leaseOf(5), (data) => {
            calls++;
            return data.put('mine', String(calls));
          }),
        );
      await fence.fenced(leaseOf(5), () => undefined);
      beforeWrites(first, first);
      expect(await count()).toMatchObject({ status: 'applied' });
      expect([calls, await text('mine'), await text('other')]).toEqual([3, '3', '2']);
      beforeWrites(first, first, first, first, first);
      const cause = expect.objectContaining({ name: 'PreconditionFailed' }) as unknown;
      expect(await count()).toEqual({ status: 'retry', attempts: 5, cause });
      expect([calls, await text('mine')]).toEqual([8, '3']);
    });
  });

  describe('rejects', () => {
    it.each<[string, Record<string, unknown> | string, RegExp]>([
      ['no JSON', 'no', /it is not JSON\./],
      ['no object', 'null', /it is not a JSON object\./],
      ['another format', { format: 2 }, /its format is 2, and this guard supports only 1/],
      ['another domain', { domain: 'orders/us' }, /its domain is "orders\/us"/],
      ['a token that is a number', { token: 5 }, /its token is not a decimal string from 1 to 2\^63 - 1/],
      ['a token of 65 bits', { token: '9223372036854775808' }, /its token is not a decimal string/],
      ['no issuer, no incarnation', { issuer: '', incarnation: 1 }, /it has no issuer; it has no incarnation/],
      ['no writes', { writes: [] }, /it has no list of writes/],
      ['objects without keys', { objects: [['a']] }, /it has no list of objects/],
      ['an object twice', { objects: [['a', 'b'], ['a', 'c']] }, /it names an object twice/], // oxfmt-ignore
    ])('a corrupt manifest, and leaves it unchanged: %s', async (_, damage, message) => {
      await put(5, 'a', 'b');
      await editManifest(damage);
      const left = await keys();
      await expect(put(6, 'a', 'c')).rejects.toThrow(message);
      await expect(fence.fence('orders/eu')).rejects.toThrow(`${MANIFEST} is not a valid manifest of orders/eu`);
      expect(await keys()).toEqual(left);
    });

    it('a read of an object deleted outside the guard, but rereads one that was replaced', async () => {
      await put(5, 'a', 'one');
      let replacements = 1;
      before = (_, key) => (key.includes('/5/') && replacements-- > 0 ? put(5, 'a', 'two', rival) : undefined);
      expect(await text('a')).toBe('two');
      replacements = 5;
      await expect(text('a')).rejects.toThrow('a of orders/eu was replaced during each of 5 attempts');
      replacements = 1;
      const seen = await outcomeOf(fence.fenced(leaseOf(5), (data) => data.get('a')));
      expect(seen).toMatchObject({ status: 'applied', value: new TextEncoder().encode('two') });
      for (const key of await keys()) if (key !== MANIFEST) await remove(key);
      await expect(text('a')).rejects.toThrow('the manifest names "a", but its object x/orders!eu.fence/5/');
      await expect(fence.fenced(leaseOf(5), (data) => data.get('a'))).rejects.toThrow('does not exist');
    });

    it('a name that is not a string and a body that is not a string or bytes', async () => {
      await put(5, 'a', 'b');
      for (const [name, body] of [
        [7, 'x'],
        [undefined, 'x'],
        ['c', undefined],
        ['c', { x: 1 }],
      ])
        // oxfmt-ignore
        await expect(fence.fenced(leaseOf(5), (data) => data.put(name as string, body as string))).rejects.toThrow(
          /name must be a string|body must be/,
        );
      expect((await fence.fence('orders/eu'))?.token).toBe(5n);
      expect(await text('a')).toBe('b');
    });

    it.each([250, 255])('a domain of %i bytes, which MinIO cannot store, before the work runs', async (bytes) => {
      const lease = leaseOf(5, 'a/'.padEnd(bytes, 'b'));
      const guard = s3Fence(s3, where);
      const work = (): never => expect.unreachable('the work ran');
      for (const call of [
        () => outcomeOf(guard.fenced(lease, work)),
        () => guard.reset(lease),
        () => guard.fence(lease.domain),
      ]) {
        await expect(call()).rejects.toThrow(
          `stores such as MinIO allow 255. Nothing was changed. Shorten the domain or the prefix by ${bytes - 249} bytes`,
        );
      }
      expect(await keys()).toEqual([]);
      const longest = leaseOf(5, lease.domain.slice(0, 249));
      expect(await outcomeOf(fence.fenced(longest, (data) => data.put('a', 'b')))).toMatchObject({ status: 'applied' });
    });

    it('another kind of client at once, and says what to pass', () => {
      const method = (): undefined => undefined;
      const version2 = {
        getObject: method,
        putObject: method,
        deleteObject: method,
        makeUnauthenticatedRequest: method,
      };
      for (const client of [openBareS3?.(store.place().config), version2, undefined]) {
        const create = () => s3Fence(client as unknown as S3, where);
        expect(create).toThrow(TypeError);
        expect(create).toThrow('Pass new S3(config) from @aws-sdk/client-s3, not S3Client');
      }
    });

    it('leases of two domains, because it could check only one', async () => {
      await fence.fenced(leaseOf(6, 'orders/us'), () => undefined);
      const two = [leaseOf(5), leaseOf(5, 'orders/us')] as unknown as FencedLease;
      await expect(fence.fenced(two, (data) => data.put('a', 'b'))).rejects.toThrow('one lease only');
    });

    it('an invalid bucket, prefix, lease or domain, and a bucket that does not exist', async () => {
      expect(() => s3Fence(s3, { bucket: '', prefix: '/x' })).toThrow(
        'bucket must be the name of a bucket; prefix must be a string that does not start with a slash',
      );
      await expect(fence.fenced({ ...leaseOf(5), token: 0n }, () => undefined)).rejects.toThrow(
        'token must be a bigint from 1',
      );
      await expect(fence.reset({ ...leaseOf(5), cluster: '' })).rejects.toThrow('cluster must be');
      await expect(fence.read('a!b', 'c')).rejects.toThrow('domain must be segments');
      await expect(s3Fence(s3, { bucket: 'none' }).fence('a')).rejects.toMatchObject({ name: 'NoSuchBucket' });
      await expect(s3Fence(s3, { bucket: 'none' }).fenced(leaseOf(5), () => undefined)).rejects.toMatchObject({
        name: 'NoSuchBucket',
      });
    });
  });

  it('reports each operation to the observer once, after its retries', async () => {
    const events: GuardEvent[] = [];
    const observed = s3Fence(s3, { ...where, observer: (event) => events.push(event) });
    await observed.fenced(leaseOf(5), () => undefined);
    const overtaken = observed.fenced(leaseOf(5), async (data) => {
      await rival.fenced(leaseOf(6), () => undefined);
      await data.put('a', 'late');
    });
    await expect(overtaken).rejects.toThrow('the lease is stale');
    expect(events).toEqual([
      { leases: [leaseOf(5)], outcome: { status: 'applied' } },
      { leases: [leaseOf(5)], outcome: { status: 'stale', fence: 6n } },
    ]);
  });

  it('accepts a stored bare cluster name, and a lease of another issuer once it is allowed', async () => {
    await fence.fenced(leaseOf(5), () => undefined);
    await editManifest({ issuer: 'test' });
    expect(await put(5, 'a', 'b')).toMatchObject({ status: 'applied' });
    const foreign = { ...leaseOf(6), issuer: 'etcd:test' };
    expect(await outcomeOf(fence.fenced(foreign, () => undefined))).toMatchObject({
      status: 'rejected',
      reason: 'issuer',
    });
    await fence.allowIssuer('orders/eu', 'etcd:test');
    expect(await outcomeOf(fence.fenced(foreign, () => undefined))).toMatchObject({ status: 'applied' });
    expect(await fence.fence('orders/eu')).toMatchObject({ token: 6n, issuer: 'etcd:test' });
    expect(await put(7, 'a', 'c')).toMatchObject({ status: 'rejected', reason: 'issuer' });
  });

  it('lets an operator read a fence, allow another issuer and reset the fence', async () => {
    expect([await fence.fence('orders/eu'), await fence.allowIssuer('orders/eu', 'other')]).toEqual([undefined, false]);
    expect(await keys()).toEqual([]);
    await put(5, 'a', 'kept');
    expect(await fence.allowIssuer('orders/eu', 'other')).toBe(true);
    expect(await fence.fence('orders/eu')).toEqual({ token: 5n, issuer: 'fencepost:other', incarnation: INCARNATION });
    await fence.reset(leaseOf(4));
    expect(await fence.fence('orders/eu')).toEqual({ token: 4n, issuer: 'fencepost:test', incarnation: INCARNATION });
    expect(await text('a')).toBe('kept');
  });
});
