/** Virtual environments for the Python client. pip fills them, and the user's cache keeps them between runs. */
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { cachedFolder, USER_CACHE } from '../../../support/cache.js';
import { execute } from '../../../support/processes/child.js';
import { hashOfFiles, LIST_SOURCES } from '../../../support/file-hash.js';

/** The folder of the Python package. */
export const PACKAGE = resolve(import.meta.dirname, '../../../../clients/python');
const WHEELS = resolve(PACKAGE, '../../.cache/wheels');

/** The path of a list of pinned packages, relative to `clients/python/tests`. */
type Requirements = string;

const IDENTIFY = 'import ensurepip, sys; assert sys.version_info >= (3, 15); print(sys.executable, sys.version)';
const interpreter = spawnSync('python3', ['-c', IDENTIFY]);

/** Why the tests of the Python package must be skipped, or undefined if they can run. */
export const pythonMissing: string | undefined =
  interpreter.status === 0 ? undefined : 'needs python3 on the path, version 3.15 or newer, with its venv module';

/** Runs a program and returns its standard output. If it fails, the error contains all its output. */
export async function output(
  [program = '', ...args]: readonly string[],
  cwd: string,
  environment: Readonly<Record<string, string>> = {},
): Promise<string> {
  const env = { ...process.env, PYTHONPATH: undefined, ...environment };
  return (await execute(program, args, { cwd, env })).stdout;
}

/** Returns the interpreter of the cached environment that has `requirements`. Start its tools with `-m`. */
export async function pythonWith(requirements: Requirements = 'requirements.txt'): Promise<string> {
  const file = resolve(PACKAGE, 'tests', requirements);
  const pins = await readFile(file);
  const key = createHash('sha256').update(interpreter.stdout).update(pins).digest('hex').slice(0, 16);
  const venv = await cachedFolder(join(USER_CACHE, 'python', key), async (folder) => {
    await output(['python3', '-m', 'venv', folder], folder);
    await output(
      [join(folder, 'bin/python'), '-m', 'pip', 'install', '--only-binary=:all:', '--requirement', file],
      folder,
    );
  });
  return join(venv, 'bin/python');
}

/** Returns the cached folder with the wheel of the current sources. */
export async function wheelFolder(): Promise<string> {
  const key = await hashOfFiles([...LIST_SOURCES, 'clients/python']);
  // `build` makes the wheel from a source archive, which shows that the archive is complete.
  return cachedFolder(join(WHEELS, key), async (folder) =>
    output([await pythonWith(), '-m', 'build', '--no-isolation', '--outdir', folder, PACKAGE], WHEELS),
  );
}

/**
 * Installs the wheel into a temporary environment that also sees the packages of `requirements`. pip checks that those
 * satisfy the wheel.
 */
export async function installedWheel(requirements?: Requirements): Promise<{ python: string } & AsyncDisposable> {
  const home = await mkdtemp(join(tmpdir(), 'fencepost-python-'));
  const dispose = (): Promise<void> => rm(home, { recursive: true, force: true });
  const python = join(home, 'venv/bin/python');
  try {
    const cached = await pythonWith(requirements);
    await output([cached, '-m', 'venv', '--without-pip', 'venv'], home);
    await writeFile(join(await sitePackages(python), 'requirements.pth'), await sitePackages(cached));
    const install = ['install', '--no-index', '--find-links', await wheelFolder(), '--only-binary=:all:', 'fencepost'];
    await output([python, '-m', 'pip', ...install], home);
    return { python, [Symbol.asyncDispose]: dispose };
  } catch (error) {
    await dispose();
    throw error;
  }
}

export function sitePackages(python: string): Promise<string> {
  return output([python, '-c', 'import sysconfig; print(sysconfig.get_path("purelib"), end="")'], PACKAGE);
}
