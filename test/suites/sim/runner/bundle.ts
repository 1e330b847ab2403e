/** Bundles the simulator and the production code into one file, and applies source patches while doing so. */
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { build, type Plugin } from 'rolldown';
import { applyPatch, type Patch } from './patch.js';

/** The root of the repository, which is the working directory of scripts and tests. */
export const root = process.cwd();

/** Each process has its own folder. It lies under `node_modules`, so that unbundled packages resolve from it. */
const folder = join(root, 'node_modules', '.cache', `fencepost-sim-${process.pid}`);
let files = 0;

/** An import that is neither a relative path nor an absolute one, with or without a drive letter. */
const PACKAGE = /^[^./][^:]/;

/**
 * Bundles `entry` (relative to the root) and its imports into one ES module, and returns the module's path. Packages
 * stay external. Throws if a patch does not match or if the patched code does not parse.
 */
export async function bundle(entry: string, patches: readonly Patch[] = []): Promise<string> {
  const missed = new Set(patches);
  const built = await build({
    input: join(root, entry),
    external: PACKAGE,
    platform: 'node',
    logLevel: 'silent',
    plugins: [...patches.map((patch) => patching(patch, missed)), ORIGINAL_URLS],
    transform: { target: 'node26' },
    write: false,
    // A mutant runs for about a second. Building and loading a source map would add half of that.
    output: { dir: folder, codeSplitting: false, minify: false, sourcemap: patches.length === 0 && 'inline' },
  });
  for (const patch of missed) throw new Error(`${entry} does not load ${patch.file}, which a patch changes`);
  const [chunk] = built.output;
  mkdirSync(folder, { recursive: true });
  const path = join(folder, `${++files}.mjs`);
  writeFileSync(path, chunk.code);
  return path;
}

/** Deletes the bundles of this process. */
export function removeBundles(): void {
  rmSync(folder, { recursive: true, force: true });
}

// Both plugins have a filter, because a call from the native bundler for every module costs more than the bundling.
function patching(patch: Patch, missed: Set<Patch>): Plugin {
  return {
    name: 'fencepost-patch',
    transform: {
      filter: { id: `**/${patch.file}` },
      handler(code) {
        missed.delete(patch);
        return { code: applyPatch(code, patch), map: null };
      },
    },
  };
}

/** A module that resolves files relative to its own location must still find them from the bundle. */
const ORIGINAL_URLS: Plugin = {
  name: 'fencepost-original-urls',
  transform: {
    filter: { code: 'import.meta.url' },
    handler: (code, id) => ({
      code: code.replaceAll('import.meta.url', JSON.stringify(pathToFileURL(id).href)),
      map: null,
    }),
  },
};
