/** The built package under test: its `fencepost` command, and copies of it with planted faults. */
import { readFileSync } from 'node:fs';
import { cp, mkdtemp, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { Child, type ChildOptions } from './child.js';

/** The root of the repository. A bundled program lies at the same depth as this file. */
export const ROOT = resolve(import.meta.dirname, '../../..');

/** The test's environment without its own variables, which could name another cluster or stop a node. */
export const ENVIRONMENT = Object.fromEntries(
  Object.entries(process.env).filter(([name]) => !/^FENC(EPOST|ING)_/.test(name)),
);

/** Returns the script behind the `fencepost` command of the package in `root`. */
export function commandOf(root = ROOT): string {
  const { bin } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as { bin: { fencepost: string } };
  return join(root, bin.fencepost);
}

/** Writes a wrapper of the command into `folder`, because only an installation makes the built script executable. */
export async function executableIn(folder: string): Promise<string> {
  const path = join(folder, 'fencepost');
  await writeFile(path, `#!/bin/sh\nexec '${process.execPath}' '${commandOf()}' "$@"\n`, { mode: 0o700 });
  return path;
}

/** `env` adds to {@link ENVIRONMENT}. */
export interface CommandOptions extends ChildOptions {
  /** The root of the package. The default is the repository. */
  readonly root?: string;
  /** A command line that runs the command, such as `unshare --pid`. */
  readonly wrapper?: readonly string[];
}

/** Starts the `fencepost` command. */
export function fencepost(
  words: readonly string[],
  { root, wrapper = [], env, ...options }: CommandOptions = {},
): Child {
  const [program = '', ...args] = [...wrapper, process.execPath, commandOf(root), ...words];
  return new Child(program, args, { ...options, env: { ...ENVIRONMENT, ...env } });
}

/** A text replacement in a built file. `text` must occur in the file exactly once. */
export interface Patch {
  /** The path relative to `dist`. */
  readonly file: string;
  readonly text: string;
  readonly replacement: string;
}

/** Delays every disk write by 30 ms, as a busy disk would. This widens the window in which data is only in memory. */
export const SLOW_DISK: Patch = {
  file: 'server/storage/queue.js',
  text: 'await Promise.resolve();',
  replacement: 'await new Promise((resolve) => setTimeout(resolve, 30));',
};

/** Copies the built package and applies the patches, usually to remove a rule and show that a check detects it. */
export async function patchedPackage(...patches: Patch[]): Promise<{ readonly path: string } & AsyncDisposable> {
  const path = await mkdtemp(join(tmpdir(), 'fencepost-patched-'));
  await cp(join(ROOT, 'dist'), join(path, 'dist'), { recursive: true });
  for (const name of ['node_modules', 'proto', 'package.json']) await symlink(join(ROOT, name), join(path, name));
  // The command's bundle would not have the patches.
  await writeFile(join(path, 'dist/cli/main.js'), "import { main } from './entry.js';\nawait main();\n");
  for (const { file, text, replacement } of patches) {
    const target = join(path, 'dist', file);
    const source = await readFile(target, 'utf8');
    const parts = source.split(text);
    if (parts.length !== 2) throw new Error(`expected 1 match in ${file}, found ${parts.length - 1}: ${text}`);
    await writeFile(target, parts.join(replacement));
  }
  return { path, [Symbol.asyncDispose]: () => rm(path, { recursive: true, force: true }) };
}
