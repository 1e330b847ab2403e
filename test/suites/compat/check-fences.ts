import { join } from 'node:path';
import { expect } from 'vitest';
import { ROOT } from '../../support/processes/package.js';
import { CURRENT } from './build.js';
import type { Fixture, StoredFence } from './manifest.js';
import { type Guard, leaseOf, type StoreKind } from './stores/store.js';

/** `fencepost fence` loads its driver from the project in the current folder. */
const DRIVERS = join(ROOT, 'test/support/third-party');

/** Restores a fixture's store and checks that the guards of `build` enforce everything in it. */
export async function checkStore(
  fixture: Fixture,
  kind: StoreKind,
  { migrate = false, probes = true, build = CURRENT } = {},
): Promise<void> {
  const expected = fixture.stores[kind.name];
  const [first] = fixture.fences;
  if (expected === undefined || first === undefined) throw new Error(`the fixture has no fences in ${kind.name}`);
  await using store = await kind.start(build);
  await store.restore(join(fixture.folder, 'fences', kind.name));
  if (migrate) await CURRENT.command(['fence', 'migrate', '--at', store.address ?? ''], DRIVERS);

  if (probes) expect((await store.probe?.(leaseOf(first))) ?? {}).toMatchObject(expected.probe);
  const guards = (await store.guards()).filter((guard) => expected.layouts.includes(guard.layout));
  expect(guards.map((guard) => guard.layout)).toEqual(expected.layouts);
  for (const guard of guards) {
    for (const fence of fixture.fences) await checkFence(guard, fence);
  }
}

/** The rejections come first. An accepted write would store the fence again and hide a fence that was not found. */
async function checkFence(guard: Guard, fence: StoredFence): Promise<void> {
  const lease = leaseOf(fence);
  const { domain, token } = lease;
  const where = `${domain} in the ${guard.layout} layout`;
  const write = (change: Partial<typeof lease>, value: string) => guard.write({ ...lease, ...change }, value);

  expect(await write({ token: token - 1n }, 'lower'), where).toEqual({ status: 'stale', fence: token });
  expect(await write({ cluster: 'other' }, 'other'), where).toMatchObject({ status: 'rejected', reason: 'issuer' });
  if (guard.layout === 'domain') {
    const outcome = await write({ incarnation: '0'.repeat(32) }, 'other');
    expect(outcome, where).toMatchObject({ status: 'rejected', reason: 'incarnation' });
  }
  expect(await guard.read(domain), where).toBe(fence.value);

  expect(await write({}, 'equal'), where).toMatchObject({ status: 'applied' });
  expect(await guard.read(domain), where).toBe('equal');
  expect(await write({ token: token + 1n }, 'greater'), where).toMatchObject({ status: 'applied' });
  expect(await write({}, 'superseded'), where).toEqual({ status: 'stale', fence: token + 1n });
  expect(await guard.read(domain), where).toBe('greater');
}
