/** The Docker engine: whether one answers, its command line, and the image under test. */
import { execFile, spawnSync } from 'node:child_process';
import { resolve } from 'node:path';
import { promisify } from 'node:util';
import { inject } from 'vitest';

/** The root of the repository. */
export const ROOT = resolve(import.meta.dirname, '../..');

/** Begins the name of every container, network and volume of this run of the tests. */
export const RUN = inject('containerRun');

/** The image under test. It has a name of its own, so that somebody's `fencepost` stays as it is. */
export const IMAGE = `${RUN}:latest`;

/** Why no container can run here; undefined when they can. */
export const ENGINE_MISSING = works('docker', 'version')
  ? undefined
  : 'no Docker engine answers: apt-get install docker.io';

/** Whether a program is there and ends with 0. */
export function works(program: string, ...args: string[]): boolean {
  return spawnSync(program, args, { timeout: 60_000 }).status === 0;
}

/** Runs a program in the root; its standard output, trimmed. Rejects with `code`, `stdout` and `stderr` unless it ends with 0. */
export async function output(
  program: string,
  args: readonly string[],
  environment: Readonly<Record<string, string>> = {},
): Promise<string> {
  const options = { cwd: ROOT, env: { ...process.env, ...environment }, timeout: 280_000 };
  return (await promisify(execFile)(program, args, options)).stdout.trim();
}

/** {@link output} of `docker`. */
export function docker(...args: string[]): Promise<string> {
  return output('docker', args);
}

/** One field of what the engine knows of a container, such as `.State.Status`. */
export function inspect(container: string, field: string): Promise<string> {
  return docker('container', 'inspect', '--format', `{{${field}}}`, container);
}

/** Builds {@link IMAGE} as `npm run image` does, unless an earlier file of this run has. */
export async function buildImage(): Promise<void> {
  if (!works('docker', 'image', 'inspect', IMAGE))
    console.log(await output(process.execPath, ['scripts/image.js', '--tag', IMAGE]));
}
