import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import type { Incarnation } from '../../../src/base/ids.js';
import { pruneSeries } from '../../../src/cli/backup/series.js';
import { piecesOf } from '../../server/storage/backup/kit.js';
import { temporaryFolder } from '../../support/cleanup.js';

const of = (year: number, name = 'shop'): string => `${name}-${year}0101T000000.000Z.backup`;

it('keeps the backup just saved under a slow clock, the latest others, and every file of another series', async () => {
  const folder = temporaryFolder();
  const kept = [of(2001), of(2029), of(2020, 'shop-eu'), `${of(2020)}.gz`, 'shop.backup'];
  for (const name of [...kept, of(2027), of(2028)]) writeFileSync(join(folder, name), '');
  await pruneSeries(join(folder, 'shop.backup'), join(folder, of(2001)), 2);
  expect(readdirSync(folder).sort()).toEqual(kept.sort());
});

it('keeps the last backup of each earlier incarnation', async () => {
  const folder = temporaryFolder();
  for (const [at, digit] of ['a', 'a', 'b', 'b', 'c', 'c', 'c'].entries()) {
    const pieces = piecesOf([], { incarnation: digit.repeat(32) as Incarnation });
    writeFileSync(join(folder, of(2020 + at)), Buffer.concat(pieces));
  }
  await pruneSeries(join(folder, 'shop.backup'), join(folder, of(2026)), 2);
  expect(readdirSync(folder).sort()).toEqual([of(2021), of(2023), of(2025), of(2026)]);
});
