/** Writes the zip files of wheels and Go modules. Neither wants the folder entries that common tools add. */
import { createZipArchiveSync, ZipEntry } from 'node:zlib';

/** @typedef {{ name: string, bytes: Buffer, mode?: number }} Entry */

/** The earliest date of the format. A fixed date makes equal contents give an equal file. */
const MODIFIED = new Date(1980, 0, 1);

/**
 * Returns a zip file.
 * @param {readonly Entry[]} entries
 * @returns {Buffer}
 */
export function zip(entries) {
  const packed = entries.map(({ name, bytes, mode }) => ZipEntry.createSync(name, bytes, { mode, modified: MODIFIED }));
  return Buffer.concat([...createZipArchiveSync(packed)]);
}
