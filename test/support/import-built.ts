/**
 * Lets a test that imports from `src` get the same module from `dist`. Node then loads the product itself, which saves
 * its transformation and lets it run at full speed.
 */
import { readFileSync } from 'node:fs';
import { dirname, join, relative, resolve, sep } from 'node:path';
import type { Plugin } from 'vitest/config';

const ROOT = resolve(import.meta.dirname, '../..');
const SRC = join(ROOT, 'src') + sep;
const TEST = join(ROOT, 'test') + sep;

/** These calls reach only the modules that Vitest loads, so a file that makes them gets the sources. */
const CONTROLS_MODULES = /\bvi\.(mock|resetModules)\(/;

/** Vite writes every path with forward slashes. */
const idOf = (path: string): string => path.replaceAll(sep, '/');

/** Matches the files that Vitest must leave to Node. */
export const BUILT_FILES = new RegExp(`^${idOf(ROOT).replace(/[^\w/]/g, '\\$&')}/dist/`);

export function importBuilt(): Plugin {
  return {
    name: 'fencepost-import-built',
    enforce: 'pre',
    resolveId(specifier, importer) {
      if (importer === undefined || !specifier.startsWith('.') || !resolve(importer).startsWith(TEST)) return undefined;
      const path = resolve(dirname(importer), specifier);
      if (!path.startsWith(SRC)) return undefined;
      if (CONTROLS_MODULES.test(readFileSync(importer, 'utf8'))) return undefined;
      return idOf(join(ROOT, 'dist', relative(SRC, path)));
    },
  };
}
