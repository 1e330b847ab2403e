/** Writes the zip files of wheels and Go modules. Neither wants the folder entries that common tools add. */
import { crc32, deflateRawSync } from 'node:zlib';

/** @typedef {{ name: string, bytes: Buffer, mode?: number }} Entry */

const VERSION = 20;
const MADE_ON_UNIX = 0x300 + VERSION;
const UTF8_NAMES = 0x800;
const DEFLATE = 8;
/** 1980-01-01, the earliest date of the format. */
const DATE = 0x21;
const REGULAR_FILE = 0o100000;

/**
 * Returns a zip file (PKWARE's APPNOTE, section 4.3). Throws a `RangeError` beyond 65 535 entries or 4 GiB.
 * @param {readonly Entry[]} entries
 */
export function zip(entries) {
  const records = [];
  const headers = [];
  let offset = 0;
  for (const { name, bytes, mode = 0o644 } of entries) {
    const [path, packed] = [Buffer.from(name), deflateRawSync(bytes)];
    const shared = [
      fields(2, VERSION, UTF8_NAMES, DEFLATE, 0, DATE),
      fields(4, crc32(bytes), packed.length, bytes.length),
      fields(2, path.length, 0),
    ];
    const record = Buffer.concat([fields(4, 0x04034b50), ...shared, path, packed]);
    const attributes = fields(2, 0, 0, 0, 0, REGULAR_FILE | mode);
    headers.push(fields(4, 0x02014b50), fields(2, MADE_ON_UNIX), ...shared, attributes, fields(4, offset), path);
    records.push(record);
    offset += record.length;
  }
  const directory = Buffer.concat(headers);
  const counts = fields(2, 0, 0, entries.length, entries.length);
  const end = [fields(4, 0x06054b50), counts, fields(4, directory.length, offset), fields(2, 0)];
  return Buffer.concat([...records, directory, ...end]);
}

/**
 * Encodes little-endian integers of `width` bytes each.
 * @param {number} width
 * @param {...number} values
 */
function fields(width, ...values) {
  const bytes = Buffer.alloc(width * values.length);
  for (const [at, value] of values.entries()) bytes.writeUIntLE(value, at * width, width);
  return bytes;
}
