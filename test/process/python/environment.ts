/**
 * Installs the wheel of `clients/python` into clean environments, without a package index. A new venv gets links to
 * the named packages of an existing Python, so it sees neither that Python's other packages nor the source folder.
 */
import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { mkdtemp, readdir, rm, symlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { promisify } from 'node:util';

/** The folder of the Python package. */
export const PACKAGE = resolve(import.meta.dirname, '../../../clients/python');
/** The Python that has the build tools, the linters and the libraries. */
export const TOOLS = join(process.env['FENCEPOST_PYTHON_BIN'] ?? '/nonexistent', 'python');

/** Why the tests of the Python package must be skipped, or undefined if they can run. */
export const pythonMissing: string | undefined = existsSync(TOOLS)
  ? undefined
  : 'needs FENCEPOST_PYTHON_BIN, the bin folder of a Python environment with the packages that .ci/run lists';

/** Packages to take from one Python, by the names of their modules and distributions. */
export interface Packages {
  readonly from: string;
  readonly names: readonly string[];
}

/** The dependencies of the wheel. Older releases of grpcio need `six`, and newer ones `typing_extensions`. */
export const DEPENDENCIES = ['grpc', 'grpcio', 'google', 'protobuf', 'six', 'typing_extensions'];
export const PSYCOPG = ['psycopg', 'psycopg_c'];

/** Runs a program and returns its standard output. If it fails, the error contains all its output. */
export async function output(
  [program = '', ...args]: readonly string[],
  cwd: string,
  environment: Readonly<Record<string, string>> = {},
): Promise<string> {
  const env = { ...process.env, PYTHONPATH: undefined, ...environment };
  try {
    return (await promisify(execFile)(program, args, { cwd, env })).stdout;
  } catch (error) {
    const { message, stdout } = error as Error & { stdout?: string };
    throw new Error(`${message}\n${stdout ?? ''}`, { cause: error });
  }
}

/** Returns the interpreter of a new environment with the built wheel and psycopg. */
export function installedWheel(): Promise<{ python: string } & AsyncDisposable> {
  return environmentWith(TOOLS, [{ from: TOOLS, names: [...DEPENDENCIES, ...PSYCOPG] }]);
}

/** Creates a venv of the interpreter `base`, and installs the wheel. pip checks that `packages` satisfy it. */
export async function environmentWith(
  base: string,
  packages: readonly Packages[],
): Promise<{ python: string } & AsyncDisposable> {
  const home = await mkdtemp(join(tmpdir(), 'fencepost-python-'));
  const dispose = (): Promise<void> => rm(home, { recursive: true, force: true });
  const python = join(home, 'venv/bin/python');
  try {
    // The wheel is built from a source archive, as a release is.
    await output([TOOLS, '-m', 'build', '--no-isolation', '--outdir', 'dist', PACKAGE], home);
    await output([base, '-m', 'venv', '--without-pip', 'venv'], home);
    const target = await output([python, '-c', 'import site; print(site.getsitepackages()[0], end="")'], home);
    for (const each of packages) await link(each, target);
    const install = ['install', '--isolated', '--no-index', '--find-links=dist', '--only-binary=:all:', 'fencepost'];
    await output([TOOLS, '-m', 'pip', '--python', python, ...install], home);
    return { python, [Symbol.asyncDispose]: dispose };
  } catch (error) {
    await dispose();
    throw error;
  }
}

async function link({ from, names }: Packages, target: string): Promise<void> {
  const find = 'import importlib.util as util; print(util.find_spec("grpc").origin, end="")';
  const source = dirname(dirname(await output([from, '-c', find], PACKAGE)));
  for (const entry of await readdir(source)) {
    const [name = ''] = entry.toLowerCase().split(/[-.]/);
    if (names.includes(name)) await symlink(join(source, entry), join(target, entry));
  }
}
