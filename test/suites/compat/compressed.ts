/** The long texts of a fixture are compressed, so that a search of the repository finds no old copies of the SQL. */
import { readFileSync, writeFileSync } from 'node:fs';
import { gunzipSync, gzipSync } from 'node:zlib';

export function readCompressed(path: string): string {
  return gunzipSync(readFileSync(path)).toString();
}

export function writeCompressed(path: string, text: string): void {
  writeFileSync(path, gzipSync(text));
}
