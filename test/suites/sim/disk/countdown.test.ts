/** A countdown fires while the chosen operation is in flight, whichever process started it. */
import { expect, it } from 'vitest';
import { KINDS, DiskWorld } from './fixtures.js';

it.each(KINDS)('%s loses power once, at the chosen operation', async (_, kind) => {
  const world = new DiskWorld(kind, 1);
  const { disk } = world;
  let lost = 0;
  // The second operation gives the directory its identity. Without it, the disk counts as empty.
  disk.atOperation(2, () => {
    lost++;
    disk.crash({ lose: 'unsynced', inFlight: 'lost' });
  });
  const first = disk.prepare();
  first.catch(() => undefined);
  await world.steps(1_000);
  expect(lost).toBe(1);
  expect(await world.until(disk.inspect())).toEqual({ type: 'empty' });
  await world.bootstrap();
  await world.open();
  expect(lost).toBe(1);
});

it('a cancelled countdown does not fire', async () => {
  const world = new DiskWorld(KINDS[0][1], 1);
  world.disk.atOperation(1, () => {
    throw new Error('was called off');
  });
  world.disk.cancelAtOperation();
  await world.bootstrap();
  await world.open();
});
