/** Finds the licences of an installed Node.js and of its shared libraries. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { filesIn } from './files.js';

/** The places of Node's licence under the prefix. That file also covers the libraries that are linked statically. */
const NODE_LICENCES = ['LICENSE', 'share/doc/nodejs/LICENSE', 'share/doc/nodejs/copyright'];
/** conda's packages of GCC's libraries contain only the exception to the GPL, so the GPL comes from the system. */
const GPL = ['/usr/share/common-licenses/GPL-3', '/usr/share/licenses/libgcc/COPYING3'];

/**
 * @typedef {object} CondaPackage
 * @property {string} name
 * @property {string} version
 * @property {string} license
 * @property {string[]} files
 * @property {string} extracted_package_dir
 */

/**
 * Returns the licence texts. Throws if one is missing.
 * @param {string} prefix the folder that contains `bin/node`
 * @param {readonly string[]} files the executable, followed by its libraries
 * @returns {string}
 */
export function runtimeLicences(prefix, files) {
  const records = join(prefix, 'conda-meta');
  if (!existsSync(records)) {
    if (files.length > 1) throw new Error(`the licences of ${files.slice(1).join(', ')} are unknown`);
    return readFirst(NODE_LICENCES.map((path) => join(prefix, path)));
  }
  const names = readdirSync(records).filter((name) => name.endsWith('.json'));
  const packages = names.map((name) => {
    /** @type {unknown} */
    const record = JSON.parse(readFileSync(join(records, name), 'utf8'));
    return /** @type {CondaPackage} */ (record);
  });
  const owners = files.map((path) => {
    const owner = packages.find((each) => each.files.includes(relative(prefix, path)));
    if (owner === undefined) throw new Error(`${path} belongs to no conda package, so its licence is unknown`);
    return owner;
  });
  return [...new Set(owners)].map((owner) => condaLicence(prefix, owner)).join('\n');
}

/**
 * @param {string} prefix
 * @param {CondaPackage} record
 */
function condaLicence(prefix, { name, version, license, files, extracted_package_dir: cache }) {
  const folder = join(cache, 'info/licenses');
  const texts = [
    ...(existsSync(folder) ? filesIn(folder).map((path) => join(folder, path)) : []),
    ...files.filter((path) => path.startsWith('share/licenses/')).map((path) => join(prefix, path)),
  ].map((path) => readFileSync(path, 'utf8'));
  if (license === 'blessing') texts.push('SQLite is in the public domain.');
  if (texts.length === 0) throw new Error(`the licence of ${name} is not in ${folder}; create the environment again`);
  if (license.startsWith('GPL-3.0')) texts.push(readFirst(GPL));
  return `===== ${name} ${version} (${license})\n\n${texts.join('\n')}\n`;
}

/** @param {readonly string[]} paths */
function readFirst(paths) {
  const path = paths.find((each) => existsSync(each));
  if (path === undefined) throw new Error(`a licence text is in none of ${paths.join(', ')}`);
  return readFileSync(path, 'utf8');
}
