/** Virtual environments for the Python client. pip fills them, and `.cache/python` keeps them between runs. */
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { execute } from '../harness/child.js';

/** The folder of the Python package. */
export const PACKAGE = resolve(import.meta.dirname, '../../../clients/python');
const CACHE = resolve(PACKAGE, '../../.cache/python');

/** The path of a list of pinned packages, relative to `clients/python/tests`. */
type Requirements = string;

const IDENTIFY = 'import ensurepip, sys; assert sys.version_info >= (3, 10); print(sys.executable, sys.version)';
const interpreter = spawnSync('python3', ['-c', IDENTIFY]);

/** Why the tests of the Python package must be skipped, or undefined if they can run. */
export const pythonMissing: string | undefined =
  interpreter.status === 0 ? undefined : 'needs python3 on the path, version 3.10 or newer, with its venv module';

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
  const venv = join(CACHE, createHash('sha256').update(interpreter.stdout).update(pins).digest('hex').slice(0, 16));
  if (!existsSync(venv)) await createEnvironment(venv, file);
  return join(venv, 'bin/python');
}

/** The environment gets its name only when it is complete. If two test files race, both use that of the winner. */
async function createEnvironment(venv: string, requirementsFile: string): Promise<void> {
  await mkdir(CACHE, { recursive: true });
  const partial = await mkdtemp(`${venv}-`);
  try {
    await output(['python3', '-m', 'venv', partial], CACHE);
    const install = ['install', '--only-binary=:all:', '--requirement', requirementsFile];
    await output([join(partial, 'bin/python'), '-m', 'pip', ...install], CACHE);
    await rename(partial, venv);
  } catch (error) {
    await rm(partial, { recursive: true, force: true });
    if (!existsSync(venv)) throw error;
  }
}

/**
 * Builds the wheel, and installs it into a temporary environment that also sees the packages of `requirements`. pip
 * checks that those satisfy the wheel. The wheel is never cached, so it cannot be stale.
 */
export async function installedWheel(requirements?: Requirements): Promise<{ python: string } & AsyncDisposable> {
  const home = await mkdtemp(join(tmpdir(), 'fencepost-python-'));
  const dispose = (): Promise<void> => rm(home, { recursive: true, force: true });
  const python = join(home, 'venv/bin/python');
  try {
    // `build` makes the wheel from a source archive, which shows that the archive is complete.
    await output([await pythonWith(), '-m', 'build', '--no-isolation', '--outdir', 'dist', PACKAGE], home);
    const cached = await pythonWith(requirements);
    await output([cached, '-m', 'venv', '--without-pip', 'venv'], home);
    await writeFile(join(await sitePackages(python), 'requirements.pth'), await sitePackages(cached));
    const install = ['install', '--no-index', '--find-links=dist', '--only-binary=:all:', 'fencepost'];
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
