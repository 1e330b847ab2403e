/**
 * Bundles the command's own modules into `dist/cli/main.js` and its chunks, because Node loads a few large files faster than
 * hundreds of small ones. Packages stay outside, so that users still get their security patches.
 */
import { isAbsolute, join, relative, sep } from 'node:path';
import { readdirSync, rmSync } from 'node:fs';
import { build } from 'rolldown';
import { root } from './prepare.js';

const OUT = join(root, 'dist/cli');
/** The chunks lie beside `main.js`, so that the same relative path reaches a file from each of them. */
const CHUNK_PREFIX = 'main-';

/**
 * Returns the specifier with which a chunk imports a built file.
 * @param {string} path absolute
 */
function fromChunk(path) {
  return `./${relative(OUT, path).replaceAll(sep, '/')}`;
}

/** @type {import('rolldown').Plugin} */
const IN_PLACE = {
  name: 'in-place',
  // These files call `require` lazily or read `__dirname`, and must keep doing so from their own folder.
  resolveId: {
    filter: { id: /\.cjs$/ },
    handler: (specifier, importer = '') => ({ id: fromChunk(join(importer, '..', specifier)), external: true }),
  },
  // A module that finds files relative to itself must still find them.
  transform: {
    filter: { code: 'import.meta.url' },
    handler: (code, id) => code.replaceAll('import.meta.url', `new URL('${fromChunk(id)}', import.meta.url).href`),
  },
};

for (const name of readdirSync(OUT)) if (name.startsWith(CHUNK_PREFIX)) rmSync(join(OUT, name));
await build({
  input: { main: join(OUT, 'entry.js') },
  platform: 'node',
  // The input is JavaScript. The root's tsconfig.json names projects that a partial copy of the repository lacks.
  tsconfig: false,
  external: (id) => !id.startsWith('.') && !isAbsolute(id),
  plugins: [IN_PLACE],
  output: {
    dir: OUT,
    chunkFileNames: `${CHUNK_PREFIX}[name]-[hash].js`,
    postBanner: ({ isEntry }) => (isEntry ? '#!/usr/bin/env node' : ''),
    comments: false,
  },
});
