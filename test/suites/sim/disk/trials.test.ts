/** Trial starts report their results, leave the real disk unchanged, and cover every kind of damage. */
import { describe, expect, it } from 'vitest';
import { createRandom } from '../../../../src/base/random.js';
import type { Store } from '../../../../src/core/replica/ports.js';
import type { Loaded } from '../../../../src/core/replica/types.js';
import { openStore } from '../../../../src/server/storage/open.js';
import { DirectoryRefused } from '../../../../src/server/storage/refused.js';
import {
  snapshotAt,
  domainRecord,
  entries,
  EXPECTED,
  genesisFor,
  hard,
  logWrite,
  Reports,
} from '../../../server/storage/fixtures.js';
import { Coverage } from '../coverage.js';
import type { Violation } from '../observation.js';
import type { Disk } from '../ports.js';
import { ByteDisk } from './byte-disk.js';
import { flipByte, loseWrites, dataDirectoryOf } from './damage.js';
import { Device } from './device.js';
import { DirectoryNode } from './file-tree.js';
import { DiskWorld, LATENCY } from './fixtures.js';
import { simulatedDatabases } from './sim-database.js';
import { find, simulatedFiles } from './sim-files.js';
import type { TrialOutcome, TrialOptions } from './trials.js';

/** Creates a disk that runs a trial start at every operation. */
function tried(judge: TrialOptions['afterPowerLoss'] = () => undefined) {
  const world = new DiskWorld(ByteDisk, 1);
  const coverage = new Coverage();
  const faults: Violation[] = [];
  const disk = new ByteDisk(world.runtime, EXPECTED, LATENCY, {
    random: createRandom(7),
    every: 1,
    coverage,
    afterPowerLoss: judge,
    report: (fault) => faults.push(fault),
    threw: (error) => {
      throw error;
    },
  });
  return { world, disk, coverage, faults };
}

async function form(world: DiskWorld, disk: Disk): Promise<Store> {
  const directory = await world.until(disk.prepare());
  await world.until(disk.storeGenesis(genesisFor(directory)));
  return world.until(disk.open());
}

/** Writes entries of several terms, truncates a block in the middle, and saves two snapshots. */
async function fill(world: DiskWorld, store: Store): Promise<void> {
  const reports = new Reports();
  store.listen(reports);
  store.write(logWrite(1, 1, entries(1, 6, 1)));
  await world.until(reports.until('written 1'));
  store.write(logWrite(2, 3, entries(5, 8, 3), { truncateFrom: 5, hard: hard(3) }));
  store.saveSnapshot(snapshotAt(4, 1, { put: [domainRecord('x', 2), domainRecord('y', 3)] }));
  await world.until(reports.until('cut 4'));
  store.write(logWrite(3, 4, entries(9, 10, 4), { hard: hard(4) }));
  await world.until(reports.until('written 3'));
  store.saveSnapshot(snapshotAt(6, 3, { put: [domainRecord('x', 5)] }));
  await world.until(reports.until('cut 6'));
  store.write(logWrite(4, 5, [], { hard: hard(5) }));
  await world.until(reports.until('written 4'));
}

describe('trial starts', () => {
  it('see every state between two operations, and leave the disk unchanged', async () => {
    const seen = new Set<string>();
    const note = (outcome: TrialOutcome) => {
      seen.add(outcome.type === 'found' ? `${outcome.type} ${outcome.loaded.entries.length}` : outcome.type);
      return undefined;
    };
    const [one, other] = [tried(note), new DiskWorld(ByteDisk, 1)];
    await fill(one.world, await form(one.world, one.disk));
    await fill(other, await form(other, other.disk));
    expect(one.world.scheduler.now).toBe(other.scheduler.now);
    expect(one.world.lines).toEqual(other.lines);
    expect([...seen].sort()).toEqual(['found 0', 'found 10', 'found 6', 'found 8', 'nothing']);
    expect(one.faults).toEqual([]);
    for (const name of ['power loss tried', 'damaged copy refused', 'damage harmless']) {
      expect(one.coverage.counts.get(name)).toBeGreaterThan(0);
    }
  });

  it('report the violations that their checker finds', async () => {
    const { world, disk, faults } = tried((outcome) =>
      outcome.type === 'found' ? { code: 'DUR', text: 'too little' } : undefined,
    );
    await form(world, disk);
    expect(faults[0]).toEqual({ code: 'DUR', text: 'if power were lost now: too little' });
  });
});

describe('damage', () => {
  it('of every kind is either rejected or harmless', async () => {
    const world = new DiskWorld(ByteDisk, 1);
    await fill(world, await form(world, world.disk));
    const { disk } = world;
    disk.crash({ lose: 'none', inFlight: 'lost' });
    // The last writes of this copy cannot be undone, so the test covers only swapped blocks and flipped bytes.
    const root = disk.copy() as DirectoryNode;
    const { loaded } = await world.until(disk.open());
    const device = new Device(EXPECTED.node, world.runtime, LATENCY);
    const random = createRandom(3);
    const kinds = new Set<string>();
    for (let time = 0; time < 200; time++) {
      const copy = root.fork();
      const place = dataDirectoryOf(find(copy, '/data') as DirectoryNode);
      if (place === undefined) throw new Error('no place');
      const what = time % 2 === 0 ? flipByte(place, random) : loseWrites(place, loaded, random);
      if (what === undefined) continue;
      const found = await world.until(start(copy, device).catch((error: unknown) => error));
      if (found instanceof Error) {
        expect(found).toBeInstanceOf(DirectoryRefused);
        kinds.add(what.replace(/[0-9]+ (of|writes)/, '$1').replace(/record (..).*/, 'record $1'));
      } else expect(found).toEqual(loaded);
    }
    expect([...kinds].sort()).toEqual(
      expect.arrayContaining(['another block in the place of record 03', 'byte of IDENTITY', 'byte of record 05']),
    );
  });
});

async function start(root: DirectoryNode, device: Device): Promise<Loaded> {
  const { process } = device;
  const store = await openStore('/data', EXPECTED, {
    files: simulatedFiles(root, device, process),
    databases: simulatedDatabases(root, process),
    after: () => () => undefined,
  });
  return store.loaded;
}
