import { createHash } from 'node:crypto';
import { open, readdir, readFile, readlink, stat, symlink, writeFile } from 'node:fs/promises';
import { dirname, join, relative } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterAll, afterEach, describe, expect, it, vi } from 'vitest';
import { crc32c } from '../../../../src/base/digest.js';
import type { Incarnation } from '../../../../src/base/ids.js';
import { inspectBackup } from '../../../../src/server/backup/restore.js';
import { BackupRefused, readBackup, writeBackup } from '../../../../src/server/storage/backup/file.js';
import { nodeFiles } from '../../../../src/base/os/files.js';
import { BACKUP_MAGIC, FRAME_LENGTH_BYTES } from '../../../../src/server/storage/format/backup.js';
import { removePaths } from '../fixtures.js';
import { backupOf, freshFile, HEADER, piecesOf, RECORDS } from './kit.js';

afterAll(removePaths);
afterEach(() => {
  vi.restoreAllMocks();
});

const PIECES = piecesOf([RECORDS.slice(0, 2), RECORDS.slice(2)]);
const WHOLE = Buffer.concat(PIECES);

async function rejection(file: string, bytes: Uint8Array): Promise<string> {
  await writeFile(file, bytes);
  const error: unknown = await readBackup(file).catch((thrown: unknown) => thrown);
  if (!(error instanceof BackupRefused)) throw new Error(`not rejected: ${String(error)}`);
  return error.message;
}

describe('reading a backup', () => {
  it('opens the frozen file of format 1, which must never be edited', async () => {
    const { header, counts, state, sha256 } = await inspectBackup(
      join(import.meta.dirname, 'fixtures/format-1.backup'),
    );
    expect(sha256).toBe('54b649b4300f6cf34a00d2b2edf9c0b54cca624e35340d81f8dab7201f273e6c');
    expect(header).toMatchObject({
      cluster: 'test',
      incarnation: 'b'.repeat(32),
      node: 'n2',
      origin: 'local',
      revision: 100_000,
      savedAtUnixMs: 1_796_083_200_000,
      freezeMs: 7,
      members: [{ node: 'n2', peerAddress: 'n2.invalid:7201' }],
    });
    expect(counts).toEqual({ leases: 2, waiters: 1, coolDowns: 1, semaphores: 1, schedules: 0, finishedRequests: 2 });
    expect(state.summary.limits.finishedRequests).toBe(16);
  });

  it('opens the frozen file of format 2, whose header has a lead', async () => {
    const { header, counts } = await inspectBackup(join(import.meta.dirname, 'fixtures/format-2.backup'));
    expect([header.leadUs, header.revision, counts.leases]).toEqual([172_800_000_000, 100_000, 2]);
  });

  it('rejects a file that is truncated at any length', async () => {
    const file = await freshFile();
    for (let length = 0; length < WHOLE.length; length++)
      expect(await rejection(file, WHOLE.subarray(0, length))).toContain(`is truncated: it ends after ${length} bytes`);
  });

  it('rejects a file in which any byte is changed, and never blames a newer version', async () => {
    const file = await freshFile();
    for (let at = 0; at < WHOLE.length; at++) {
      const damaged = Buffer.from(WHOLE);
      damaged.writeUInt8(damaged.readUInt8(at) ^ 2, at);
      expect(await rejection(file, damaged)).toContain('Do not use this file');
    }
  });

  it.each([
    ['lost', [0, 2, 3], 'its SHA-256 is wrong'],
    ['repeated', [0, 1, 1, 2, 3], 'its SHA-256 is wrong'],
    ['reordered', [0, 2, 1, 3], 'its SHA-256 is wrong'],
    ['appended', [0, 1, 2, 3, 1], 'continues after the end'],
  ])('rejects intact frames that are %s', async (_, order, problem) => {
    const bytes = Buffer.concat(order.flatMap((at) => PIECES[at] ?? []));
    expect(await rejection(await freshFile(), bytes)).toContain(problem);
  });

  it('advises to decompress a compressed file, and not to discard it', async () => {
    const message = await rejection(await freshFile(), gzipSync(WHOLE));
    expect(message).toMatch(/is compressed with gzip.*Decompress it/);
    expect(message).not.toContain('Do not use');
  });

  it('tells another kind of file from a backup in a newer format', async () => {
    const file = await freshFile();
    expect(await rejection(file, Buffer.from('{"cluster": "test"}'))).toContain('is not a Fencepost backup');
    const newer = Buffer.from(PIECES[0] ?? []);
    const sealed = newer.subarray(BACKUP_MAGIC.length + FRAME_LENGTH_BYTES);
    sealed.writeUInt8(3, 1);
    sealed.writeUInt32BE(crc32c(sealed.subarray(0, -4)), sealed.length - 4);
    expect(await rejection(file, newer)).toMatch(/has format 3.*start a newer version.*it is not damaged/);
  });
});

