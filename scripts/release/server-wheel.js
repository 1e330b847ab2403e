/** The wheel `fencepost-server`. It installs `lib/fencepost-server` and `bin/fencepost`, and has no Python code. */
import { createHash } from 'node:crypto';
import { readFileSync, statSync } from 'node:fs';
import { machine } from 'node:os';
import { join } from 'node:path';
import { version } from '../build/package-version.js';
import { filesIn, put } from './files.js';
import { launcher } from './server.js';
import { zip } from './zip.js';

const NAME = `fencepost_server-${version}`;
const HOME = '/lib/fencepost-server';
const LICENCES = ['LICENSE', 'THIRD-PARTY-LICENSES', 'runtime/LICENSE'];
const METADATA = `Metadata-Version: 2.4
Name: fencepost-server
Version: ${version}
Summary: The fencepost command with its own runtime: nodes, test clusters and administration
Requires-Python: >=3.15
${LICENCES.map((path) => `License-File: ${path}\n`).join('')}`;

/** The baseline manylinux_2_28 promises glibc 2.28 and a libstdc++ with GLIBCXX_3.4.24. */
const BASELINE = { glibc: 28, glibcxx: 24 };

/**
 * @param {string} server the complete folder of the server
 * @param {string} to the folder for the wheel
 */
export function buildServerWheel(server, to) {
  const files = filesIn(server).map((path) => ({
    name: `${NAME}.data/data${HOME}/${path}`,
    bytes: readFileSync(join(server, path)),
    mode: statSync(join(server, path)).mode,
  }));
  const tag = `py3-none-${platformTag(files)}`;
  const info = `${NAME}.dist-info`;
  const wheel = `Wheel-Version: 1.0\nGenerator: fencepost\nRoot-Is-Purelib: false\nTag: ${tag}\n`;
  const entries = [
    ...files,
    { name: `${NAME}.data/scripts/fencepost`, bytes: Buffer.from(launcher(HOME)), mode: 0o755 },
    ...LICENCES.map((path) => ({ name: `${info}/licenses/${path}`, bytes: readFileSync(join(server, path)) })),
    { name: `${info}/METADATA`, bytes: Buffer.from(METADATA) },
    { name: `${info}/WHEEL`, bytes: Buffer.from(wheel) },
  ];
  const rows = entries.map(
    ({ name, bytes }) => `"${name}",sha256=${createHash('sha256').update(bytes).digest('base64url')},${bytes.length}\n`,
  );
  const record = { name: `${info}/RECORD`, bytes: Buffer.from(`${rows.join('')}${info}/RECORD,,\n`) };
  put(join(to, `${NAME}-${tag}.whl`), zip([...entries, record]));
}

/**
 * Derives the tag from the symbol versions that the binaries need, so that pip rejects a system that is too old.
 * @param {readonly import('./zip.js').Entry[]} files
 */
function platformTag(files) {
  const binaries = files.filter(({ bytes }) => bytes.toString('latin1', 0, 4) === '\x7fELF');
  const newest = (/** @type {RegExp} */ pattern) =>
    Math.max(
      ...binaries
        .flatMap(({ bytes }) => [...bytes.toString('latin1').matchAll(pattern)])
        .map(([, minor]) => Number(minor)),
    );
  const hasOwnCxx = binaries.some(({ name }) => name.includes('/libstdc++.so'));
  if (!hasOwnCxx && newest(/GLIBCXX_3\.4\.(\d+)/g) > BASELINE.glibcxx) return `linux_${machine()}`;
  return `manylinux_2_${Math.max(BASELINE.glibc, newest(/GLIBC_2\.(\d+)/g))}_${machine()}`;
}
