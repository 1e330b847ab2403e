import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { BackupWatch } from '../../../src/server/node/backup-watch.js';
import type { BackupOrder } from '../../../src/server/api/admission/backup.js';
import { temporaryFolder } from '../../support/cleanup.js';

const HOUR_MS = 3_600_000;

it('reports two missing backups of a schedule, until a complete one is sent', async () => {
  const folder = temporaryFolder();
  let now = 0;
  const watch = new BackupWatch(join(folder, 'node.yaml'), () => now);
  const after = async (hours: number) => {
    await watch.poll();
    now += hours * HOUR_MS;
    return watch.withoutBackupMs;
  };
  const source = watch.observe(async function* () {
    yield await Promise.resolve({ data: new Uint8Array(1), records: 0, estimatedRecords: 0 });
  });
  const backup = () => source({} as BackupOrder)[Symbol.asyncIterator]();
  expect(await after(100), 'no schedule').toBeUndefined();

  writeFileSync(join(folder, 'backup-interval-ms'), `${HOUR_MS}\n`);
  expect([await after(2), await after(1)]).toEqual([undefined, 3 * HOUR_MS]);
  const abandoned = backup();
  await abandoned.next();
  await abandoned.return?.();
  expect(await after(1)).toBe(4 * HOUR_MS);
  const complete = backup();
  await complete.next();
  await complete.next();
  expect(await after(1)).toBeUndefined();

  writeFileSync(join(folder, 'backup-interval-ms'), '0\n');
  expect(await after(100), 'the schedule has ended').toBeUndefined();
});
