/** Reads and builds earlier commits from git history. */
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { TestContext } from 'vitest';
import { cachedFolder, USER_CACHE } from '../../support/cache.js';
import { execute } from '../../support/processes/child.js';
import { ROOT } from '../../support/processes/package.js';
import { Build } from './build.js';
import type { Release } from './releases.js';

/** The full id of a commit. Undefined when this checkout lacks it, as a shallow clone or a source archive does. */
export async function findCommit(name: string): Promise<string | undefined> {
  try {
    const { stdout } = await execute('git', ['rev-parse', '--verify', '--end-of-options', `${name}^{commit}`], {
      cwd: ROOT,
    });
    return stdout.trim();
  } catch {
    return undefined;
  }
}

/** Skips the test if this checkout lacks the release's commit. */
export async function requireRelease({ version, commit }: Release, context: TestContext): Promise<void> {
  if ((await findCommit(commit)) === undefined) context.skip(`release ${version} is missing: git fetch --unshallow`);
}

/** Builds a release, or skips the test if this checkout lacks it. */
export async function buildRelease(release: Release, context: TestContext): Promise<Build> {
  await requireRelease(release, context);
  return buildCommit(release.commit);
}

/** The paths at which some commit has this file or folder. Older commits keep the SQL files beside the guards. */
export function placesOf(path: string): string[] {
  return [...new Set([path, path.replace(/^sql\//, 'src/guard/')])];
}

/** The text of each file that a release has in or under `paths`, by path. Empty if this checkout lacks the release. */
export async function releasedFiles(
  { commit }: Pick<Release, 'commit'>,
  ...paths: string[]
): Promise<Map<string, string>> {
  const files = new Map<string, string>();
  if ((await findCommit(commit)) === undefined) return files;
  const git = async (...args: string[]): Promise<string> => (await execute('git', args, { cwd: ROOT })).stdout;
  for (const path of (await git('ls-tree', '-r', '--name-only', commit, '--', ...paths)).match(/.+/g) ?? [])
    files.set(path, await git('show', `${commit}:${path}`));
  return files;
}

/** Writes the files of a commit into an existing folder. */
export async function extractCommit(commit: string, folder: string): Promise<void> {
  const archive = join(folder, 'source.tar');
  await execute('git', ['archive', '--output', archive, commit], { cwd: ROOT });
  await execute('tar', ['-xf', archive], { cwd: folder });
  await rm(archive);
}

/** Builds a commit with its own lock file, or returns the cached build. `commit` is a result of {@link findCommit}. */
export async function buildCommit(commit: string): Promise<Build> {
  const root = await cachedFolder(join(USER_CACHE, 'builds', commit), async (cwd) => {
    await extractCommit(commit, cwd);
    await execute('npm', ['ci', '--include=dev', '--ignore-scripts', '--prefer-offline'], { cwd });
    // `npm run build` would spend most of its time on a type check that does not change the output.
    await execute(process.execPath, ['node_modules/.bin/tsc', '-b', 'src', '--noCheck'], { cwd });
    await execute('npm', ['run', '--if-present', 'postprepare'], { cwd });
  });
  return new Build(root);
}
