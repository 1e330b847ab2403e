/** A base image that needs no registry: the running Node.js and its shared libraries, on `scratch`. Linux only. */
import { chmodSync, cpSync, existsSync, mkdirSync, realpathSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { writeRuntime } from '../release/runtime.js';

const NODE = '/usr/local/bin/node';
/** The image's /opt/fencepost has the layout of the server archive. */
const RUNTIME = '/opt/fencepost/runtime';
/** Before version 2.34, glibc loads these libraries lazily, at the first name lookup. */
const RESOLVERS = ['libnss_files.so.2', 'libnss_dns.so.2', 'libresolv.so.2'];
const LIBRARY_INDEX = '/etc/ld.so.cache';

/**
 * Writes the build context of the base image.
 * @param {string} context an empty directory
 */
export async function writeBaseContext(context) {
  const files = join(context, 'files');
  const { node, copied } = placeRuntime(files);
  for (const path of [process.execPath, ...(await sharedLibraries())]) {
    // The option `dereference` mistakes a link to a file for a directory.
    if (!copied.includes(path)) cpSync(realpathSync(path), join(files, path));
  }
  chmodSync(join(files, node), 0o755);
  mkdirSync(join(files, dirname(NODE)), { recursive: true });
  if (node !== NODE) symlinkSync(node, join(files, NODE));
  mkdirSync(join(files, 'etc'));
  // The dynamic linker needs this index to find a library outside of its default folders.
  if (existsSync(LIBRARY_INDEX)) cpSync(LIBRARY_INDEX, join(files, LIBRARY_INDEX));
  writeFileSync(join(files, 'etc/nsswitch.conf'), 'hosts: files dns\n');
  writeFileSync(join(context, 'Dockerfile'), 'FROM scratch\nCOPY files /\n');
}

/**
 * Writes the runtime of the server archive, if this Node.js can be moved.
 * @param {string} files the root of the image
 * @returns {{ node: string, copied: string[] }} the executable in the image, and the files that need no other copy
 */
function placeRuntime(files) {
  try {
    return { node: join(RUNTIME, 'bin/node'), copied: writeRuntime(process.execPath, join(files, RUNTIME)).copied };
  } catch (error) {
    console.log(`${error instanceof Error ? error.message : String(error)} It keeps its own path in the image.`);
    return { node: process.execPath, copied: [] };
  }
}

/**
 * Returns the shared libraries that Node.js and LevelDB need, including the dynamic linker.
 * @returns {Promise<string[]>} paths
 */
async function sharedLibraries() {
  await import('classic-level');
  const { sharedObjects } = /** @type {{ sharedObjects: string[] }} */ (process.report.getReport());
  const loaded = sharedObjects.filter((path) => path.startsWith('/') && !path.endsWith('.node'));
  const resolvers = loaded.flatMap((path) => RESOLVERS.map((name) => join(dirname(path), name)));
  return [...new Set([...loaded, ...resolvers.filter((path) => existsSync(path))])];
}
