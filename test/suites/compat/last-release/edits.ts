/**
 * Finds the released tests that today's tests no longer contain. If a file has kept all its lines, today's copy already
 * checks what the released one would, and a second run would only cost time.
 */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { execute } from '../../../support/processes/child.js';
import { ROOT } from '../../../support/processes/package.js';
import { releasedFiles } from '../history.js';
import { LAST_RELEASE } from '../releases.js';
import { hasLostLines, namesOf } from './lost-lines.js';

/**
 * From the last release up to this commit, edits only reformatted tests, or divided them between the gate and the full run.
 * A file that has lost no line since then needs no rerun either.
 */
const SAME_CHECKS_UNTIL = '7d07b5b1bd2153060d0a4caf2793e5a2c5b85213';

async function hasLostChecks(released: string, today: string): Promise<boolean> {
  const text = readFileSync(join(ROOT, today), 'utf8');
  if (!hasLostLines(released, text)) return false;
  const reviewed = (await releasedFiles({ ...LAST_RELEASE, commit: SAME_CHECKS_UNTIL }, today)).get(today);
  return reviewed === undefined || hasLostLines(reviewed, text);
}

/** Returns the release's files under `paths` that are gone or have lost a line. A moved file is followed. */
export async function editedFiles(...paths: string[]): Promise<string[]> {
  const words = ['diff', '--find-renames', '-l0', '--diff-filter=R', '--name-status', LAST_RELEASE.commit];
  const { stdout } = await execute('git', words, { cwd: ROOT });
  const moves = new Map([...stdout.matchAll(/^R\d+\t(.+)\t(.+)$/gm)].map(([, from, to]) => [from, to]));
  const released = await releasedFiles(LAST_RELEASE, ...paths);
  if (released.size === 0) throw new Error(`${LAST_RELEASE.version} has no file under ${paths.join(', ')}`);
  const edited: string[] = [];
  for (const [path, text] of released) {
    // Git misses a move to a file that is not yet added, or that has grown much.
    const today = [...namesOf(path), moves.get(path) ?? path].find((name) => existsSync(join(ROOT, name)));
    if (today === undefined || (await hasLostChecks(text, today))) edited.push(path);
  }
  return edited;
}

/** Returns the edited ones of `tests`. After an edit of one of their `helpers`, it returns them all. */
export async function testsToRerun(tests: readonly string[], helpers: readonly string[]): Promise<readonly string[]> {
  const edited = await editedFiles(...tests, ...helpers);
  return edited.some((path) => helpers.includes(path)) ? tests : edited;
}
