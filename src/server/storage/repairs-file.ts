/** The REPAIRS file lists a node's recent repairs, as one line of JSON for each. No safety rule depends on it. */
import { join } from 'node:path';
import { isRepairCause, type Repair } from '../../core/replica/repair/types.js';
import { encodeUtf8 } from '../../base/utf8.js';
import { type Files, replaceFile } from '../../base/os/files.js';

/** Name of the file. */
export const REPAIRS_FILE = 'REPAIRS';

/** Returns the repairs in the file `name`, oldest first. A line that cannot be read is skipped. */
export async function readRepairs(files: Files, directory: string, name = REPAIRS_FILE): Promise<Repair[]> {
  const text = new TextDecoder().decode(await files.read(join(directory, name)));
  return text.split('\n').flatMap((line) => parseRepair(line) ?? []);
}

/** Durably replaces the contents of the file `name`. */
export function writeRepairs(
  files: Files,
  directory: string,
  repairs: readonly Repair[],
  name = REPAIRS_FILE,
): Promise<void> {
  const lines = repairs.map((repair) => `${JSON.stringify(repair)}\n`);
  return replaceFile(files, directory, name, encodeUtf8(lines.join('')));
}

function parseRepair(line: string): Repair | undefined {
  try {
    const { atUnixMs, cause, method, detail } = JSON.parse(line) as Partial<Record<keyof Repair, unknown>>;
    const isTime = typeof atUnixMs === 'number' && !Number.isNaN(new Date(atUnixMs).getTime());
    if (!isTime || !isRepairCause(cause) || typeof detail !== 'string') return undefined;
    return method === 'rewrite' || method === 'replace' ? { atUnixMs, cause, method, detail } : undefined;
  } catch {
    return undefined;
  }
}
