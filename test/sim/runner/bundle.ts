/** Bundles the simulator and the production code into one file, and applies source patches while doing so. */
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { build, type Plugin } from 'vite';
import { applyPatch, type Patch } from './patch.js';

/** The root of the repository, which is the working directory of scripts and tests. */
export const root = process.cwd();

/** Each process has its own folder. It lies under `node_modules`, so that unbundled packages resolve from it. */
const folder = join(root, 'node_modules', '.cache', `fencepost-sim-${process.pid}`);
let files = 0;

/**
 * Bundles `entry` (relative to the root) and its imports into one ES module, and returns the module's path. Packages
 * stay external. Throws if a patch does not match or if the patched code does not parse.
 */
export async function bundle(entry: string, patches: readonly Patch[] = []): Promise<string> {
  const missed = new Set(patches);
  const built = await build({
    root,
    configFile: false,
    logLevel: 'silent',
    plugins: [patching(patches, missed)],
    build: {
      ssr: entry,
      write: false,
      minify: false,
      target: 'node20',
      // A mutant runs for about a second. Building and loading a source map would add half of that.
      sourcemap: patches.length === 0 && 'inline',
      rolldownOptions: { output: { format: 'es', codeSplitting: false, topLevelVar: false } },
    },
  });
  if (!('output' in built)) throw new Error(`${entry} was not bundled into one file`);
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

function patching(patches: readonly Patch[], missed: Set<Patch>): Plugin {
  return {
    name: 'fencepost-patches',
    enforce: 'pre',
    transform(code, id) {
      // A module that resolves files relative to its own location must still find them from the bundle.
      let patched = code.replaceAll('import.meta.url', JSON.stringify(pathToFileURL(id).href));
      for (const patch of patches) {
        if (id !== join(root, patch.file)) continue;
        patched = applyPatch(patched, patch);
        missed.delete(patch);
      }
      return patched === code ? undefined : { code: patched, map: null };
    },
  };
}
