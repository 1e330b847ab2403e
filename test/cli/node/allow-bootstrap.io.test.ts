import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { temporaryFolder } from '../../support/cleanup.js';
import { NOTHING, run } from '../kit.js';

function site() {
  const folder = temporaryFolder();
  const allow = (words: string) => run(`allow-bootstrap ${words}`, NOTHING, { folder });
  const permits = () => ['a', 'b'].map((name) => existsSync(join(folder, name, 'BOOTSTRAP')));
  const loseDisks = () => {
    for (const name of ['a', 'b']) rmSync(join(folder, name), { recursive: true, force: true });
  };
  return { folder, allow, permits, loseDisks };
}

it('with --once, permits only the first start', async () => {
  const { allow, permits, loseDisks } = site();
  expect([(await allow('--once started a b')).code, permits()]).toEqual([0, [true, true]]);
  loseDisks();
  expect([(await allow('--once started a b')).code, permits()]).toEqual([0, [false, false]]);
});

it('permits nothing beside a member, whose cluster --once records as started', async () => {
  const { folder, allow, permits, loseDisks } = site();
  mkdirSync(join(folder, 'b'));
  writeFileSync(join(folder, 'b/MARK'), '');
  const { code, err } = await allow('a b');
  expect([code, err]).toEqual([1, expect.stringContaining('already holds a member')]);
  expect([(await allow('--once started a b')).code, permits()]).toEqual([0, [false, false]]);
  loseDisks();
  await allow('--once started a b');
  expect(permits()).toEqual([false, false]);
});
