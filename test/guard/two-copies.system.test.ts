/** A process may load both packages, or both builds of one. The copies of a guard must still know of each other. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { Level } from 'level';
import { expect, it, onTestFinished, vi } from 'vitest';
import { outcomeOf } from '../../src/guard/core/fenced.js';

it('two copies of the LevelDB guard never lower a fence that they raise at the same time', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'fencepost-copies-'));
  const db = new Level(folder);
  onTestFinished(async () => {
    await db.close();
    rmSync(folder, { recursive: true });
  });
  const one = await import('../../src/guard/leveldb.js');
  vi.resetModules();
  const other = await import('../../src/guard/leveldb.js');
  expect(other.levelFence).not.toBe(one.levelFence);

  const lease = { domain: 'orders', cluster: 'test', incarnation: '0'.repeat(32) };
  const opened = await Promise.all([
    outcomeOf(one.levelFence(db).fenced({ ...lease, token: 2n }, () => undefined)),
    outcomeOf(other.levelFence(db).fenced({ ...lease, token: 1n }, () => undefined)),
  ]);
  expect(opened.map(({ status }) => status)).toEqual(['applied', 'stale']);
});

it("one copy rejects a call inside the other's work on the same pool", async () => {
  const one = await import('../../src/guard/core/nesting.js');
  vi.resetModules();
  const other = await import('../../src/guard/core/nesting.js');
  const pool = {};
  const nested = one.holding([pool], () => {
    other.checkNotNested(pool);
  });
  await expect(nested).rejects.toThrow('inside the work of another fenced');
});

it('one copy of the S3 guard rejects a stream that the other has consumed', async () => {
  const one = await import('../../src/guard/s3/source.js');
  vi.resetModules();
  const other = await import('../../src/guard/s3/source.js');
  const stream = Readable.from(['text'])[Symbol.asyncIterator]();
  await new one.Source('first', stream).read(10);
  expect(() => new other.Source('second', stream)).toThrow('has already been read');
});
