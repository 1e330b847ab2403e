/**
 * Flips every byte, truncates every file at every length, and removes every file. Each start must fail or find all
 * acknowledged data. The oracle is the list of acknowledged writes, which is independent of the store's own checks.
 */
import { isDeepStrictEqual } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { Loaded } from '../../../src/core/replica/types.js';
import { maskedCrc } from '../../../src/server/storage/leveldb/record-file.js';
import { openStore } from '../../../src/server/storage/open.js';
import { DirectoryRefused } from '../../../src/server/storage/refused.js';
import { EXPECTED, removePaths } from './fixtures.js';
import { ImageDirectory, removeImages, type Change, type Image } from './images.js';
import { memberImage, type MemberImage } from './member-image.js';

const isLog = (file: string) => file.startsWith('database/LOG');
/** Only the two slots of MARK are read, each up to its length prefix. */
const isPadding = (file: string, bytes: Buffer, at: number) =>
  file === 'MARK' && at % 4096 >= 2 + bytes.readUInt16BE(at < 4096 ? 0 : 4096);
const SPARSE = 'of LOG and of the padding in MARK, only every 64th byte';

/** The outcome of a start from a damaged directory. */
type Outcome = 'refused' | 'complete' | 'shorter';

async function start(path: string): Promise<Loaded | DirectoryRefused> {
  try {
    const store = await openStore(path, EXPECTED);
    await store.close();
    return store.loaded;
  } catch (error) {
    if (error instanceof DirectoryRefused) return error;
    throw error;
  }
}

/** Describes the first problem in the loaded data, if there is one. */
function problemIn(member: MemberImage, loaded: Loaded): string | undefined {
  const { entries, hard, state, unacknowledged } = member;
  const found = loaded.entries;
  const all = [...entries, ...unacknowledged.entries];
  if (found.length < entries.length)
    return `acknowledged entries are missing: ${found.length} of ${entries.length} are there`;
  if (!isDeepStrictEqual(found, all.slice(0, found.length))) return 'a wrong entry';
  if (!isDeepStrictEqual(loaded.hard, hard) && !isDeepStrictEqual(loaded.hard, unacknowledged.hard)) {
    return `a forgotten vote: ${JSON.stringify(loaded.hard)}`;
  }
  const { genesis, snapshot, summary, records } = loaded;
  return isDeepStrictEqual({ genesis, snapshot, summary, records }, state) ? undefined : 'another state';
}

/** Starts from the damaged directory. With `twice`, a second start is checked too, as the first may change files. */
async function checkStart(
  member: MemberImage,
  directory: ImageDirectory,
  what: string,
  change: Change,
  twice = true,
): Promise<Outcome> {
  directory.apply(change);
  let outcome: Outcome = 'refused';
  for (const time of twice ? ['first', 'second'] : ['only']) {
    const loaded = await start(directory.path);
    if (loaded instanceof DirectoryRefused) {
      expect(loaded.message, what).toMatch(
        /\. (Do not start this member|Correct the data directory|Use a directory that is empty|Bootstrap the)/,
      );
      // The files are unchanged, so a second start would have the same outcome.
      if (!directory.touched(change)) break;
      continue;
    }
    const wrong = problemIn(member, loaded);
    if (wrong !== undefined) throw new Error(`${what}, ${time} start: ${wrong}`);
    const all = member.entries.length + member.unacknowledged.entries.length;
    outcome = loaded.entries.length < all ? 'shorter' : 'complete';
  }
  directory.restore(change);
  return outcome;
}

class Tally {
  readonly #counts = new Map<string, Record<Outcome, number>>();

  add(file: string, outcome: Outcome): void {
    const counts = this.#counts.get(file) ?? { refused: 0, complete: 0, shorter: 0 };
    counts[outcome]++;
    this.#counts.set(file, counts);
  }

  print(title: string): void {
    const lines = [...this.#counts].map(
      ([file, { refused, complete, shorter }]) =>
        `  ${file.padEnd(26)} refused ${refused}, complete ${complete}, shorter ${shorter}`,
    );
    console.log([title, ...lines].join('\n'));
  }
}

/** The damage to one file. */
interface Case {
  readonly file: string;
  readonly what: string;
  readonly bytes: Buffer | undefined;
}

