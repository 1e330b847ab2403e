import { nextInt } from '../../../../src/base/random.js';
import type { Store } from '../../../../src/core/replica/ports.js';
import { Coverage } from '../coverage.js';
import type { CrashOptions } from '../ports.js';
import { DiskWorld, type Kind } from './fixtures.js';
import { StoreWorkload } from './workload.js';

/** Every kind of crash. */
export const CRASH_KINDS: readonly CrashOptions[] = (['unsynced', 'none'] as const).flatMap((lose) =>
  (['lost', 'torn', 'kept'] as const).map((inFlight) => ({ lose, inFlight })),
);

/**
 * Runs a series of processes on one disk, and ends each with a random kind of crash. Returns the trace. Throws if a
 * start loads a state that is not permitted.
 */
export async function runCrashLoop(kind: Kind, seed: number, coverage = new Coverage()): Promise<readonly string[]> {
  const world = new DiskWorld(kind, seed, coverage);
  const { disk } = world;
  const { random } = world.runtime;
  const workload = new StoreWorkload(random);
  await world.bootstrap();
  for (let process = 0; process < 8; process++) {
    const store = await openEventually(world);
    workload.started(store);
    const acts = nextInt(random, 1, 25);
    for (let act = 0; act < acts && !workload.failed; act++) {
      if (nextInt(random, 0, 60) === 0) disk.fail(nextInt(random, 0, 1) === 0 ? 'EIO' : 'ENOSPC');
      if (nextInt(random, 0, 30) === 0) disk.stall();
      if (nextInt(random, 0, 10) === 0) disk.resume();
      await workload.act(store);
      await world.steps(nextInt(random, 0, 6));
    }
    disk.resume();
    if (nextInt(random, 0, 4) === 0) await world.until(store.close().catch(() => undefined));
    const how = CRASH_KINDS[nextInt(random, 0, CRASH_KINDS.length - 1)];
    if (how !== undefined) disk.crash(how);
    world.runtime.trace(`ends, ${JSON.stringify(how)}`);
  }
  workload.started(await openEventually(world));
  return world.lines;
}

/** Opens the store, sometimes after processes that crash while they open it. */
async function openEventually(world: DiskWorld): Promise<Store> {
  const { disk } = world;
  const { random } = world.runtime;
  while (nextInt(random, 0, 3) === 0) {
    disk.open().catch(() => undefined);
    await world.steps(nextInt(random, 0, 8));
    const how = CRASH_KINDS[nextInt(random, 0, CRASH_KINDS.length - 1)];
    if (how !== undefined) disk.crash(how);
  }
  for (;;) {
    try {
      return await world.open();
    } catch (error) {
      // A failure that was injected earlier may hit this start. The next start must still find all the data.
      if (!(error instanceof Error && 'code' in error)) throw error;
      disk.crash({ lose: 'unsynced', inFlight: 'lost' });
    }
  }
}
