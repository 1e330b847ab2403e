/** A checkout of the last release, in which the npm package is the current build. */
import { readdirSync, readFileSync } from 'node:fs';
import { cp, symlink, writeFile } from 'node:fs/promises';
import { join, relative } from 'node:path';
import type { TestContext } from 'vitest';
import { execute } from '../../../support/processes/child.js';
import { ROOT } from '../../../support/processes/package.js';
import { temporaryFolder } from '../../../support/cleanup.js';
import { CURRENT } from '../build.js';
import { extractCommit, requireRelease } from '../history.js';
import { LAST_RELEASE } from '../releases.js';
import { rewrite } from './prune.js';

/** Only a broken run of one language's tests takes so long. */
export const LIMIT_MS = 1_800_000;
export const CONFORMANCE = 'test/suites/clients/conformance/conformance.load.test.ts';
const DRIVERS = 'test/support/third-party/node_modules';

export interface Checkout {
  readonly root: string;
  /** The source files behind the release's exports, relative to the root. */
  readonly entryPoints: readonly string[];
}

interface Manifest {
  readonly exports: Record<string, string | { readonly default: string }>;
}

/**
 * Each entry point in `src` forwards to the current build. The rest of `src` stays as it was released, so that a
 * refactoring cannot break the release's test harness. The folder is deleted after the test.
 */
export async function checkOutLastRelease(context: TestContext): Promise<Checkout> {
  await requireRelease(LAST_RELEASE, context);
  const root = temporaryFolder();
  await extractCommit(LAST_RELEASE.commit, root);
  await execute('git', ['apply', '--allow-empty', join(import.meta.dirname, 'races.patch')], { cwd: root });
  // The suite skips some scenarios for a third party's adapter. These adapters are the release's own, and support all.
  rewrite(join(root, CONFORMANCE), (text) => text.replaceAll('context.skip(OTHERS.length > 0,', 'context.skip(false,'));
  const { exports } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as Manifest;
  const entryPoints = [];
  for (const [path, target] of Object.entries(exports)) {
    const specifier = join('fencepost', path);
    if (typeof target !== 'string') {
      const source = target.default.replace(/^\.\/dist\/(.*)\.js$/, 'src/$1.ts');
      await writeFile(join(root, source), `export * from '${specifier}';\n`);
      entryPoints.push(source);
    } else if (!path.includes('*')) await cp(CURRENT.resolve(specifier), join(root, target));
  }
  for (const name of ['dist', 'proto']) await cp(join(ROOT, name), join(root, name), { recursive: true });
  await symlink(join(ROOT, 'node_modules'), join(root, 'node_modules'));
  await symlink(join(ROOT, DRIVERS), join(root, DRIVERS));
  return { root, entryPoints };
}

/** Like {@link filesUnder}, with paths that are relative to the checkout. */
export function releasedPaths({ root }: Checkout, folder: string, suffix: string): string[] {
  return filesUnder(join(root, folder), suffix).map((path) => relative(root, path));
}

/** Returns the files under `folder` whose names end with `suffix`. */
export function filesUnder(folder: string, suffix: string): string[] {
  return readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) return filesUnder(path, suffix);
    return path.endsWith(suffix) ? [path] : [];
  });
}
