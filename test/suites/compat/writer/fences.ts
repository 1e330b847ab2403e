/** Writes the stored fences of a fixture. */
import assert from 'node:assert/strict';
import { mkdir } from 'node:fs/promises';
import { execute } from '../../../support/processes/child.js';
import { ROOT } from '../../../support/processes/package.js';
import type { Build } from '../build.js';
import { placesOf } from '../history.js';
import { readFixtures, type StoredFence, type StoreManifest } from '../manifest.js';
import { leaseOf, type StoreKind } from '../stores/store.js';

const ISSUER = { cluster: 'compat', incarnation: '6fb2c1d07a9e4b35812f0c4d5e6a7b89' };

/** Guards read no clock, so these tokens stay valid. The last one is odd and above 2^53: a double would round it. */
export const FENCES: readonly StoredFence[] = [
  { ...ISSUER, domain: 'orders/eu', token: '1796000000000041', value: 'seven crates for Zürich' },
  { ...ISSUER, domain: 'gpu#1', token: '1796000000000077', value: 'training run' },
  { ...ISSUER, domain: 'wide/token', token: '9007199254740993', value: 'all 64 bits' },
];

/** Returns the format of this store's last dump, if `commit` has the same SQL files. A new dump would only repeat it. */
export async function formatWithSameSchema(
  { name, schemaFolder }: StoreKind,
  commit: string,
): Promise<number | undefined> {
  const last = readFixtures().findLast(({ stores }) => name in stores);
  if (last === undefined || schemaFolder === undefined) return undefined;
  const withoutMoves = ['--find-renames=100%', '--diff-filter=r'];
  const diff = [
    'diff',
    '--name-only',
    ...withoutMoves,
    last.commit,
    commit,
    '--',
    ...placesOf(`${schemaFolder}/*.sql`),
  ];
  return (await execute('git', diff, { cwd: ROOT })).stdout === '' ? last.format : undefined;
}

/** Stores {@link FENCES} through every guard of `build` for this store, and saves the store in `folder`. */
export async function writeFences(kind: StoreKind, build: Build, folder: string): Promise<StoreManifest> {
  await using store = await kind.start(build);
  await store.create();
  const guards = await store.guards();
  for (const guard of guards) {
    for (const fence of FENCES) {
      const lease = leaseOf(fence);
      // Two writes, so that the stored fence is the result of a raise and not only of an insert.
      assert.equal((await guard.write({ ...lease, token: lease.token - 5n }, 'earlier')).status, 'applied');
      assert.equal((await guard.write(lease, fence.value)).status, 'applied');
    }
  }
  const [first] = FENCES;
  assert.ok(first !== undefined);
  await store.addExtras?.(leaseOf(first));
  await mkdir(folder, { recursive: true });
  await store.save(folder);
  return { layouts: guards.map((guard) => guard.layout), probe: (await store.probe?.(leaseOf(first))) ?? {} };
}
