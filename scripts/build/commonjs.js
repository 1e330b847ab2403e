/**
 * Converts the package's exports from the ES modules in `dist` to CommonJS in `dist/cjs`, with their declarations. Jest
 * and TypeScript's `commonjs` and `node16` modes need that form. Node itself loads the ES modules, also for `require`.
 */
import { cpSync, existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, isAbsolute, join, posix } from 'node:path';
import { build } from 'vite';
import { COMMONJS_RECORD, root } from './prepare.js';

const DIST = join(root, 'dist');
const OUT = join(DIST, 'cjs');

/**
 * Copies the declarations of a module and of all modules that they import.
 * @param {string} module the path of a JavaScript file, relative to `dist`
 */
function copyDeclarations(module) {
  const name = module.replace(/\.(c?)js$/, '.d.$1ts');
  if (existsSync(join(OUT, name))) return;
  cpSync(join(DIST, name), join(OUT, name));
  const imports = readFileSync(join(DIST, name), 'utf8').matchAll(/(?:from |import\(?) ?['"](\.[^'"]+\.c?js)['"]/g);
  for (const [, path = ''] of imports) copyDeclarations(join(dirname(name), path));
}

/** @type {unknown} */
const manifest = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
const { exports } = /** @type {{ exports: Record<string, string | { default: string }> }} */ (manifest);
const entries = Object.values(exports).flatMap((target) =>
  typeof target === 'string' ? [] : [posix.relative('dist', target.default)],
);

rmSync(OUT, { recursive: true, force: true });
await build({
  root,
  configFile: false,
  logLevel: 'warn',
  build: {
    ssr: true,
    outDir: OUT,
    minify: false,
    target: 'node26',
    rolldownOptions: {
      input: Object.fromEntries(entries.map((entry) => [entry.replace(/\.js$/, ''), join(DIST, entry)])),
      external: (id) => !id.startsWith('.') && !isAbsolute(id),
      output: { format: 'cjs', entryFileNames: '[name].js', chunkFileNames: 'shared/[name]-[hash].js' },
    },
  },
});
for (const entry of entries) copyDeclarations(entry);
writeFileSync(join(root, COMMONJS_RECORD), '{ "type": "commonjs" }\n');
