import { expect, it } from 'vitest';
import { goMissing } from '../clients/go/toolchain.js';
import { Child } from '../../support/processes/child.js';
import { ROOT } from '../../support/processes/package.js';
import { EXTENDED_TAG, sized } from '../../support/gate.js';

/** Runs the command as a user does. */
async function chaos(...args: string[]) {
  const child = new Child(process.execPath, ['scripts/test/chaos.js', ...args], { cwd: ROOT, timeout: 1_100_000 });
  return { code: await child.exited, text: child.stdout + child.stderr };
}

it(
  'a short run on real processes injects every kind of fault and finds no violation',
  { timeout: 1_200_000, tags: [EXTENDED_TAG] },
  async () => {
    // Without the flag, the command draws a seed.
    const seed = sized(['--seed', '1'], []);
    // Only a run of a minute waits for a scrub.
    const { code, text } = await chaos('--minutes', sized('0.25', '1'), ...seed);
    expect(code, text).toBe(0);
    expect(text).toMatch(/^verdict after \d+ s: nothing violated$/m);
    const [, grants = '0', claims = '0', writes = '0'] =
      /grants (\d+), claims (\d+), writes (\d+)/.exec(text) ?? expect.fail(text);
    for (const count of [grants, claims, writes]) expect(Number(count), text).toBeGreaterThan(0);
    expect(text).toMatch(
      goMissing === undefined ? /^Porcupine: \d+ calls .* are linearizable/m : /^skipped +Porcupine/m,
    );
    const made = [...text.matchAll(/^ +(\d+) {2}\S/gm)].reduce((sum, [, count]) => sum + Number(count), 0);
    expect(made, text).toBeGreaterThan(3);
    expect(text, 'a fault with a count of zero').not.toMatch(/^ +0 {2}\S/m);
  },
);

it('the command exits with 2 on invalid arguments', async () => {
  expect((await chaos('--minutes', '0', '--nodes', '4')).code).toBe(2);
});
