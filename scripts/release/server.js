/** The self-contained server: a plain folder with the program, its runtime and `bin/fencepost`. */
import { execFileSync } from 'node:child_process';
import { basename, dirname, join } from 'node:path';
import { version } from '../build/package-version.js';
import { messageOf } from './command-line.js';
import { put } from './files.js';
import { writeProgram } from './program.js';
import { writeRuntime } from './runtime.js';

/** The name of the archive and of its top folder. */
export const SERVER = `fencepost-${version}-linux-${process.arch}`;

/**
 * Returns the script that starts the server.
 * @param {string} path leads from the parent of the script's folder to the server: empty, or with a leading slash
 */
export function launcher(path) {
  return `#!/bin/bash -p
# The children of \`fencepost run\` inherit the environment, so this script assigns no variable. It uses bash because dash
# drops variables with names such as a.b. The flag -p keeps bash from running the file in BASH_ENV.
set -- "$(command -p readlink -f -- "$0")" "$@"
exec "\${1%/*/*}${path}/runtime/bin/node" "\${1%/*/*}${path}/dist/cli/main.js" "\${@:2}"
`;
}

/**
 * Starts the server's folder with its runtime. Throws if that Node.js cannot be bundled.
 * @param {string} server
 * @param {string | undefined} chosen the default is the `node` in FENCEPOST_NODE_26_BIN, or else the running one
 * @param {{ readonly needsLicence: boolean }} options a release is passed on to others, so it needs the runtime's licence
 * @returns {string[]} warnings
 */
export function writeServerRuntime(server, chosen, { needsLicence }) {
  const folder = process.env['FENCEPOST_NODE_26_BIN'];
  const node = chosen ?? (folder === undefined ? process.execPath : join(folder, 'node'));
  const remedy = 'On Linux, name the bin/node of an official or conda-forge Node 26 with --runtime.';
  try {
    const { version: bundled, needsLibatomic, missingLicence } = writeRuntime(node, join(server, 'runtime'));
    const warnings = [];
    if (missingLicence !== undefined) {
      if (needsLicence) throw new Error(`The runtime ${node} cannot be released: ${missingLicence}.`);
      warnings.push(`The archive lacks the licence of Node.js, so use it only on your own hosts: ${missingLicence}.`);
    }
    if (needsLibatomic)
      warnings.push(
        `The server has Node ${bundled}, which needs libatomic on each host. Install the package libatomic1 (Debian, Ubuntu) ` +
          "or libatomic (Red Hat) there, or name conda-forge's build of Node with --runtime.",
      );
    return warnings;
  } catch (cause) {
    throw new Error(`${messageOf(cause)} ${remedy}`, { cause });
  }
}

/**
 * Completes the server's folder, and packs it.
 * @param {string} from the root of an installed and built repository
 * @param {string} server a folder named {@link SERVER}, in which `writeRuntime` has written `runtime`
 * @param {string} to the folder for the archive
 * @param {number} [level] gzip's compression level
 */
export function buildServerArchive(from, server, to, level = 6) {
  put(join(server, 'bin/fencepost'), launcher(''), 0o755);
  writeProgram(from, server, join(server, 'runtime/bin/node'));
  // When root unpacks an archive, tar restores the recorded owner, who could then replace the program.
  const flags = ['--owner=0', '--group=0', '--numeric-owner', '--sort=name', `--use-compress-program=gzip -${level}`];
  execFileSync('tar', [...flags, '-cf', join(to, `${SERVER}.tar.gz`), '-C', dirname(server), basename(server)]);
}
