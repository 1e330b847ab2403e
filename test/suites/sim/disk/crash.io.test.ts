/** After any kind of crash at any point, a start must succeed and find every write that was reported as durable. */
import { describe, expect, it } from 'vitest';
import { genesisFor } from '../../../server/storage/fixtures.js';
import { Coverage } from '../coverage.js';
import { ByteDisk } from './byte-disk.js';
import { CRASH_KINDS, runCrashLoop } from './crash-loop.js';
import { DiskWorld, KINDS } from './fixtures.js';
import { StoreWorkload } from './workload.js';

describe.each(KINDS)('%s', (_, kind) => {
  it('keeps every write reported as durable through any crash, write failure or stall', async () => {
    const coverage = new Coverage();
    for (let seed = 0; seed < 25; seed++) await runCrashLoop(kind, seed, coverage);
    const wanted = [
      'crash while a write was under way',
      'write torn',
      'write failed EIO',
      'write failed ENOSPC',
      'stall',
      ...(kind === ByteDisk ? ['unsynced lost', 'unsynced lost, later synced kept', 'mark lost', 'mark torn'] : []),
    ];
    expect(wanted.filter((name) => !coverage.counts.has(name))).toEqual([]);
    expect(coverage.counts.has('open refused')).toBe(false);
  });

  it('is empty, new or a member after a crash at any step of its first start, and can continue', async () => {
    const coverage = new Coverage();
    const found = new Set<string>();
    for (const how of CRASH_KINDS) {
      for (let seed = 0; seed < 2; seed++) {
        const formed: boolean[] = [];
        for (let steps = 0; !formed.includes(true); steps++) {
          const world = new DiskWorld(kind, seed, coverage);
          const { disk } = world;
          let prepared = undefined as string | undefined;
          const bootstrapping = (async () => {
            await disk.inspect();
            const directory = await disk.prepare();
            prepared = directory;
            await disk.storeGenesis(genesisFor(directory));
            return true;
          })();
          void bootstrapping.then(
            () => formed.push(true),
            () => undefined,
          );
          await world.steps(steps);
          disk.crash(how);
          const left = await world.until(disk.inspect());
          found.add(left.type);
          if (formed.includes(true)) expect(left.type).toBe('member');
          if (prepared !== undefined) expect(left).toMatchObject({ directory: prepared });
          if (left.type !== 'member') await world.bootstrap();
          await world.open();
          // A power loss must not undo anything that the first start has stored.
          disk.crash({ lose: 'unsynced', inFlight: 'lost' });
          const store = await world.open();
          expect(store.loaded.entries).toEqual([]);
          expect(store.loaded.genesis.members[0]).toEqual(
            prepared === undefined ? expect.anything() : { node: 'a', directory: prepared },
          );
        }
      }
    }
    expect([...found].sort()).toEqual(['empty', 'member', 'new']);
    expect(coverage.counts.get('crash while forming files')).toBeGreaterThan(0);
    expect(coverage.counts.has('open refused')).toBe(false);
  });

  it('reports nothing to a process after its crash', async () => {
    const world = new DiskWorld(kind, 1);
    const { disk } = world;
    await world.bootstrap();
    const settled: string[] = [];
    const note = (what: string) => () => settled.push(what);
    for (const inFlight of ['lost', 'kept'] as const) {
      const store = await world.open();
      const workload = new StoreWorkload(world.runtime.random);
      let reports = 0;
      store.listen({
        written: () => reports++,
        snapshotWritten: () => reports++,
        report: () => undefined,
        staged: () => reports++,
        failed: () => reports++,
      });
      for (let i = 0; i < 5; i++) await workload.act(store).catch(() => undefined);
      store.close().then(note('close'), note('close failed'));
      await world.steps(1);
      const before = reports;
      disk.crash({ lose: 'unsynced', inFlight });
      await world.steps(1_000);
      expect(reports).toBe(before);
    }
    disk.prepare().then(note('prepare'), note('prepare failed'));
    disk.crash({ lose: 'none', inFlight: 'lost' });
    await world.steps(1_000);
    expect(settled).toEqual([]);
  });

  it('runs the same way for the same seed', async () => {
    const [first, second, other] = [
      await runCrashLoop(kind, 5),
      await runCrashLoop(kind, 5),
      await runCrashLoop(kind, 6),
    ];
    expect(first.length).toBeGreaterThan(8);
    expect(second).toEqual(first);
    expect(other).not.toEqual(first);
  });
});
