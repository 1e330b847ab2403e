import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { pruneSeries } from '../../../src/cli/backup/series.js';
import { temporaryFolder } from '../../support/cleanup.js';

it('keeps the backup just saved under a slow clock, the latest others, and every file of another series', async () => {
  const folder = temporaryFolder();
  const of = (year: number, name = 'shop'): string => `${name}-${year}0101T000000.000Z.backup`;
  const kept = [of(2001), of(2029), of(2020, 'shop-eu'), `${of(2020)}.gz`, 'shop.backup'];
  for (const name of [...kept, of(2027), of(2028)]) writeFileSync(join(folder, name), '');
  await pruneSeries(join(folder, 'shop.backup'), join(folder, of(2001)), 2);
  expect(readdirSync(folder).sort()).toEqual(kept.sort());
});
