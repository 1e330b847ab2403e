/** Runs the programs that read the files of `cluster/`. */
import { spawnSync } from 'node:child_process';
import type { TestContext } from 'vitest';

/** What runs `program` to its end, giving exit code and both outputs. Skips the test where it is not installed. */
export function tool(context: TestContext, program: string, debianPackage: string) {
  if (spawnSync(program, ['--version']).error !== undefined)
    context.skip(`no ${program}: apt-get install ${debianPackage}`);
  return (args: readonly string[], input = '') => {
    const { status, stdout, stderr } = spawnSync(program, args, { input, encoding: 'utf8' });
    return { status, said: stdout + stderr };
  };
}
