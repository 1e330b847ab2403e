/**
 * Bundles the command and its watchdog, because Node loads a few large files faster than hundreds of small ones. The npm package gets
 * `dist/command`, which leaves packages outside, so that users still get their security patches. The server archive, the
 * wheel and the image get `dist/command-with-packages` in its place.
 */
import { isAbsolute, join, relative, sep } from 'node:path';
import { build } from 'rolldown';
import { root } from './prepare.js';

const DIST = join(root, 'dist');

/** The packages that a frequent command or a node's start loads, and that need no files of their own. */
const OFTEN_LOADED = /^(@grpc\/grpc-js|@prometheus-io\/client|commander|fastest-levenshtein|protobufjs|yaml|zod)(\/|$)/;
/** grpc-js loads this package only for features that read its own `.proto` files. */
const PROTO_LOADER = '@grpc/proto-loader';

/** @type {import('rolldown').Plugin} A module that finds files relative to itself must still find them. */
const IN_PLACE = {
  name: 'in-place',
  transform: {
    filter: { code: 'import.meta.url' },
    handler(code, id) {
      const path = JSON.stringify(`/../${relative(DIST, id).replaceAll(sep, '/')}`);
      return code.replaceAll('import.meta.url', `require('node:url').pathToFileURL(__dirname + ${path}).href`);
    },
  },
};

const EXPORT_GETTER = /^Object\.defineProperty\(exports, "(\w+)", \{[^}]*return (\w+);\s*\}\s*\}\);$/gm;

/**
 * @type {import('rolldown').Plugin} The bundler exports through getters, in case that a variable changes. For functions and
 * constants, that would only add a call to each use in another file, of which a node makes a hundred for each lease.
 */
const PLAIN_EXPORTS = {
  name: 'plain-exports',
  renderChunk(code) {
    const declarations = code.matchAll(/^(?:const|(?:async )?function\*?) (\w+)/gm);
    const constants = new Set(Array.from(declarations, ([, name]) => name));
    return code.replaceAll(EXPORT_GETTER, (getter, exported, /** @type {string} */ local) =>
      constants.has(local) ? `exports.${exported} = ${local};` : getter,
    );
  },
};

/**
 * @param {string} folder below `dist`
 * @param {(name: string, importer: string) => boolean} includes is asked about each import of a package
 */
async function bundle(folder, includes) {
  await build({
    input: { entry: join(DIST, 'cli/entry.js'), watchdog: join(DIST, 'base/os/watchdog/watchdog-main.js') },
    platform: 'node',
    // The input is JavaScript. The root's tsconfig.json names projects that a partial copy of the repository lacks.
    tsconfig: false,
    external: (id, importer = '') => !id.startsWith('.') && !isAbsolute(id) && !includes(id, importer),
    plugins: [IN_PLACE, PLAIN_EXPORTS],
    output: {
      dir: join(DIST, folder),
      cleanDir: true,
      // An ES import of a built-in module runs all its lazy getters, which load `fetch` and WebCrypto, for example.
      format: 'cjs',
      dynamicImportInCjs: false,
      entryFileNames: '[name].cjs',
      chunkFileNames: '[name]-[hash].cjs',
      comments: false,
    },
  });
}

await bundle('command', () => false);
await bundle('command-with-packages', (name, importer) => {
  const isDependency = !importer.startsWith(DIST);
  return isDependency ? name !== PROTO_LOADER : OFTEN_LOADED.test(name);
});
