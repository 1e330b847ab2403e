/**
 * `node scripts/release/client-package.js FOLDER`: packs `fencepost-client` from the built `dist` into an existing folder.
 * The package has the files and the dependencies that its exports import, so no list of them can go stale.
 */
import { execFileSync } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { isBuiltin } from 'node:module';
import { tmpdir } from 'node:os';
import { dirname, join, normalize, resolve } from 'node:path';
import ts from 'typescript';
import { COMMONJS_RECORD, root } from '../build/prepare.js';

/** @typedef {string | { [condition: string]: Target }} Target a value of `exports` */

/**
 * @typedef {object} Manifest
 * @property {Record<string, Target>} exports
 * @property {Record<string, string>} dependencies
 * @property {Record<string, string>} peerDependencies
 * @property {Record<string, object>} peerDependenciesMeta
 */

const COPIED_FIELDS = ['version', 'license', 'repository', 'homepage', 'bugs', 'type', 'engines', 'main', 'types'];
const DESCRIPTION = 'The TypeScript client and the guards of Fencepost, without the server and the command.';
const README = `# fencepost-client

${DESCRIPTION}

The package \`fencepost\` has the manual. Where its examples import \`fencepost\` or \`fencepost/guard/postgres\`, import
\`fencepost-client\` or \`fencepost-client/guard/postgres\`.
`;

const [, , destination] = process.argv;
if (destination === undefined) throw new Error('usage: node scripts/release/client-package.js FOLDER');
const staging = mkdtempSync(join(tmpdir(), 'fencepost-client-'));
try {
  writePackage(staging);
  const flags = ['--dry-run=false', '--loglevel=error', '--pack-destination', resolve(destination)];
  execFileSync('npm', ['pack', ...flags], { cwd: staging, stdio: 'inherit' });
} finally {
  rmSync(staging, { recursive: true });
}

/** @param {string} folder */
function writePackage(folder) {
  /** @type {unknown} */
  const parsed = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  const full = /** @type {Manifest & Record<string, unknown>} */ (parsed);
  const exported = pick(full.exports, isForClients);
  const { files, packages } = followImports(filesOf(exported));
  for (const name of packages) {
    const isDeclared = name in full.dependencies || name in full.peerDependencies;
    if (!isDeclared)
      throw new Error(`The client or a guard imports ${name}. Add it to the dependencies in package.json.`);
  }

  const isImported = (/** @type {string} */ name) => packages.has(name);
  const manifest = {
    name: 'fencepost-client',
    description: DESCRIPTION,
    ...pick(full, (field) => COPIED_FIELDS.includes(field)),
    exports: { ...exported, './package.json': './package.json' },
    dependencies: pick(full.dependencies, isImported),
    peerDependencies: pick(full.peerDependencies, isImported),
    peerDependenciesMeta: pick(full.peerDependenciesMeta, isImported),
  };
  for (const file of [...files, COMMONJS_RECORD, 'LICENSE']) cpSync(join(root, file), join(folder, file));
  writeFileSync(join(folder, 'package.json'), `${JSON.stringify(manifest, undefined, 2)}\n`);
  writeFileSync(join(folder, 'README.md'), README);
}

/** @param {string} path a key of `exports` */
function isForClients(path) {
  return path === '.' || path === './opentelemetry' || path.startsWith('./guard/');
}

/**
 * @param {Target} target
 * @returns {string[]}
 */
function filesOf(target) {
  return typeof target === 'string' ? [normalize(target)] : Object.values(target).flatMap(filesOf);
}

/**
 * Returns `entries` with all files that they import, and the names of the imported packages.
 * @param {readonly string[]} entries modules, declarations and SQL files, relative to the root
 */
function followImports(entries) {
  const files = new Set(entries);
  /** @type {Set<string>} */
  const packages = new Set();
  // The loop also visits the files that it adds.
  for (const file of files) {
    if (file.endsWith('.sql')) continue;
    const isDeclaration = /\.d\.c?ts$/.test(file);
    const { importedFiles } = ts.preProcessFile(readFileSync(join(root, file), 'utf8'), true, true);
    for (const { fileName: specifier } of importedFiles) {
      if (specifier.startsWith('.')) {
        const imported = join(dirname(file), specifier);
        files.add(isDeclaration ? imported.replace(/\.(c?)js$/, '.d.$1ts') : imported);
      } else if (!isBuiltin(specifier)) packages.add(packageOf(specifier));
    }
  }
  return { files, packages };
}

/** @param {string} specifier such as `protobufjs/minimal.js` or `@grpc/grpc-js` */
function packageOf(specifier) {
  const segments = specifier.startsWith('@') ? 2 : 1;
  return specifier.split('/', segments).join('/');
}

/**
 * @template Value
 * @param {Record<string, Value>} record
 * @param {(key: string) => boolean} keep
 */
function pick(record, keep) {
  return Object.fromEntries(Object.entries(record).filter(([key]) => keep(key)));
}
