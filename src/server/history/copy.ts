/** Takes the history of a stopped member into a new data directory. */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { errorMessage } from '../../base/error-message.js';
import { nodeFiles } from '../../base/os/files.js';
import { HISTORY_FOLDER } from '../storage/restore.js';
import { asInherited } from './block.js';
import { blockFiles } from './store.js';

/** The result of a copy. */
export interface CopiedHistory {
  readonly files: number;
  /** The first error, or null. What was not copied becomes a gap. */
  readonly problem: string | null;
}

/** Copies the history between two data directories. It never rejects, because a cluster works without its history. */
export async function copyHistory(from: string, to: string, purpose: 'move' | 'recover'): Promise<CopiedHistory> {
  const [source, target] = [join(from, HISTORY_FOLDER), join(to, HISTORY_FOLDER)];
  const problems: string[] = [];
  let files = 0;
  try {
    for (const name of await blockFiles(source)) {
      await nodeFiles.makeDirectory(target);
      try {
        const bytes = await readFile(join(source, name));
        await nodeFiles.writeSynced(join(target, name), purpose === 'move' ? bytes : asInherited(bytes));
        files++;
      } catch (error) {
        problems.push(`${name}: ${errorMessage(error)}`);
      }
    }
    if (files > 0) await nodeFiles.syncDirectory(target);
  } catch (error) {
    problems.push(errorMessage(error));
  }
  return { files, problem: problems[0] ?? null };
}