describe('writing a backup', () => {
  it('syncs the file before it gets its name, syncs the directory afterwards, and lets only the owner read it', async () => {
    const file = await freshFile();
    const steps: string[] = [];
    const note = async (step: string): Promise<void> => {
      steps.push(
        `${step}, ${(await readdir(dirname(file))).map((name) => name.replace(/\.\w+\.tmp$/, '.tmp')).join()}`,
      );
    };
    const handle = await open(dirname(file));
    await handle.close();
    vi.spyOn(Object.getPrototypeOf(handle) as typeof handle, 'sync').mockImplementation(() => note('file'));
    vi.spyOn(nodeFiles, 'syncDirectory').mockImplementation(() => note('directory'));
    const sha256 = createHash('sha256').update(WHOLE).digest('hex');
    expect(await writeBackup(file, PIECES)).toEqual({ header: HEADER, records: 6, bytes: WHOLE.length, sha256 });
    expect(steps).toEqual(['file, test.backup.tmp', 'directory, test.backup']);
    expect((await stat(file)).mode & 0o777).toBe(0o600);
  });

  it('keeps the earlier file and leaves nothing behind if the source fails or ends early', async () => {
    const file = await backupOf();
    const before = await readFile(file);
    function* failing(): Generator<Uint8Array> {
      yield* PIECES.slice(0, 2);
      throw new Error('the connection broke');
    }
    await expect(writeBackup(file, failing())).rejects.toThrow('the connection broke');
    await expect(writeBackup(file, PIECES.slice(0, -1))).rejects.toThrow(/is truncated.*was discarded/);
    expect(await readFile(file)).toEqual(before);
    expect(await readdir(dirname(file))).toEqual(['test.backup']);
  });

  it('writes through a symbolic link, and replaces nothing but a regular file', async () => {
    const [file, link] = [await backupOf([]), await freshFile()];
    await symlink(file, link);
    await writeBackup(link, PIECES);
    expect(await readlink(link)).toBe(file);
    expect(await readFile(file)).toEqual(WHOLE);
    await expect(writeBackup(dirname(file), PIECES)).rejects.toThrow('is not a regular file');
  });

  it('creates the missing target of a symbolic link', async () => {
    const [file, link] = [await freshFile(), await freshFile()];
    await symlink(relative(dirname(link), file), link);
    await writeBackup(link, PIECES);
    expect(await readFile(file)).toEqual(WHOLE);
  });

  it('keeps the backup of another incarnation', async () => {
    const file = await backupOf(RECORDS, { incarnation: 'c'.repeat(32) as Incarnation });
    const before = await readFile(file);
    await expect(writeBackup(file, PIECES)).rejects.toThrow(/another incarnation.*Give another name/);
    expect([await readFile(file), await readdir(dirname(file))]).toEqual([before, ['test.backup']]);
  });

  it('replaces an empty file, but no file of another kind', async () => {
    const file = await freshFile();
    await writeFile(file, 'fpbt_secret');
    await expect(writeBackup(file, PIECES)).rejects.toThrow('exists and is not a Fencepost backup');
    expect(await readFile(file, 'utf8')).toBe('fpbt_secret');
    await writeFile(file, '');
    await writeBackup(file, PIECES);
    expect(await readFile(file)).toEqual(WHOLE);
  });
});
