/** Runs the programs that read the files of `cluster/`. */
import { spawnSync } from 'node:child_process';
import type { TestContext } from 'vitest';

/** Returns a function that runs `program` and gives its exit code and output. Skips the test if it is not installed. */
export function tool(context: TestContext, program: string, debianPackage: string) {
  if (spawnSync(program, ['--version']).error !== undefined)
    context.skip(`no ${program}: apt-get install ${debianPackage}`);
  return (args: readonly string[], input = '') => {
    const { status, stdout, stderr } = spawnSync(program, args, { input, encoding: 'utf8' });
    return { status, said: stdout + stderr };
  };
}
