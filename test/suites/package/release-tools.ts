/** Builds releases for tests, and hides Node.js from the programs that use them. */
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, symlinkSync } from 'node:fs';
import { delimiter, join, resolve } from 'node:path';
import { findCommit } from '../compat/history.js';
import { execute } from '../../support/processes/child.js';
import { ROOT } from '../../support/processes/package.js';
import { pythonMissing } from '../clients/python/environment.js';
import { hashOfFiles, LIST_SOURCES } from '../../support/file-hash.js';

export const HELM = join(process.env['FENCEPOST_KUBERNETES_BIN'] ?? '', 'helm');

const NODE_26 = process.env['FENCEPOST_NODE_26_BIN'];
/** The Node.js that the tests bundle. */
export const RUNTIME = NODE_26 === undefined ? process.execPath : join(NODE_26, 'node');

/** Why the server archive cannot be built, or undefined if it can. */
export const archiveMissing: string | undefined = process.platform === 'linux' ? undefined : 'needs Linux';

/** Why a release cannot be built, or undefined if it can. */
export const releaseMissing: string | undefined =
  spawnSync(HELM, ['version']).status === 0
    ? (pythonMissing ?? archiveMissing)
    : 'needs helm on the path or in FENCEPOST_KUBERNETES_BIN';

const BUILD_ARCHIVE = `import { renameSync, rmSync } from 'node:fs';
import { writeRuntime } from './scripts/release/runtime.js';
import { buildServerArchive, SERVER } from './scripts/release/server.js';
const [, node, target] = process.argv;
const partial = target + '.partial', server = partial + '/' + SERVER;
// The modes in the archive must not depend on the umask.
process.umask(0o077);
writeRuntime(node, server + '/runtime');
buildServerArchive(process.cwd(), server, partial, 1);
rmSync(server, { recursive: true });
renameSync(partial, target);`;

/** This runs in a process of its own, because the step that prebuilds the archive cannot import a module late. */
const LIST_SHIPPED = "import { OWN } from './scripts/release/program.js'; console.log(JSON.stringify(OWN));";

/** Returns the path of a server archive with the checkout's `dist`. Test files share it, so do not change it. */
export async function serverArchive(): Promise<string> {
  const { stdout } = await execute(process.execPath, ['--input-type=module', '--eval', LIST_SHIPPED], { cwd: ROOT });
  const inputs = [...(JSON.parse(stdout) as string[]), 'scripts', 'package-lock.json'];
  const list = ['find', ...inputs, '-type', 'f', '!', '-name', '*.tsbuildinfo', '-print0'];
  const folder = await builtOnce('archive', list, ['--input-type=module', '--eval', BUILD_ARCHIVE, RUNTIME]);
  return join(folder, ...readdirSync(folder));
}

/** Writes the server archive of another built commit into the new `folder`, and returns its path. */
export async function archiveOfBuild(root: string, folder: string): Promise<string> {
  await execute(process.execPath, ['--input-type=module', '--eval', BUILD_ARCHIVE, RUNTIME, folder], { cwd: root });
  return join(folder, ...readdirSync(folder));
}

/** Returns the folder of a real release of the checkout. Test files share it, so do not change it. */
export function releaseFolder(): Promise<string> {
  return builtOnce('release', [...LIST_SOURCES, ':!test'], ['scripts/release/main.js', '--runtime', RUNTIME]);
}

/**
 * Runs Node with `args` and the path of a folder to create, unless the last build had the same inputs. The second
 * parameter is a command that lists the inputs. Several test files may ask at once.
 */
async function builtOnce(kind: string, list: string[], args: string[]): Promise<string> {
  // A build names its commit.
  const commit = (await findCommit('HEAD')) ?? '';
  const cache = join(ROOT, '.cache', `test-${kind}`);
  const folder = join(cache, await hashOfFiles(list, commit + args.join()));
  mkdirSync(join(ROOT, '.cache'), { recursive: true });
  const script = 'test -e "$2" && exit; rm -rf "$1"; shift 2; exec "$@"';
  const build = ['sh', '-ec', script, 'build', cache, folder, process.execPath, ...args, folder];
  const { stderr } = await execute('flock', [`${cache}.lock`, ...build], { cwd: ROOT });
  // A warning explains why a test will miss an artefact.
  if (stderr !== '') console.warn(stderr);
  return folder;
}

/** Returns a PATH with this machine's programs, except Node.js and its tools. It creates links under `folder`. */
export function pathWithoutNode(folder: string): string {
  return pathWithout(folder, ['node', 'nodejs', 'npm', 'npx', 'corepack']);
}

/** Returns a PATH without these programs and `fencepost`. It creates links under `folder`. */
export function pathWithout(folder: string, hidden: readonly string[]): string {
  mkdirSync(folder, { recursive: true });
  const links = mkdtempSync(join(folder, 'path-'));
  const seen = new Set([...hidden, 'fencepost']);
  for (const each of (process.env['PATH'] ?? '').split(delimiter)) {
    if (each.includes('node_modules') || !existsSync(each)) continue;
    for (const name of readdirSync(each)) {
      if (!seen.has(name)) symlinkSync(resolve(each, name), join(links, name));
      seen.add(name);
    }
  }
  return links;
}
