/** Operations on a disk that no process has open: copy, restore, wipe and byte flips. */
import { describe, expect, it } from 'vitest';
import type { Store } from '../../../../src/core/replica/ports.js';
import type { Loaded } from '../../../../src/core/replica/types.js';
import { DirectoryRefused } from '../../../../src/server/storage/refused.js';
import {
  B,
  snapshotAt,
  domainRecord,
  entries,
  hard,
  logWrite,
  meta,
  readChunks,
  Reports,
} from '../../../server/storage/fixtures.js';
import { ByteDisk } from './byte-disk.js';
import { DiskWorld, KINDS } from './fixtures.js';
import { ObjectDisk } from './object-disk.js';

/** Writes votes, a truncated tail, saved and installed snapshots, and a table that is being swept. */
async function fill(world: DiskWorld, store: Store): Promise<void> {
  const reports = new Reports();
  store.listen(reports);
  store.write(logWrite(1, 1, entries(1, 6, 1), { hard: hard(1, B) }));
  store.saveSnapshot(snapshotAt(4, 1, { put: [domainRecord('x', 2), domainRecord('y', 3)] }));
  await world.until(reports.until('cut 4'));
  for (const chunk of await readChunks(store.openSnapshot(), 200)) store.stage({ ...chunk, meta: meta(9, 1) });
  store.write(logWrite(2, 2, entries(10, 14, 2), { install: meta(9, 1) }));
  await world.until(reports.until('written 2'));
  store.write(logWrite(3, 3, entries(13, 15, 3), { truncateFrom: 13, hard: hard(3, B) }));
  store.saveSnapshot(snapshotAt(11, 2, { put: [domainRecord('z', 11)], keepFrom: 8 }));
  store.write(logWrite(4, 3, entries(16, 16, 3), { hard: hard(3, B) }));
  await world.until(reports.until('written 4'));
}

async function filled(kind: (typeof KINDS)[number][1], seed = 1): Promise<{ world: DiskWorld; loaded: Loaded }> {
  const world = new DiskWorld(kind, seed);
  await world.bootstrap();
  await fill(world, await world.open());
  world.disk.crash({ lose: 'none', inFlight: 'kept' });
  return { world, loaded: await loadedOf(world) };
}

async function loadedOf(world: DiskWorld, disk = world.disk): Promise<Loaded> {
  const { loaded } = await world.until(disk.open());
  disk.crash({ lose: 'none', inFlight: 'kept' });
  return loaded;
}

describe.each(KINDS)('%s', (_, kind) => {
  it('is restored exactly from a copy, repeatedly and on another disk', async () => {
    const { world, loaded } = await filled(kind);
    const { disk } = world;
    expect(loaded.entries).toHaveLength(7);
    const copy = disk.copy();
    for (let again = 0; again < 2; again++) {
      const store = await world.open();
      const reports = new Reports();
      store.listen(reports);
      store.write(logWrite(1, 4, entries(15, 20, 4), { truncateFrom: 15 }));
      store.saveSnapshot(snapshotAt(14, 3, { put: [domainRecord('x', 14)] }));
      store.write(logWrite(2, 5, []));
      await world.until(reports.until('written 2'));
      disk.crash({ lose: 'unsynced', inFlight: 'lost' });
      expect((await loadedOf(world)).hard).toEqual(hard(5));
      disk.restore(copy);
      // The restored data is durable.
      disk.crash({ lose: 'unsynced', inFlight: 'lost' });
      expect(await loadedOf(world)).toEqual(loaded);
    }
    const clone = world.another(kind);
    clone.restore(copy);
    expect(await loadedOf(world, clone)).toEqual(loaded);
  });

  it('is empty after a wipe, and gets a new identity', async () => {
    const { world, loaded } = await filled(kind);
    const { disk } = world;
    disk.wipe();
    expect(await world.until(disk.inspect())).toEqual({ type: 'empty' });
    const directory = await world.until(disk.prepare());
    expect(directory).toMatch(/^[0-9a-f]{32}$/);
    expect(loaded.genesis.members.map((member) => member.directory)).not.toContain(directory);
    await expect(world.open()).rejects.toThrow('holds no member');
  });

  it('rejects a copy of another kind of disk', () => {
    const [one, two] = [new DiskWorld(ByteDisk, 1), new DiskWorld(ObjectDisk, 1)];
    expect(() => {
      one.disk.restore(two.disk.copy());
    }).toThrow('not a copy');
    expect(() => {
      two.disk.restore(one.disk.copy());
    }).toThrow('not a copy');
  });
});

describe('ByteDisk', () => {
  it('with a flipped byte either is rejected or loads the same data', async () => {
    const { world, loaded } = await filled(ByteDisk, 3);
    const { disk } = world;
    const copy = disk.copy();
    const places = new Set<string>();
    let harmless = 0;
    for (let flips = 0; flips < 800; flips++) {
      disk.restore(copy);
      expect(disk.corruptByte()).toBe(true);
      const place = /of (.*) flips/.exec(world.lines.at(-1) ?? '')?.[1] ?? '';
      const opened = await world.until(disk.open().catch((error: unknown) => error));
      if (opened instanceof Error) {
        expect(opened).toBeInstanceOf(DirectoryRefused);
        places.add(place);
      } else {
        expect((opened as Store).loaded).toEqual(loaded);
        harmless++;
      }
      disk.crash({ lose: 'none', inFlight: 'lost' });
    }
    // The flips hit every kind of record: hard state, Genesis, log, pointer, meta and state. The mark has two slots.
    expect([...places].map((place) => place.replace(/^(record 0\d).*/, '$1')).sort()).toEqual(
      expect.arrayContaining(['IDENTITY', 'record 01', 'record 02', 'record 03', 'record 04', 'record 05']),
    );
    expect(harmless).toBeGreaterThan(0);
    expect(harmless).toBeLessThan(300);
    expect(world.coverage.counts.get('byte flipped')).toBe(800);
  });

  it('has no byte to corrupt while it is empty', () => {
    expect(new DiskWorld(ByteDisk, 1).disk.corruptByte()).toBe(false);
  });
});
