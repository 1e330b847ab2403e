/** Copies a Node.js with its own shared libraries and their licences, so that it runs from any folder. */
import { execFileSync } from 'node:child_process';
import { realpathSync, readFileSync, rmSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { messageOf } from './command-line.js';
import { put } from './files.js';
import { runtimeLicences } from './runtime-licences.js';

/** The libraries that every glibc distribution has. Python's manylinux policy allows them too. */
const SYSTEM = /^(ld-linux.*|ld64|lib(c|m|dl|rt|pthread|resolv|stdc\+\+|gcc_s))\.so/;
/** Official builds of Node 26 need this library, and do not include it. A minimal system may lack it. */
const ATOMIC = /^libatomic\.so/;
const DESCRIBE = `const { header, sharedObjects } = process.report.getReport();
JSON.stringify({
  executable: process.execPath,
  version: process.versions.node,
  arch: process.arch,
  glibc: header.glibcVersionRuntime,
  libraries: sharedObjects.filter((path) => path.startsWith('/')),
})`;

/** @typedef {{ executable: string, version: string, arch: string, glibc?: string, libraries: string[] }} Runtime */

/**
 * Writes `bin/node`, `lib`, and `LICENSE` if its texts are installed. Throws, and leaves no folder, if the copy would
 * not run on another machine.
 * @param {string} node the path of the executable
 * @param {string} to a new folder
 * @returns {{ version: string, copied: string[], needsLibatomic: boolean, missingLicence: string | undefined }}
 *   `copied` has the original paths of the files, and `missingLicence` says why no `LICENSE` was written
 */
export function writeRuntime(node, to) {
  try {
    const { executable, version, arch, glibc, libraries } = describe(node);
    if (parseInt(version) < 26) throw new Error(`its version ${version} is older than 26`);
    if (glibc === undefined || arch !== process.arch) throw new Error(`it is not for ${process.arch} Linux with glibc`);

    const prefix = resolve(executable, '../..');
    // /usr/lib belongs to the distribution, even if Node.js is in /usr/bin.
    const own = prefix === '/usr' ? [] : libraries.filter((path) => resolve(dirname(path)) === join(prefix, 'lib'));
    put(join(to, 'bin/node'), readFileSync(executable), 0o755);
    for (const path of own) put(join(to, 'lib', basename(path)), readFileSync(path));

    const outside = describe(join(to, 'bin/node')).libraries.filter((path) => !path.startsWith(realpathSync(to)));
    const needsLibatomic = outside.some((path) => ATOMIC.test(basename(path)));
    const foreign = outside.filter((path) => !SYSTEM.test(basename(path)) && !ATOMIC.test(basename(path)));
    if (foreign.length > 0) throw new Error(`its copy still needs ${foreign.join(', ')}`);
    const copied = [executable, ...own];
    return { version, copied, needsLibatomic, missingLicence: writeLicence(prefix, copied, to) };
  } catch (cause) {
    rmSync(to, { recursive: true, force: true });
    throw new Error(`The runtime ${node} cannot be bundled: ${messageOf(cause)}.`, { cause });
  }
}

/**
 * Returns the reason if a licence text is missing. Many installations of Node.js have none, and only a copy that is
 * passed on to others needs it.
 * @param {string} prefix
 * @param {readonly string[]} copied
 * @param {string} to
 * @returns {string | undefined}
 */
function writeLicence(prefix, copied, to) {
  let text;
  try {
    text = runtimeLicences(prefix, copied);
  } catch (error) {
    return messageOf(error);
  }
  put(join(to, 'LICENSE'), text);
  return undefined;
}

/** @param {string} node */
function describe(node) {
  // The user's machine will not have this one's LD_LIBRARY_PATH.
  const env = { PATH: process.env['PATH'] };
  const text = execFileSync(node, ['--print', DESCRIBE], { env, encoding: 'utf8', stdio: 'pipe' });
  if (!text.startsWith('{')) throw new Error('it is not Node.js');
  /** @type {unknown} */
  const runtime = JSON.parse(text);
  return /** @type {Runtime} */ (runtime);
}
