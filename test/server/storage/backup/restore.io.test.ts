/** Follows a backup into a data directory, and on to the state that the directory holds after bootstrap. */
import { mkdir, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import type { DirectoryId, Domain } from '../../../../src/base/ids.js';
import type { Revision } from '../../../../src/base/revision.js';
import type { State } from '../../../../src/core/lease/state.js';
import {
  assumedRevision,
  inspectBackup,
  restoreBackup,
  type RestoreOptions,
} from '../../../../src/server/backup/restore.js';
import { replay } from '../../../../src/server/backup/revisions.js';
import type { Genesis, Loaded } from '../../../../src/core/replica/types.js';
import { inspectDirectory, prepareDirectory } from '../../../../src/server/storage/directory.js';
import { type Files, nodeFiles } from '../../../../src/base/os/files.js';
import { storeGenesis } from '../../../../src/server/storage/initialize.js';
import { readMember } from '../../../../src/server/storage/open.js';
import { nodeStorage } from '../../../../src/server/storage/ports.js';
import { writeRestore } from '../../../../src/server/storage/restore.js';
import { encodeSummary } from '../../../../src/wire/record/cluster.js';
import {
  A,
  domainRecord,
  EXPECTED,
  finishedRecord,
  freshPath,
  genesisFor,
  memberA,
  removePaths,
  SUMMARY,
} from '../fixtures.js';
import { backupOf, HEADER, RECORDS } from './kit.js';

afterAll(removePaths);

async function restored(file: string, options: Partial<RestoreOptions> = {}): Promise<string> {
  const dataDir = await freshPath();
  await restoreBackup(file, { dataDir, floor: 1 as Revision, freezeMs: 15_300, ...options });
  return dataDir;
}

/** Does what a node's first start does. `more` changes the Genesis record that the members agree on. */
async function bootstrap(path: string, more: Partial<Genesis> = {}, files = nodeFiles): Promise<Loaded> {
  const found = await inspectDirectory(path, EXPECTED, files);
  if (found.type !== 'member') {
    const directory: DirectoryId = await prepareDirectory(path, EXPECTED, { ...nodeStorage, files });
    const genesis = { ...genesisFor(directory), freezeMs: 9, stateDigest: found.restored?.digest ?? '', ...more };
    await storeGenesis(path, genesis, memberA(directory), { ...nodeStorage, files });
  }
  return await readMember(path, EXPECTED);
}

function finishedOf(state: State): unknown[] {
  return state.requests.finished.slice(0).map(({ domain, token, reason }) => [domain, token, reason]);
}

describe('a restored state', () => {
  it.each([
    [3, {}, 9_000],
    [6, { heldMs: 2_000 }, 7_000],
    [6, { heldMs: 9_000 }, undefined],
  ])('keeps the rest of a minimum hold at cluster version %i with %o', async (clusterVersion, held, ms) => {
    const records = RECORDS.map((record) =>
      record.type === 'domain' ? { ...record, lease: { ...record.lease, minHoldMs: 9_000, ...held } } : record,
    );
    const summary = encodeSummary({ ...SUMMARY, clusterVersion, skipped: 0 });
    const { coolDowns } = replay(await bootstrap(await restored(await backupOf(records, { summary }))));
    for (const domain of ['orders', 'pool#1'] as Domain[]) {
      expect(coolDowns.get(domain)?.ms).toBe(ms);
      if (ms !== undefined) expect(coolDowns.get(domain)?.principal !== undefined).toBe(clusterVersion > 3);
    }
  });

  it('has no leases or waiters, knows their request ids as ended, and keeps everything else', async () => {
    const saved = { ...SUMMARY, forgotten: 10 as Revision, limits: { ...SUMMARY.limits, queue: 3 } };
    const path = await restored(await backupOf(RECORDS, { summary: encodeSummary(saved) }));
    const state = replay(await bootstrap(path));
    expect([state.leases.size, state.queues.size]).toEqual([0, 0]);
    expect(finishedOf(state)).toEqual([
      ['d', 19, 'released'],
      ['orders', 40, 'earlier_history'],
      ['pool#1', 41, 'earlier_history'],
      ['pool', undefined, 'earlier_history'],
    ]);
    // A retry must match these terms to learn that its lease has ended.
    expect(state.requests.finished.slice(1)).toMatchObject([
      { owner: 'CN=shop', asked: { ttlMs: 60_000, holder: 'h', coolDownMs: 1_000, slots: 1 } },
      { asked: { slots: 2 } },
      { asked: { slots: 2 } },
    ]);
    expect(state.slots.get('pool' as Domain)).toMatchObject({ semaphore: { slots: 2 }, count: 0 });
    expect(state.coolDowns.get('cooling' as Domain)).toMatchObject({ since: state.revision, ms: 5_000 });
    expect(state).toMatchObject({ grantsFrozen: true, limits: saved.limits, requests: { forgotten: 10 } });
    expect((await readdir(path)).sort()).toEqual(['IDENTITY', 'MARK', 'database']);
  });

  it('evicts the oldest requests beyond the limit, and counts them as forgotten', async () => {
    const leases = Array.from({ length: 1_010 }, (_, at) => domainRecord(`d${at}`, 1_000 + at));
    const file = await backupOf([...leases, finishedRecord(10, 20)]);
    const state = replay(await bootstrap(await restored(file)));
    // The last ten leases alone would be fewer than the limit of 16, so the revision before them stays too.
    expect(finishedOf(state)).toEqual(
      leases.slice(750).map((_, at) => [`d${750 + at}`, 1_750 + at, 'earlier_history']),
    );
    expect(state.requests.forgotten).toBe(HEADER.revision + 3);
    expect((await inspectBackup(file)).state.revision).toBe(HEADER.revision + 5);
  });

  it.each([
    ['the longest TTL and cool-down', RECORDS, 0, 62_220],
    ['the TTL of a finished request', [finishedRecord(10)], 0, 15_300],
    ['the default TTL if the backup has none', [], 0, 15_300],
    ['a freeze that had not ended', RECORDS, 90_000, 90_000],
  ])('freezes grants for %s', async (_, records, freezeMs, expected) => {
    expect((await inspectBackup(await backupOf(records, { freezeMs }))).state.freezeMs).toBe(expected);
  });

  it("has a digest that depends on the backup and not on the operator's flags", async () => {
    const infoOf = async (path: string) => (await inspectDirectory(path, EXPECTED)).restored;
    const file = await backupOf();
    const plain = await infoOf(await restored(file));
    const flagged = await infoOf(await restored(file, { floor: 200_000 as Revision, freezeMs: 0 }));
    expect(flagged).toEqual({ ...plain, floor: 200_000, freezeMs: 0 });
    expect((await infoOf(await restored(await backupOf(RECORDS.slice(1)))))?.digest).not.toBe(plain?.digest);
  });

  it('lies one entry after the empty state of a member that is added later', async () => {
    const file = await backupOf();
    const initial = await bootstrap(await restored(file));
    // This member's own restored state must be ignored, because nobody has compared it.
    const added = await bootstrap(await restored(file), { members: [A] });
    expect(initial).toMatchObject({ compactionPoint: { index: 1, term: 1 }, hard: { term: 1 }, entries: [] });
    expect(added).toMatchObject({ snapshot: { index: 0 }, records: [] });
  });
});

describe('a restore', () => {
  it('writes nothing if the records contradict each other', async () => {
    const dataDir = await freshPath();
    const file = await backupOf([domainRecord('a', 5), domainRecord('b', 5)]);
    await expect(restored(file, { dataDir })).rejects.toThrow('its records contradict each other');
    expect(await nodeFiles.list(dataDir)).toBeUndefined();
  });

  it('assumes that a cluster has kept its lead, although its revision has fallen behind the clock', async () => {
    const leadUs = 172_800_000_000;
    const backup = await inspectBackup(await backupOf(RECORDS, { savedAtUnixMs: Date.now() - 60_000, leadUs }));
    const before = Date.now() * 1_000;
    expect(assumedRevision(backup)).toBeGreaterThanOrEqual(before + leadUs);
  });

  it('replaces an earlier restore, but never a directory that a node has used', async () => {
    const [file, other] = [await backupOf(), await backupOf([])];
    const dataDir = await restored(other);
    await restored(file, { dataDir });
    await prepareDirectory(dataDir, EXPECTED);
    await expect(restored(other, { dataDir })).rejects.toThrow('a restore never replaces data');
    const { records } = await bootstrap(dataDir);
    await expect(restored(other, { dataDir })).rejects.toThrow('a restore never replaces data');
    expect((await readMember(dataDir, EXPECTED)).records).toEqual(records);
    expect(records).toHaveLength(4);
  });

  it('writes a private directory', async () => {
    expect((await stat(await restored(await backupOf()))).mode & 0o777).toBe(0o700);
  });

  it('that crashes at any step, or whose first start does, never yields a member with another state', async () => {
    const { state } = await inspectBackup(await backupOf());
    const expected = (await bootstrap(await restored(await backupOf()))).records;
    const outcomes = new Set<string>();
    for (let at = 0, crashed = true; crashed; at++) {
      const path = await freshPath();
      const files = crashingAt(at);
      crashed = await writeRestore(path, state, files)
        .then(() => bootstrap(path, {}, files))
        .then(
          () => false,
          (error: unknown) => (error === CRASH ? true : Promise.reject(error as Error)),
        );
      const left = await inspectDirectory(path, EXPECTED).then(
        (found) => (found.restored === undefined ? found.type : 'restored'),
        (error: unknown) => (String(error).includes('a restore that did not finish') ? 'rejected' : String(error)),
      );
      outcomes.add(left);
      if (left === 'empty' || left === 'rejected') await writeRestore(path, state, nodeFiles);
      expect((await bootstrap(path)).records).toEqual(expected);
    }
    expect([...outcomes]).toEqual(['empty', 'rejected', 'restored', 'member']);
  });
});

describe('a restored directory is rejected', () => {
  it('under another cluster name', async () => {
    const path = await restored(await backupOf());
    await expect(inspectDirectory(path, { ...EXPECTED, cluster: 'other' })).rejects.toThrow('backup of cluster "test"');
  });

  it('if its state is damaged or lost before bootstrap', async () => {
    const path = await restored(await backupOf());
    await prepareDirectory(path, EXPECTED);
    const file = join(path, 'RESTORE');
    await writeFile(file, (await readFile(file)).subarray(0, -1));
    await expect(bootstrap(path)).rejects.toThrow(/checksum is wrong.*snapshot restore/);
    await rm(file);
    await expect(bootstrap(path)).rejects.toThrow(/RESTORE: is missing.*snapshot restore/);
  });

  it('if a node has announced it as empty', async () => {
    const path = await freshPath();
    await prepareDirectory(path, EXPECTED);
    await writeFile(join(path, 'RESTORE'), await readFile(join(await restored(await backupOf()), 'RESTORE')));
    await expect(bootstrap(path)).rejects.toThrow('was restored while a node was starting');
  });

  it('if Genesis names another state, as is an empty directory', async () => {
    const [path, empty] = [await restored(await backupOf()), await freshPath()];
    await mkdir(empty);
    for (const [directory, stateDigest] of [
      [path, ''],
      [path, 'f'],
      [empty, 'f'],
    ] as const)
      await expect(bootstrap(directory, { stateDigest })).rejects.toThrow('does not hold the state');
  });
});

const CRASH = new Error('crashed');

/** Crashes before the write operation number `at`. A file that was being written keeps half of its bytes. */
function crashingAt(at: number): Files {
  let count = 0;
  const step = (operation: () => Promise<void>): Promise<void> =>
    count++ === at ? Promise.reject(CRASH) : operation();
  return {
    ...nodeFiles,
    makeDirectory: (path) => step(() => nodeFiles.makeDirectory(path)),
    writeSynced: async (path, bytes) => {
      await step(() => nodeFiles.writeSynced(path, bytes.subarray(0, bytes.length / 2)));
      await step(() => nodeFiles.writeSynced(path, bytes));
    },
    rename: (from, to) => step(() => nodeFiles.rename(from, to)),
    syncDirectory: (path) => step(() => nodeFiles.syncDirectory(path)),
    remove: (path) => step(() => nodeFiles.remove(path)),
  };
}
