/** A bundler or Jest may load the package twice. The guards of one database must still exclude each other. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Level } from 'level';
import { expect, it, onTestFinished, vi } from 'vitest';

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
    one.levelFence(db).open({ ...lease, token: 2n }),
    other.levelFence(db).open({ ...lease, token: 1n }),
  ]);
  expect(opened.map(({ status }) => status)).toEqual(['applied', 'stale']);
});