/** Checks several cases at a time, because a start mostly waits for LevelDB's thread. */
async function checkAllStarts(member: MemberImage, cases: Iterable<Case>): Promise<Tally> {
  const tally = new Tally();
  const iterator = cases[Symbol.iterator]();
  let checked = 0;
  const worker = async () => {
    const directory = new ImageDirectory(member.image);
    for (let next = iterator.next(); next.done !== true; next = iterator.next()) {
      const { file, what, bytes } = next.value;
      // One case in eight starts twice. The result of a second start depends on the kind of damage, not on the byte.
      const twice = checked++ % 8 === 0;
      tally.add(file, await checkStart(member, directory, `${file} ${what}`, new Map([[file, bytes]]), twice));
    }
  };
  await Promise.all([worker(), worker(), worker()]);
  return tally;
}

function* atEachByte(image: Image, make: (bytes: Buffer, at: number) => Omit<Case, 'file'>): Iterable<Case> {
  for (const [file, bytes] of image) {
    const sparse = (at: number) => isLog(file) || isPadding(file, bytes, at);
    for (let at = 0; at < bytes.length; at++) if (!sparse(at) || at % 64 === 0) yield { file, ...make(bytes, at) };
  }
}

const flipped = (bytes: Buffer, at: number): Buffer => {
  const copy = Buffer.from(bytes);
  copy.writeUInt8(copy.readUInt8(at) ^ (1 << (at % 8)), at);
  return copy;
};

let killed: MemberImage;
beforeAll(async () => {
  killed = await memberImage();
});
afterAll(async () => {
  removeImages();
  await removePaths();
});

