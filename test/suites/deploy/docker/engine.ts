/** Access to the Docker engine and to the image under test. */
import { spawnSync } from 'node:child_process';
import { inject } from 'vitest';
import { execute } from '../../../support/processes/child.js';
import { ROOT } from '../../../support/processes/package.js';

// The reaper's image would have to be pulled, so support/containers.setup.ts does its job.
process.env['TESTCONTAINERS_RYUK_DISABLED'] = 'true';
// The engine is local even if the tests run in a container, where testcontainers would use the bridge's gateway.
process.env['TESTCONTAINERS_HOST_OVERRIDE'] = 'localhost';

/** The name prefix of every container, network and volume of this test run. */
export const RUN = inject('containerRun');

/** The image under test. Its name is unique, so that the tests do not overwrite a developer's `fencepost` image. */
export const IMAGE = `${RUN}:latest`;

/** The reason why containers cannot run on this machine, or undefined if they can. */
export const ENGINE_MISSING = works('docker', 'version')
  ? undefined
  : 'no Docker engine is reachable: apt-get install docker.io';

/** Whether a program exists and exits with 0. */
export function works(program: string, ...args: string[]): boolean {
  return spawnSync(program, args, { timeout: 60_000 }).status === 0;
}

/**
 * Runs a program in the repository's root and returns its trimmed standard output. If the program fails, the error has
 * `code`, `stdout` and `stderr`.
 */
export async function output(
  program: string,
  args: readonly string[],
  environment: Readonly<Record<string, string>> = {},
): Promise<string> {
  const options = { cwd: ROOT, env: { ...process.env, ...environment }, timeout: 280_000 };
  return (await execute(program, args, options)).stdout.trim();
}

/** Runs `docker` as {@link output} does. */
export function docker(...args: string[]): Promise<string> {
  return output('docker', args);
}

/** Returns one field of `docker container inspect`, such as `.State.Status`. */
export function inspect(container: string, field: string): Promise<string> {
  return docker('container', 'inspect', '--format', `{{${field}}}`, container);
}

/** Builds {@link IMAGE} as `npm run image` does, unless an earlier test file of this run has built it. */
export async function buildImage(): Promise<void> {
  if (!works('docker', 'image', 'inspect', IMAGE))
    console.log(await output(process.execPath, ['scripts/image/main.js', '--tag', IMAGE]));
}
