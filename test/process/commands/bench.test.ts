/** Runs the benchmark with tiny counts. The figures mean nothing at this size, so only their presence is checked. */
import { existsSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ETCD } from '../../servers/etcd.js';
import { REDIS_MISSING } from '../../servers/redis.js';
import { temporaryFolder } from '../../support/cleanup.js';
import { execute } from '../harness/child.js';
import { ROOT } from '../harness/package.js';

test('the benchmark measures each installed system, names the others, and leaves no files', async () => {
  const home = temporaryFolder();
  const isInstalled = {
    fencepost: true,
    etcd: ETCD.isHere,
    zookeeper: existsSync('/usr/share/java/zookeeper.jar'),
    redis: REDIS_MISSING === undefined,
  };
  const workloads = ['cycles', 'open-loop', 'contended'];
  const flags = ['--size', 'smoke', '--in-flight', '4', '--systems', Object.keys(isInstalled).join()];

  const { stdout } = await execute(process.execPath, [join(ROOT, 'scripts/bench/main.js'), ...workloads, ...flags], {
    env: { ...process.env, TMPDIR: home },
    timeout: 240_000,
  });

  for (const [system, isHere] of Object.entries(isInstalled)) {
    const rows = stdout.match(new RegExp(`\\| ${system} +\\| 1 +\\| \\d`, 'g')) ?? [];
    expect(rows, stdout).toHaveLength(isHere ? workloads.length : 0);
    expect(stdout.includes(`Skipping ${system}`), stdout).toBe(!isHere);
  }
  expect(await readdir(home)).toEqual([]);
});
