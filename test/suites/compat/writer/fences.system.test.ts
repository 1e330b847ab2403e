import { expect, it } from 'vitest';
import { requireRelease } from '../history.js';
import { readFixtures } from '../manifest.js';
import { RELEASES } from '../releases.js';
import { mariadb } from '../stores/mariadb.js';
import { formatWithSameSchema } from './fences.js';

it('only other SQL files get a new dump', async (context) => {
  await requireRelease(RELEASES[0], context);
  const last = readFixtures().findLast(({ stores }) => mariadb.name in stores) ?? expect.unreachable();
  expect(await formatWithSameSchema(mariadb, last.commit)).toBe(last.format);
  expect(await formatWithSameSchema(mariadb, RELEASES[0].commit)).toBeUndefined();
});
