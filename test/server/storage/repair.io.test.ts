import {
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { AssertionFailed } from '../../../src/base/assert.js';
import { crc32c } from '../../../src/base/digest.js';
import type { Repair } from '../../../src/core/replica/repair/types.js';
import { type Store, StoreDamaged } from '../../../src/core/replica/ports.js';
import type { StoreReport } from '../../../src/core/replica/types.js';
import { isDiskFault, wrapLevelError } from '../../../src/server/storage/database.js';
import { inspectDirectory, prepareDirectory } from '../../../src/server/storage/directory.js';
import { nodeFiles } from '../../../src/base/os/files.js';
import { storeGenesis } from '../../../src/server/storage/initialize.js';
import { openStore, readMember } from '../../../src/server/storage/open.js';
import { nodeStorage } from '../../../src/server/storage/ports.js';
import { DirectoryRefused } from '../../../src/server/storage/refused.js';
import { readRepairs, writeRepairs } from '../../../src/server/storage/repairs-file.js';
import { beginReplacement, replacementAfter } from '../../../src/server/storage/replace.js';
import { retireDirectory } from '../../../src/server/storage/retired.js';
import {
  domainRecord,
  entries,
  EXPECTED,
  freshPath,
  genesisFor,
  logWrite,
  memberA,
  readChunks,
  removePaths,
  Reports,
  snapshotAt,
  SUMMARY,
} from './fixtures.js';
import { readImage } from './images.js';

afterAll(removePaths);

const NOW = 1_796_000_000_000;
const DAY_MS = 86_400_000;
const RECORDS = [domainRecord('x', 2, 'holder-in-a-table'), domainRecord('y', 3)];
const REPAIR: Repair = { atUnixMs: NOW, cause: 'damaged', method: 'rewrite', detail: 'a finding' };
const CONTENTS = {
  summary: SUMMARY,
  records: RECORDS,
  compactionIndex: 0,
  entries: entries(1, 9, 1),
  repairs: [REPAIR],
};

/** An open store with a state in a table file, and the entries 7 to 9 in the write-ahead log. Its pauses take no time. */
async function running(files = nodeFiles) {
  const path = await freshPath();
  const directory = await prepareDirectory(path, EXPECTED);
  await storeGenesis(path, genesisFor(directory), memberA(directory));
  const first = await openStore(path, EXPECTED);
  first.listen(new Reports());
  first.write(logWrite(1, 1, entries(1, 6, 1)));
  first.saveSnapshot(snapshotAt(4, 1, { put: RECORDS }));
  await first.close();
  const after = (_ms: number, run: () => void) => nodeStorage.after(0, run);
  const store = await openStore(path, EXPECTED, { ...nodeStorage, files, after });
  const reports = new Reports();
  store.listen(reports);
  for (const index of [7, 8, 9]) {
    store.write(logWrite(index, 1, entries(index, index, 1)));
    await reports.until(`written ${index}`);
  }
  return { path, store, reports };
}

function newest(path: string, pattern: RegExp): string {
  const names = readdirSync(join(path, 'database')).filter((name) => pattern.test(name));
  return join(path, 'database', names.sort().at(-1) ?? '');
}

/** Flips a bit in place. A negative position counts from the end. */
function flip(file: string, at: number | string): void {
  const bytes = readFileSync(file);
  const position = typeof at === 'string' ? bytes.indexOf(at) : (at + bytes.length) % bytes.length;
  bytes.writeUInt8(bytes.readUInt8(position) ^ 1, position);
  writeFileSync(file, bytes, { flag: 'r+' });
}

async function scrubbed(store: Store, reports: Reports): Promise<StoreReport | undefined> {
  reports.latest = undefined;
  store.scrub();
  await expect.poll(() => reports.latest, { interval: 5, timeout: 60_000 }).toBeDefined();
  return reports.latest;
}

const DAMAGES: Record<string, (path: string) => void> = {
  'a table': (path) => {
    flip(newest(path, /ldb$/), 'holder-in-a-table');
  },
  'the last record of the write-ahead log': (path) => {
    flip(newest(path, /log$/), -3);
  },
  'the length of a record': (path) => {
    flip(newest(path, /log$/), 5);
  },
  'the MANIFEST': (path) => {
    flip(newest(path, /^MANIFEST/), -3);
  },
  CURRENT: (path) => {
    flip(join(path, 'database', 'CURRENT'), -2);
  },
  IDENTITY: (path) => {
    flip(join(path, 'IDENTITY'), 30);
  },
  'both slots of MARK': (path) => {
    for (const at of [10, 4106]) flip(join(path, 'MARK'), at);
  },
};

/** These leave no bad checksum, so a start notices them only after LevelDB has opened the files. */
const LOSSES: typeof DAMAGES = {
  'a zeroed write-ahead log': (path) => {
    const log = newest(path, /log$/);
    writeFileSync(log, Buffer.alloc(statSync(log).size), { flag: 'r+' });
  },
  'an emptied write-ahead log': (path) => {
    truncateSync(newest(path, /log$/));
  },
  'an emptied MANIFEST': (path) => {
    truncateSync(newest(path, /^MANIFEST/));
  },
};

const DELETIONS = Object.fromEntries(
  [/^IDENTITY/, /^MARK/, /^database$/, /CURRENT/, /\.log/, /\.ldb/, /./].map((pattern) => [
    `a directory without ${String(pattern)}`,
    (path: string) => {
      for (const name of readdirSync(path, { recursive: true, encoding: 'utf8' }))
        if (pattern.test(name)) rmSync(join(path, name), { recursive: true, force: true });
    },
  ]),
);

describe('a running store', () => {
  it.each(Object.entries({ ...DAMAGES, ...LOSSES, ...DELETIONS }))(
    'finds damage in %s, and a rewrite mends it',
    async (_, damage) => {
      const { path, store, reports } = await running();
      expect(await scrubbed(store, reports)).toMatchObject({ type: 'scrubbed', error: undefined });
      damage(path);
      expect(await scrubbed(store, reports)).toMatchObject({ type: 'damaged' });
      store.rewrite(CONTENTS);
      await reports.until('rewritten');
      expect(reports.latest).toEqual({ type: 'rewritten', error: undefined });
      expect(await scrubbed(store, reports)).toMatchObject({ type: 'scrubbed', error: undefined });
      await store.close();
      expect(await readMember(path, EXPECTED)).toMatchObject({ records: RECORDS, entries: entries(1, 9, 1) });
      expect(readdirSync(path).sort()).toEqual(['IDENTITY', 'MARK', 'REPAIRS', 'database']);
    },
  );

  it.each([
    ['one file', 'damaged', /ldb$/, Infinity],
    ['one file, once', 'scrubbed', /ldb$/, 1],
    ['every file', 'scrubbed', /./, Infinity],
  ])('whose reads of %s fail reports "%s"', async (_, type, pattern, failures) => {
    const eio = Object.assign(new Error('EIO'), { code: 'EIO', syscall: 'read' });
    let left = failures;
    const { store, reports } = await running({
      ...nodeFiles,
      reread: (file, pace) => (pattern.test(file) && left-- > 0 ? Promise.reject(eio) : nodeFiles.reread(file, pace)),
    });
    expect(await scrubbed(store, reports)).toMatchObject({ type });
    await store.close();
  });

  it('finds no damage while LevelDB appends and compacts', async () => {
    const { store, reports } = await running();
    for (let index = 10; index < 22; index++) {
      const scrub = scrubbed(store, reports);
      store.write(logWrite(index, 1, entries(index, index, 1, 700_000)));
      store.saveSnapshot(snapshotAt(index, 1, { keepFrom: index }));
      expect(await scrub).toMatchObject({ type: 'scrubbed', error: undefined });
    }
    await store.close();
  });

  it('reports the damage that the reader of a snapshot meets', async () => {
    const { path, store, reports } = await running();
    DAMAGES['a table']?.(path);
    await expect(readChunks(store.openSnapshot(), 1_000)).rejects.toThrow(StoreDamaged);
    expect(reports.latest).toMatchObject({ type: 'damaged', detail: expect.stringContaining('digest sum') as string });
    await store.close();
  });

  it('keeps the writes that arrive during a rewrite', async () => {
    const { path, store, reports } = await running();
    store.rewrite(CONTENTS);
    let last = 9;
    while (!reports.lines.includes('rewritten')) {
      store.write(logWrite(++last, 1, entries(last, last, 1)));
      store.saveSnapshot(snapshotAt(last, 1, { put: [domainRecord('z', last)] }));
      await reports.until(`cut ${last}`);
    }
    await store.close();
    expect(reports.latest).toEqual({ type: 'rewritten', error: undefined });
    const records = [...RECORDS, domainRecord('z', last)];
    expect(await readMember(path, EXPECTED)).toMatchObject({ records, entries: entries(1, last, 1) });
  });

  const FAULTY_MEMORY = {
    'a wrong token': { ...CONTENTS, records: [domainRecord('x', 2, 'holder-in-a-table'), domainRecord('y', 7)] },
    'lost a lease': { ...CONTENTS, records: RECORDS.slice(1) },
    'another log': { ...CONTENTS, entries: entries(1, 9, 1, 9) },
  };

  it.each(Object.entries(FAULTY_MEMORY))(
    'fails if the memory has %s, and starts with the old data',
    async (_, wrong) => {
      const { path, store, reports } = await running();
      store.rewrite(wrong);
      await expect(reports.until('rewritten')).rejects.toThrow("check the host's memory");
      // The node exits with the code of an internal check, and does not blame its disk.
      expect(reports.error).toBeInstanceOf(AssertionFailed);
      await store.close();
      const restarted = await openStore(path, EXPECTED);
      await restarted.close();
      expect(restarted.loaded).toMatchObject({ records: RECORDS, entries: entries(1, 9, 1) });
      expect(readdirSync(path).sort()).toEqual(['IDENTITY', 'MARK', 'database']);
    },
  );

  it('asks for a repair after a restart, if the memory is faulty and the database was deleted', async () => {
    const { path, store, reports } = await running();
    rmSync(join(path, 'database'), { recursive: true });
    store.rewrite(FAULTY_MEMORY['a wrong token']);
    await expect(reports.until('rewritten')).rejects.toThrow("check the host's memory");
    await store.close();
    const refusal = await openStore(path, EXPECTED).catch((error: unknown) => error);
    expect(await replacementAfter(path, refusal, NOW)).toMatchObject({ cause: 'damaged' });
  });
});

describe('a start', () => {
  async function stopped() {
    const { path, store } = await running();
    await store.close();
    return path;
  }

  const failureOf = (path: string) =>
    openStore(path, EXPECTED).then(
      () => expect.fail('the store opened'),
      (error: unknown) => error,
    );

  it('finishes the switch of a rewrite', async () => {
    const path = await stopped();
    renameSync(join(path, 'database'), join(path, 'database.new'));
    mkdirSync(join(path, 'database.old'));
    const store = await openStore(path, EXPECTED);
    await store.close();
    expect([store.loaded.entries.length, readdirSync(path).sort()]).toEqual([9, ['IDENTITY', 'MARK', 'database']]);
  });

  it.each(Object.entries(DAMAGES))('leaves damage in %s untouched, until it is set aside', async (_, damage) => {
    const path = await stopped();
    damage(path);
    const before = readImage(path);
    const replacement = await replacementAfter(path, await failureOf(path), NOW);
    expect(readImage(path)).toEqual(before);
    const { ino } = statSync(path);
    await beginReplacement(path, EXPECTED, replacement, NOW);
    expect(readImage(join(path, 'set-aside'))).toEqual(before);
    expect(await inspectDirectory(path, EXPECTED)).toEqual({ type: 'new', directory: replacement.directory });
    // A mount point cannot be renamed.
    expect(statSync(path).ino).toBe(ino);
    expect(await readRepairs(nodeFiles, path)).toMatchObject([{ cause: 'damaged', method: 'replace' }]);
  });

  it("leaves an operator's files where they are", async () => {
    const path = await stopped();
    writeFileSync(join(path, 'node.json'), '{}');
    DAMAGES['IDENTITY']?.(path);
    await beginReplacement(path, EXPECTED, await replacementAfter(path, await failureOf(path), NOW), NOW);
    expect(readdirSync(path).sort()).toEqual(['IDENTITY', 'REPAIRS', 'node.json', 'set-aside']);
  });

  it.each([['database/customers.sqlite'], ['database/CURRENT', 'server.js'], ['MARK', 'notes'], ['history/2026.txt']])(
    "does not take another program's folder for damage: %s",
    async (...names) => {
      const path = await freshPath();
      for (const name of names) {
        mkdirSync(dirname(join(path, name)), { recursive: true });
        writeFileSync(join(path, name), '');
      }
      await expect(replacementAfter(path, await failureOf(path), NOW)).rejects.toThrow(
        'not a Fencepost data directory',
      );
    },
  );

  it('does not repair a replaced member because its directory is also damaged', async () => {
    const path = await stopped();
    await retireDirectory(path, { reason: 'this member was replaced' });
    DAMAGES['IDENTITY']?.(path);
    await expect(replacementAfter(path, await failureOf(path), NOW)).rejects.toThrow('this member was replaced');
  });

  it.each([
    ['No space left on device', true],
    ['Read-only file system', true],
    ['Input/output error', true],
    ['Permission denied', false],
  ])('for which LevelDB reports "%s" is worth repeating: %s', (text, isFault) => {
    const error = Object.assign(new Error(`IO error: LOCK: ${text}`), { code: 'LEVEL_IO_ERROR' });
    expect(isDiskFault(wrapLevelError('database', error))).toBe(isFault);
  });

  it('takes the cause from a retired directory', async () => {
    const path = await stopped();
    const need = { cause: 'diverged', detail: 'its hash differs' } as const;
    await retireDirectory(path, { reason: 'a reason', need });
    const error = await failureOf(path);
    expect(error).toMatchObject({ next: 'Reason: a reason' });
    expect(await replacementAfter(path, error, NOW)).toMatchObject(need);
  });

  it("does not take another node's directory for damage", async () => {
    const path = await stopped();
    const error = await openStore(path, { ...EXPECTED, cluster: 'other' }).catch((thrown: unknown) => thrown);
    await expect(replacementAfter(path, error, NOW)).rejects.toBe(error);
  });

  it('does not take a newer format for damage', async () => {
    const path = await stopped();
    const body = 'fencepost-identity 9\n';
    writeFileSync(
      join(path, 'IDENTITY'),
      `${body}checksum ${crc32c(Buffer.from(body)).toString(16).padStart(8, '0')}\n`,
    );
    await expect(replacementAfter(path, await failureOf(path), NOW)).rejects.toThrow('it is not damaged');
  });

  it('refuses the third repair within a day, but counts no empty disk', async () => {
    const path = await stopped();
    DAMAGES['IDENTITY']?.(path);
    const error = await failureOf(path);
    await writeRepairs(nodeFiles, path, [{ ...REPAIR, cause: 'empty' }, REPAIR]);
    expect(await replacementAfter(path, error, NOW)).toMatchObject({ cause: 'damaged' });
    await writeRepairs(nodeFiles, path, [REPAIR, REPAIR]);
    const refusal = await replacementAfter(path, error, NOW).catch((thrown: unknown) => thrown);
    expect(refusal).toBeInstanceOf(DirectoryRefused);
    expect(String(refusal)).toContain('the disk is failing');
    expect(await replacementAfter(path, error, NOW + DAY_MS)).toMatchObject({ cause: 'damaged' });
  });
});
