/** The quick version of `npm run sim:gate`: some switches, each with the seed that caught it last. */
import { afterEach, expect, it } from 'vitest';
import { removeBundles } from '../runner/bundle.js';
import { inParallel } from '../runner/pool.js';
import { judge, main, RELATION_CATCHES } from './gate.js';
import { SWITCHES } from './switches.js';

afterEach(removeBundles);

it('the quick switches are caught', async () => {
  const lines: string[] = [];
  const code = await main(
    ['--quick', '--witnesses', '--clean-seeds', '20', '--max-seeds', '2000', '--jobs', '2'],
    (line) => {
      lines.push(line);
    },
  );
  const text = lines.join('\n');
  expect(code, text).toBe(0);
  expect(text).not.toContain('relation');
  expect(text).toMatch(/(\d+) of \1 switches caught/);
}, 240_000);

it('a check that restates the rule is no catch: a wrong deadline counts once there are two holders', async () => {
  const [wrong] = SWITCHES.filter(({ name }) => name === 'deadline-from-receipt');
  expect.assert(wrong !== undefined);
  const options = { maxSeeds: 2_000, quick: true, witnesses: true };
  expect(await judge(wrong, { ...options, judges: 'checks' })).toMatchObject({ by: 'DEADLINE' });
  expect(await judge(wrong, { ...options, judges: 'harm' })).toMatchObject({ by: 'OVERLAP' });
}, 240_000);

it(`the relation alone rejects runs of ${RELATION_CATCHES} switches`, async () => {
  let caught = 0;
  await inParallel(SWITCHES, 2, async (each) => {
    const { by } = await judge(each, { judges: 'relation', maxSeeds: 2, quick: true, witnesses: false });
    if (by !== undefined) caught++;
    return caught < RELATION_CATCHES;
  });
  expect(caught).toBeGreaterThanOrEqual(RELATION_CATCHES);
}, 240_000);
