import { expect } from 'vitest';
import { MAX_SEMAPHORES } from '../../../../src/base/limits.js';
import { ProcessCluster } from '../../../support/processes/cluster.js';
import { patchedPackage } from '../../../support/processes/package.js';
import { Stage, type Subject } from './stage.js';

const HOUR_MS = 3_600_000;
const BATCH = 250;

/** Only an operator can free a quota that permanent semaphores fill, so an acquire must fail instead of waiting. */
export async function permanentSemaphores(subject: Subject): Promise<void> {
  // Permanent semaphores stem from before cluster version 8, so only a patched node creates them.
  await using patched = await patchedPackage({
    file: 'base/cluster-version.js',
    text: 'const FORGETTABLE_SEMAPHORE_VERSION = 8;',
    replacement: 'const FORGETTABLE_SEMAPHORE_VERSION = 99;',
  });
  await using cluster = await ProcessCluster.started({ nodes: 1, package: patched.path });
  await using stage = await Stage.start(cluster, subject);
  const terms = { slots: 3, ttlMs: HOUR_MS };
  for (let first = 0; first < MAX_SEMAPHORES / 2; first += BATCH) {
    const names = Array.from({ length: BATCH }, (_, offset) => `tenant/${first + offset}`);
    await Promise.all(names.map((name) => stage.observer.withLease(name, terms, () => undefined)));
  }
  const result = await stage.adapter.send('acquire', { ...terms, domain: 'tenant/new', waitMs: HOUR_MS }).result();
  expect(JSON.stringify(result)).toContain('fencepost semaphore delete');
  const rejected = stage.observer.acquire('tenant/new', terms);
  await expect(rejected).rejects.toMatchObject({ code: 'QUOTA_EXCEEDED', retryable: false });
}
