/** Builds earlier commits from git history. */
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { Build, ROOT, run } from './build.js';

const CACHE = join(ROOT, '.cache/builds');

/** The full id of a commit. Undefined when this checkout lacks it, as a shallow clone or a source archive does. */
export async function findCommit(name: string): Promise<string | undefined> {
  try {
    const { stdout } = await run('git', ['rev-parse', '--verify', '--end-of-options', `${name}^{commit}`], {
      cwd: ROOT,
    });
    return stdout.trim();
  } catch {
    return undefined;
  }
}

/**
 * Builds a commit with its own lock file, or returns the cached build. `commit` is a result of {@link findCommit}.
 *
 * The build enters the cache by one rename. An interrupted or concurrent run therefore never exposes a partial build.
 */
export async function buildCommit(commit: string): Promise<Build> {
  const target = join(CACHE, commit);
  if (existsSync(target)) return new Build(target);
  await mkdir(CACHE, { recursive: true });
  const scratch = await mkdtemp(join(CACHE, 'partial-'));
  try {
    const archive = join(scratch, 'source.tar');
    const cwd = join(scratch, 'package');
    await mkdir(cwd);
    await run('git', ['archive', '--output', archive, commit], { cwd: ROOT });
    await run('tar', ['-xf', archive], { cwd });
    await run('npm', ['ci', '--include=dev', '--ignore-scripts', '--prefer-offline'], { cwd });
    await run('npm', ['run', 'build'], { cwd });
    await rename(cwd, target).catch((error: unknown) => {
      // A concurrent run may have finished first. Its build is equivalent.
      if (!existsSync(target)) throw error;
    });
  } finally {
    await rm(scratch, { recursive: true, force: true });
  }
  return new Build(target);
}
