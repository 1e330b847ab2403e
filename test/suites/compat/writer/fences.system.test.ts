import { expect, it } from 'vitest';
import { requireRelease } from '../history.js';
import { readFixtures } from '../manifest.js';
import { LAST_RELEASE } from '../releases.js';
import { mariadb } from '../stores/mariadb.js';
import { formatWithSameSchema } from './fences.js';

it('only other SQL files get a new dump', async (context) => {
  await requireRelease(LAST_RELEASE, context);
  const first = readFixtures()[0] ?? expect.unreachable();
  const last = readFixtures().findLast(({ stores }) => mariadb.name in stores) ?? expect.unreachable();
  expect(await formatWithSameSchema(mariadb, last.commit)).toBe(last.format);
  expect(await formatWithSameSchema(mariadb, first.commit)).toBeUndefined();
});
