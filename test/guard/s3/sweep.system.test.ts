/** Removes the uploads of dead holders, beside live ones. */
import { randomUUID } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { outcomeOf } from '../../../src/guard/core/fenced.js';
import { s3Fence } from '../../../src/guard/s3/index.js';
import { PART_BYTES } from '../../../src/guard/s3/multipart.js';
import { MINIO } from '../../support/third-party/s3.js';
import { runOf } from '../../support/gate.js';
import { MinioFixture } from './minio.js';
import { leaseOf, textOf } from './support.js';

const DOMAIN = 'orders/eu';
const NOTHING = { objects: 0, uploads: 0 };

describe.skipIf(!MINIO.isHere)(`sweep on ${MINIO.name}`, () => {
  const minio = new MinioFixture();
  /** Returns a key as every release creates it. */
  const keyOf = (token: number | string, folder = 'orders!eu') =>
    `${minio.place.prefix}${folder}.fence/${token}/${randomUUID()}`;
  const leave = (keys: string[]) => Promise.all(keys.map((key) => minio.s3.putObject({ ...minio.at(key), Body: 'x' })));

  for (const { count, size, full } of [
    { count: 3, size: 2 },
    { count: 1100, size: 1000, full: true },
  ])
    it(`removes ${count} orphans in pages of ${size}, and nothing else`, runOf({ full }), async () => {
      const fence = minio.guard({ listObjectsV2: (input) => minio.s3.listObjectsV2({ ...input, MaxKeys: size }) });
      await fence.fenced(leaseOf(9), (data) => data.put('a', 'named'));
      await fence.fenced(leaseOf(10), () => undefined);
      await leave([keyOf(10), keyOf(100), keyOf('09'), keyOf('x/9'), `${keyOf(9)}.bak`]);
      await leave([keyOf(9, 'orders'), keyOf(9, 'orders!eu.fence'), keyOf(9, 'orders!eu.fence/9/nested')]);
      const kept = await minio.keys();
      await leave(Array.from({ length: count }, () => keyOf(9)));
      expect(await fence.sweep(DOMAIN)).toEqual({ objects: count, uploads: 0 });
      expect(await fence.sweep('orders'), 'a domain without a manifest').toEqual(NOTHING);
      expect(await minio.keys()).toEqual(kept);
    });

  it("aborts a paused holder's upload only after the fence has passed it", async () => {
    const fence = minio.guard();
    await fence.fenced(leaseOf(5), () => undefined);
    async function* paused() {
      yield new Uint8Array(PART_BYTES);
      expect(await fence.sweep(DOMAIN)).toEqual(NOTHING);
      expect(await minio.uploads()).toHaveLength(1);
      await fence.fenced(leaseOf(6), () => undefined);
      expect(await fence.sweep(DOMAIN)).toEqual({ objects: 1, uploads: 1 });
      expect(await minio.uploads()).toEqual([]);
      yield 'late';
    }
    expect(await outcomeOf(fence.fenced(leaseOf(5), (data) => data.put('a', paused())))).toMatchObject({
      status: 'stale',
    });
    expect(await minio.keys()).toEqual([]);
  });

  it('keeps a copied prefix, whose manifest still names the originals', async () => {
    await minio.guard().fenced(leaseOf(5), (data) => data.put('a', 'only copy'));
    await minio.guard().fenced(leaseOf(6), () => undefined);
    const { bucket, prefix } = minio.place;
    for (const { Key: key = '' } of (await minio.s3.listObjectsV2({ Bucket: bucket, Prefix: prefix })).Contents ?? [])
      await minio.s3.copyObject({ ...minio.at(`copy/${key}`), CopySource: `${bucket}/${key}` });
    await expect(s3Fence(minio.s3, { bucket, prefix: `copy/${prefix}` }).sweep(DOMAIN)).rejects.toThrow('only copies');
  });

  it('follows the pages of a store that lists uploads by prefix', async () => {
    const keys = [keyOf(4), keyOf(5), keyOf(4, 'orders!us'), keyOf(3)];
    const uploads = await Promise.all(keys.map((key) => minio.s3.createMultipartUpload(minio.at(key))));
    const fence = minio.guard({
      listMultipartUploads: ({ KeyMarker: key, UploadIdMarker: id }) => {
        const [next = {}, ...rest]: { Key?: string | undefined; UploadId?: string | undefined }[] = uploads.slice(
          uploads.findIndex((each) => each.Key === key && each.UploadId === id) + 1,
        );
        return Promise.resolve({
          Uploads: [next],
          IsTruncated: rest.length > 0,
          NextKeyMarker: next.Key,
          NextUploadIdMarker: next.UploadId,
        });
      },
    });
    await fence.fenced(leaseOf(5), () => undefined);
    expect(await fence.sweep(DOMAIN)).toEqual({ objects: 0, uploads: 2 });
    expect((await minio.uploads()).sort()).toEqual(keys.slice(1, 3));
  });

  it('keeps what a holder commits after a reset during the sweep', async () => {
    const fence = minio.guard();
    await fence.fenced(leaseOf(9), () => undefined);
    const sweeper = minio.guard({
      listObjectsV2: async (input) => {
        await fence.reset(leaseOf(5));
        return fence.fenced(leaseOf(5), (data) => data.put('a', 'kept').then(() => minio.s3.listObjectsV2(input)));
      },
    });
    expect(await sweeper.sweep(DOMAIN)).toEqual(NOTHING);
    expect(await textOf(fence, 'a')).toBe('kept');
  });

  it('loses no commit while holders and sweeps race', async () => {
    // These holders never clean up, as if each had died.
    const fence = minio.guard({ deleteObject: () => Promise.resolve() });
    const committed: string[] = [];
    let token = 0;
    const write = async () => {
      while (token < 30) {
        const name = String(++token);
        if ((await outcomeOf(fence.fenced(leaseOf(token), (data) => data.put(name, name)))).status === 'applied')
          committed.push(name);
      }
    };
    const sweep = async () => {
      while (token < 30) await minio.guard().sweep(DOMAIN);
    };
    await Promise.all([write(), write(), write(), sweep(), sweep()]);
    await fence.fenced(leaseOf(31), () => undefined);
    await minio.guard().sweep(DOMAIN);
    expect(await Promise.all(committed.map((name) => textOf(fence, name)))).toEqual(committed);
    expect(await minio.keys(`${minio.place.prefix}orders`)).toHaveLength(committed.length);
  });

  it('reports a failed delete', async () => {
    const fence = minio.guard({ deleteObject: () => Promise.reject(new Error('denied')) });
    await Promise.all([outcomeOf(fence.fenced(leaseOf(5), () => undefined)), leave([keyOf(4)])]);
    await expect(fence.sweep(DOMAIN)).rejects.toThrow('denied');
  });
});
