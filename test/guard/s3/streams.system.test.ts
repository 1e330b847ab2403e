/** Writes and reads streams through the S3 guard. */
import { randomBytes } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { PassThrough, Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { describe, expect, it, vi } from 'vitest';
import { outcomeOf } from '../../../src/guard/core/fenced.js';
import { type FencedObjects, type S3Client, s3Fence } from '../../../src/guard/s3/index.js';
import { PART_BYTES } from '../../../src/guard/s3/multipart.js';
import { MINIO } from '../../support/third-party/s3.js';
import { MinioFixture } from './minio.js';
import { leaseOf, textOf } from './support.js';

const BYTES = randomBytes(PART_BYTES + 7);
const LEASE = leaseOf(5);

/** Yields `size` bytes in chunks that do not divide a part, and then calls `atEnd`. */
async function* chunks(size: number, atEnd?: () => unknown): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < size; at += 100_000) yield BYTES.subarray(at, Math.min(at + 100_000, size));
  await atEnd?.();
}

function present(stream: Readable | undefined): Readable {
  if (stream === undefined) throw new Error('the object does not exist');
  return stream;
}

describe.skipIf(!MINIO.isHere)(`streams on ${MINIO.name}`, () => {
  const minio = new MinioFixture();
  const leftovers = async () => [...(await minio.keys()), ...(await minio.uploads())];

  it.each([
    ['an empty generator', 0, chunks],
    ['a Node.js stream of exactly one part', PART_BYTES, (size: number) => Readable.from(chunks(size))],
    ['a web stream of two parts', BYTES.length, (size: number) => ReadableStream.from(chunks(size))],
  ])('stores %s as one plain object, and rejects it once consumed', async (_, size, open) => {
    const [fence, stream] = [minio.guard(), open(size)];
    const put = () => fence.fenced(LEASE, (data) => data.put('a', stream));
    await put();
    await expect(put()).rejects.toThrow('the stream for "a" has already been read');
    const stored = await buffer(present(await fence.readStream(LEASE.domain, 'a')));
    expect(stored.equals(BYTES.subarray(0, size))).toBe(true);
    expect(await leftovers()).toHaveLength(1);
  });

  it('reads no further than the part in flight, and closes the stream if that part fails', async () => {
    const atEnd = vi.fn();
    const stream = chunks(BYTES.length, atEnd);
    const fence = minio.guard({ uploadPart: () => Promise.reject(new Error('denied')) });
    await expect(fence.fenced(LEASE, (data) => data.put('a', stream))).rejects.toThrow('denied');
    await stream.next();
    expect(atEnd).not.toHaveBeenCalled();
    expect(await leftovers()).toEqual([]);
  });

  it.each([
    ['broken', () => Readable.from(chunks(BYTES.length, () => Promise.reject(new Error('broken'))))],
    [
      'Premature close',
      () =>
        new PassThrough({
          read() {
            this.destroy();
          },
        }),
    ],
    ['broken before', () => new PassThrough().on('error', vi.fn()).destroy(new Error('broken before'))],
    ['aborted', () => new PassThrough({ signal: AbortSignal.timeout(1) })],
    ['a value of type number', () => Readable.from([1])],
  ])('commits nothing of a failed stream, even if the work ignores it: %s', async (message, open) => {
    await expect(minio.guard().fenced(LEASE, (data) => ({ unawaited: data.put('a', open()) }))).rejects.toThrow(
      message,
    );
    expect(await leftovers()).toEqual([]);
  });

  it('closes stalled streams when the work throws', async () => {
    const [node, cancel] = [new PassThrough(), vi.fn()];
    const stalled = [node, new ReadableStream<string>({ cancel }), chunks(0, () => new Promise(() => undefined))];
    const call = minio.guard().fenced(LEASE, (data) => {
      for (const stream of stalled) data.put('a', stream).catch(() => undefined);
      throw new Error('given up');
    });
    await expect(call).rejects.toThrow('given up');
    expect(node.destroyed).toBe(true);
    expect(cancel).toHaveBeenCalled();
  });

  it.each([
    [5, 'retry'],
    [6, 'stale'],
  ])('does not repeat work around a consumed stream when token %i commits first', async (token, status) => {
    const fence = minio.guard();
    const inner = chunks(9, () => fence.fenced(leaseOf(token), (data) => data.put('a', 'rival')));
    expect(await outcomeOf(fence.fenced(LEASE, (data) => data.put('a', Readable.from(inner))))).toMatchObject({
      status,
    });
    expect(await textOf(fence, 'a')).toBe('rival');
    expect(await leftovers()).toHaveLength(1);
  });

  it('stores no stream in a repetition, because the first attempt may have drained its source', async () => {
    const fence = minio.guard();
    const rival = () => fence.fenced(LEASE, (data) => data.put('a', 'rival'));
    await rival();
    const once = vi.fn().mockImplementationOnce(rival);
    const outcome = await outcomeOf(
      fence.fenced(LEASE, async (data) => {
        await once();
        await data.get('a');
        await data.put('a', chunks(0));
      }),
    );
    expect([outcome.status, await textOf(fence, 'a')]).toEqual(['retry', 'rival']);
  });

  it('copies inside the work, and destroys an unread stream afterwards', async () => {
    const fence = minio.guard();
    const unread = await fence.fenced(LEASE, async (data) => {
      expect(await data.getStream('a')).toBeUndefined();
      await data.put('a', Readable.from(['gr', 'ün']));
      await data.put('b', present(await data.getStream('a')));
      return data.getStream('b');
    });
    await expect(buffer(present(unread))).rejects.toThrow();
    expect(await textOf(fence, 'b')).toBe('grün');
  });

  it('rejects a stream that waits for its own object', async () => {
    const work = (data: FencedObjects) =>
      data.put(
        'a',
        chunks(1, () => data.get('a')),
      );
    await expect(minio.guard().fenced(LEASE, work)).rejects.toThrow('"a" is being put from a stream');
  });

  it('ends a download and its connection together', async () => {
    const fence = minio.guard();
    await fence.fenced(LEASE, (data) => data.put('a', BYTES));
    using handle = vi.spyOn(minio.s3.config.requestHandler, 'handle');
    const responses: IncomingMessage[] = [];
    const { requestHandler: handler } = minio.s3.config;
    const original = (Object.getPrototypeOf(handler) as typeof handler).handle.bind(handler);
    handle.mockImplementation(async (...args) => {
      const result = (await original(...args)) as { response: { body: IncomingMessage } };
      responses.unshift(result.response.body);
      return result as never;
    });
    present(await fence.readStream(LEASE.domain, 'a')).destroy();
    await expect.poll(() => responses[0]?.destroyed).toBe(true);
    const broken = present(await fence.readStream(LEASE.domain, 'a'));
    responses[0]?.socket.destroy();
    await expect.poll(() => broken.destroyed).toBe(true);
    await expect(buffer(broken)).rejects.toThrow();
  });

  it("names the methods that a program's own client lacks", async () => {
    const own: S3Client = {
      getObject: (input) => minio.s3.getObject(input),
      putObject: (input) => minio.s3.putObject(input),
      deleteObject: (input) => minio.s3.deleteObject(input),
    };
    const fence = s3Fence(own, minio.place);
    await expect(fence.fenced(LEASE, (data) => data.put('a', chunks(1)))).rejects.toThrow(
      'no method createMultipartUpload',
    );
    await expect(fence.sweep(LEASE.domain)).rejects.toThrow('no method listObjectsV2');
  });
});
