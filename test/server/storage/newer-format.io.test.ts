/** Data that a newer version wrote is not damage, and the operator must not be told to discard it. */
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { crc32c } from '../../../src/base/digest.js';
import { prepareDirectory } from '../../../src/server/storage/directory.js';
import { nodeFiles } from '../../../src/base/os/files.js';
import { blockKey, GENESIS_KEY, HARD_KEY, metaKey } from '../../../src/server/storage/format/keys.js';
import { encodeBlock } from '../../../src/server/storage/format/log-block.js';
import { storeGenesis } from '../../../src/server/storage/initialize.js';
import { levelDatabases } from '../../../src/server/storage/leveldb/database.js';
import { openStore } from '../../../src/server/storage/open.js';
import { encodeSummary } from '../../../src/wire/record/cluster.js';
import { EXPECTED, freshPath, genesisFor, memberA, removePaths, SUMMARY } from './fixtures.js';

afterAll(removePaths);

const NEWER = 99;

/** Sets the byte at `at` to the newer format, and corrects the checksum at the end. */
function resealed(sealed: Buffer, at: number): Buffer {
  sealed.writeUInt8(NEWER, at);
  sealed.writeUInt32BE(crc32c(sealed.subarray(0, -4)), sealed.length - 4);
  return sealed;
}

function inDatabase(key: Uint8Array, change: (value: Buffer) => Buffer): (path: string) => Promise<void> {
  return async (path) => {
    const database = await levelDatabases.open(join(path, 'database'), nodeFiles, 0);
    const value = change(Buffer.from((await database.get(key)) ?? []));
    await database.batch([{ type: 'put', key, value }], { sync: false });
    await database.close();
  };
}

function inFile(name: string, change: (bytes: Buffer) => Buffer | string): (path: string) => Promise<void> {
  return async (path) => {
    await writeFile(join(path, name), change(await readFile(join(path, name))));
  };
}

it.each([
  ['the hard state', inDatabase(HARD_KEY, (value) => resealed(value, 1))],
  // The sealed record's kind, format and length precede the message, whose first field is its format.
  ['Genesis', inDatabase(GENESIS_KEY, (value) => resealed(value, 7))],
  [
    'the state summary',
    inDatabase(metaKey(1), (value) => resealed(value, value.length - 4 - encodeSummary(SUMMARY).length + 1)),
  ],
  ['a log block', inDatabase(blockKey(1), () => resealed(Buffer.from(encodeBlock(1, 0, []).value), 0))],
  [
    'MARK',
    inFile('MARK', (slot) => {
      resealed(slot.subarray(2, 2 + slot.readUInt16BE(0)), 1);
      return slot;
    }),
  ],
  [
    'IDENTITY',
    inFile('IDENTITY', () => {
      const body = `fencepost-identity ${NEWER}\nanything\n`;
      return `${body}checksum ${crc32c(Buffer.from(body)).toString(16).padStart(8, '0')}\n`;
    }),
  ],
])('a newer format of %s asks for a newer version', async (_, change) => {
  const path = await freshPath();
  const directory = await prepareDirectory(path, EXPECTED);
  await storeGenesis(path, genesisFor(directory), memberA(directory));
  await change(path);
  await expect(openStore(path, EXPECTED)).rejects.toThrow(
    /has format 99, .*start a newer version\. A newer version of Fencepost wrote this data; it is not damaged/,
  );
});
