/** The quick version of `npm run sim:gate`: some switches, each with the seed that caught it last. */
import { afterEach, expect, it } from 'vitest';
import { removeBundles } from '../runner/bundle.js';
import { judge, main } from './main.js';
import type { Switch } from './mutant.js';
import { SWITCHES } from './mutants.js';

afterEach(removeBundles);

function named(name: string): Switch {
  const found = SWITCHES.find((each) => each.name === name);
  if (found === undefined) throw new Error(`no switch is named ${name}`);
  return found;
}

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
  const wrong = named('deadline-from-receipt');
  const options = { maxSeeds: 2_000, quick: true, witnesses: true };
  expect(await judge(wrong, { ...options, judges: 'checks' })).toMatchObject({ by: 'DEADLINE' });
  expect(await judge(wrong, { ...options, judges: 'harm' })).toMatchObject({ by: 'OVERLAP' });
}, 240_000);

it.each([
  'vote-before-durable',
  'second-vote',
  'campaign-before-durable',
  'vote-reset-on-step-down',
  'no-noop',
  'heartbeat-commits-beyond-match',
  'append-answered-before-durable',
  'renewal-without-round',
  'round-taken-as-confirmed',
  'repeated-grant-is-no-renewal',
  'served-before-the-noop',
  'read-without-round',
  'early-withdrawal-forgotten',
  'release-of-another-token',
  'last-come-first-served',
])(
  'the relation alone rejects a run of %s',
  async (name) => {
    const verdict = await judge(named(name), { judges: 'relation', maxSeeds: 40, quick: true, witnesses: false });
    expect(verdict.by).toBe('relation REL');
  },
  240_000,
);
