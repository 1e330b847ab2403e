/** Runs the shared store test suite on a ByteDisk, in virtual time. */
import { afterAll, beforeAll, describe } from 'vitest';
import { genesisFor } from '../../../server/storage/fixtures.js';
import { storeSuite } from '../../../server/storage/store.suite.js';
import { ByteDisk } from './byte-disk.js';
import { DiskWorld } from './fixtures.js';

describe('store on a simulated disk', () => {
  const worlds: DiskWorld[] = [];
  let running = true;
  // The suite only awaits promises, so this loop advances virtual time.
  beforeAll(() => {
    const pump = () => {
      for (const { scheduler } of worlds) scheduler.runNext(Infinity);
      if (running) setImmediate(pump);
    };
    pump();
  });
  afterAll(() => {
    running = false;
  });

  storeSuite(async () => {
    const world = new DiskWorld(ByteDisk, worlds.length);
    worlds.splice(0, worlds.length > 3 ? 1 : 0);
    worlds.push(world);
    const { disk } = world;
    const genesis = genesisFor(await disk.prepare());
    await disk.storeGenesis(genesis);
    return {
      genesis,
      open: () => disk.open(),
      kill() {
        disk.crash({ lose: 'none', inFlight: 'kept' });
        return Promise.resolve();
      },
      breakNextWrite() {
        disk.fail('EIO');
      },
    };
  }, 30);
});