describe('a member that was killed', () => {
  it('starts from an undamaged copy', async () => {
    expect([...killed.image.keys()].some((file) => file.endsWith('.ldb'))).toBe(true);
    expect(await checkStart(killed, new ImageDirectory(killed.image), 'undamaged', new Map())).toBe('complete');
  });

  it('is rejected or loads all acknowledged data when any byte is changed', async () => {
    const cases = atEachByte(killed.image, (bytes, at) => ({
      what: `with byte ${at} changed`,
      bytes: flipped(bytes, at),
    }));
    (await checkAllStarts(killed, cases)).print(`one bit of each byte flipped (${SPARSE})`);
  }, 180_000);

  it('is rejected or loads all acknowledged data when any file is truncated at any length', async () => {
    const cases = atEachByte(killed.image, (bytes, at) => ({
      what: `cut to ${at} bytes`,
      bytes: bytes.subarray(0, at),
    }));
    (await checkAllStarts(killed, cases)).print(`each file cut at each length (${SPARSE})`);
  }, 180_000);

  it('is rejected when any file is missing, except for the LOG and LOCK files of LevelDB', async () => {
    for (const file of killed.image.keys()) {
      const outcome = await checkStart(
        killed,
        new ImageDirectory(killed.image),
        `${file} removed`,
        new Map([[file, undefined]]),
      );
      expect(outcome, file).toBe(isLog(file) || file === 'database/LOCK' ? 'complete' : 'refused');
    }
  });

  it('names the missing file in its error', async () => {
    const messageWithout = async (file: string) => {
      const directory = new ImageDirectory(killed.image);
      directory.apply(new Map([[file, undefined]]));
      const found = await start(directory.path);
      return found instanceof DirectoryRefused ? found.message : 'accepted';
    };
    expect(await messageWithout('database/CURRENT')).toMatch(
      /database\/CURRENT: is missing\. Do not start this member/,
    );
    expect(await messageWithout('MARK')).toMatch(/MARK: is missing\./);
    expect(await messageWithout('IDENTITY')).toMatch(/IDENTITY: is missing, but the directory holds a member's data\./);
  });
});

describe("LevelDB's own log", () => {
  it('blocks every start while it reports skipped data, from the last run or the one before', async () => {
    for (const name of ['database/LOG', 'database/LOG.old']) {
      for (const line of [
        '/data/database/000009.log: dropping 117 bytes; Corruption: checksum mismatch',
        '(ignoring error) /data/database/000009.log: dropping 9 bytes; Corruption: partial record without end(2)',
        'Compaction error: Corruption: bad entry in block',
      ]) {
        const directory = new ImageDirectory(killed.image);
        const change = new Map([
          [name, Buffer.concat([killed.image.get(name) ?? Buffer.alloc(0), Buffer.from(`${line}\n`)])],
        ]);
        directory.apply(change);
        for (let time = 0; time < 2; time++) {
          const found = await start(directory.path);
          expect(found instanceof DirectoryRefused ? found.message : '').toContain(
            `LevelDB skipped damaged data: "${line}"`,
          );
        }
        expect(directory.touched(change)).toBe(false);
      }
    }
  });

  it('does not block a start when it reports a full disk', async () => {
    const directory = new ImageDirectory(killed.image);
    directory.apply(new Map([['database/LOG', Buffer.from('Compaction error: IO error: No space left on device\n')]]));
    expect(await start(directory.path)).not.toBeInstanceOf(DirectoryRefused);
  });
});

describe('a LevelDB record fragment that is out of sequence', () => {
  it('is rejected before LevelDB skips it', async () => {
    const name = [...killed.image.keys()].find((file) => file.endsWith('.log')) ?? '';
    const log = Buffer.from(killed.image.get(name) ?? []);
    // The record becomes a middle fragment with a valid checksum and no first fragment.
    log.writeUInt8(3, 6);
    log.writeUInt32LE(maskedCrc(log.subarray(6, 7 + log.readUInt16LE(4))), 0);
    const directory = new ImageDirectory(killed.image);
    const change = new Map([[name, log]]);
    directory.apply(change);
    const found = await start(directory.path);
    expect(found instanceof DirectoryRefused ? found.message : '').toContain(
      'the record at 0 is a fragment out of sequence',
    );
    expect(directory.touched(change)).toBe(false);
  });
});

describe('a member that lost power', () => {
  /**
   * A power loss can leave MARK a second stale. The node cannot detect simultaneous damage to the writes of that
   * second, but all earlier writes must still be protected.
   */
  it('can lose only the writes since the last sync of MARK when its write-ahead log is truncated', async () => {
    const name = [...killed.image.keys()].find((file) => file.endsWith('.log')) ?? '';
    const image = new Map([...killed.image, ['MARK', killed.oldMark] as const]);
    const log = image.get(name) ?? Buffer.alloc(0);
    const directory = new ImageDirectory(image);
    const lost = { entries: 0, votes: 0, refused: 0, complete: 0 };
    for (let length = 0; length <= log.length; length += 2) {
      const change = new Map([[name, log.subarray(0, length)]]);
      directory.apply(change);
      const loaded = await start(directory.path);
      if (loaded instanceof DirectoryRefused) lost.refused++;
      else {
        const last = loaded.entries.at(-1)?.index ?? loaded.compactionPoint.index;
        expect(last).toBeGreaterThanOrEqual(killed.oldLast);
        expect(loaded.entries).toEqual(
          [...killed.entries, ...killed.unacknowledged.entries].slice(0, loaded.entries.length),
        );
        expect(loaded.hard.term).toBeGreaterThanOrEqual(killed.oldHard.term);
        if (loaded.hard.term === killed.oldHard.term) expect(loaded.hard).toEqual(killed.oldHard);
        if (loaded.entries.length < killed.entries.length) lost.entries++;
        else if (loaded.hard.term < killed.hard.term) lost.votes++;
        else lost.complete++;
      }
      directory.restore(change);
    }
    console.log(
      `write-ahead log cut at every second length, MARK 2 acknowledged writes old: ${lost.refused} refused, ${lost.complete} complete; ` +
        `undetected: ${lost.entries} lost acknowledged entries and ${lost.votes} a vote, all written after MARK`,
    );
    expect(lost.entries).toBeGreaterThan(0);
    expect(lost.refused).toBeGreaterThan(0);
  }, 120_000);

  it('starts with a stale MARK when nothing is damaged', async () => {
    const directory = new ImageDirectory(new Map([...killed.image, ['MARK', killed.oldMark] as const]));
    const loaded = await start(directory.path);
    expect(loaded instanceof DirectoryRefused ? loaded.message : loaded.entries).toEqual([
      ...killed.entries,
      ...killed.unacknowledged.entries,
    ]);
  });
});
