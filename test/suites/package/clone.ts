/** A user's fresh clone, which also has the uncommitted changes of this checkout. */
import { cpSync, lstatSync } from 'node:fs';
import { join } from 'node:path';
import { execute } from '../../support/processes/child.js';
import { ROOT } from '../../support/processes/package.js';

/** `npm test` exports this repository's npm settings, and a git hook its own. Only the registry settings are kept. */
export function withoutToolSettings(variables: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  return Object.fromEntries(
    Object.entries(variables).filter(
      ([name]) => !/^(npm_|GIT_)/.test(name) || /^npm_config_(registry|cache|ca|cafile|userconfig|.*proxy)$/.test(name),
    ),
  );
}

/** Creates a git repository in the new folder `clone`, with one commit. */
export async function commitWorkingTree(clone: string): Promise<void> {
  const git = (cwd: string, ...args: string[]) => execute('git', args, { cwd, env: withoutToolSettings(process.env) });
  const listed = await git(ROOT, 'ls-files', '-z', '--cached', '--others', '--exclude-standard');
  for (const path of listed.stdout.split('\0')) {
    const isFile = lstatSync(join(ROOT, path), { throwIfNoEntry: false })?.isFile() ?? false;
    if (isFile) cpSync(join(ROOT, path), join(clone, path));
  }
  await git(clone, 'init');
  await git(clone, 'add', '--all');
  const settings = ['user.name=Test', 'user.email=test@example.invalid', 'commit.gpgSign=false'];
  await git(clone, ...settings.flatMap((setting) => ['-c', setting]), 'commit', '--no-verify', '-qm', 'Copy');
}
