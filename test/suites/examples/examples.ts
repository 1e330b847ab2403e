/** The workers of `examples`, built and started by the commands that their READMEs give. */
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { execute } from '../../support/processes/child.js';
import { javaMissing, QUICK_JAVA } from '../clients/java/toolchain.js';
import { pythonMissing } from '../clients/python/environment.js';

/** The working directory of all commands. */
export const FOLDER = resolve(import.meta.dirname, '../../../examples');

/** One way to run the worker. */
export interface Example {
  /** A name that is also valid as a domain. */
  readonly name: string;
  /** The example's folder. The worker also writes this name to the ledger. */
  readonly language: string;
  /** Whether the example's dependencies are installed. */
  readonly runs: boolean;
  /** The commands that generate stubs and compile, or '' if there are none. */
  readonly build: string;
  /** The command that starts the worker, without its arguments. */
  readonly command: string;
}

/** Returns the `sh` code blocks in the README of a subfolder of {@link FOLDER}. */
export function commandsIn(folder: string): string[] {
  const text = readFileSync(join(FOLDER, folder, 'README.md'), 'utf8');
  return [...text.matchAll(/^```sh\n(.*?)\n```$/gms)].map(([, commands = '']) => commands);
}

/** Whether all these programs are on the path. */
export function installed(...programs: string[]): boolean {
  return spawnSync('bash', ['-c', `hash ${programs.join(' ')}`]).status === 0;
}

/** Runs shell commands. If one fails, the error contains their output. */
export async function shell(commands: string, environment: Readonly<Record<string, string>> = {}): Promise<void> {
  await execute('bash', ['-ec', `exec >&2\n${commands}`], {
    cwd: FOLDER,
    env: { ...process.env, ...environment },
  });
}

function example(language: string, runs: boolean, [build = '', start = '']: (string | undefined)[]): Example {
  return { name: language, language, runs, build, command: start.replace(/ orders 60$/, '') };
}

const shellRuns = process.platform === 'linux' && installed('jq');
const [byReflection, bySchema] = commandsIn('shell');

export const PYTHON = example('python', pythonMissing === undefined, commandsIn('python'));
export const GRPC = example('grpc', pythonMissing === undefined && process.platform === 'linux', commandsIn('grpc'));
export const TYPESCRIPT = example('typescript', true, commandsIn('typescript'));
export const SHELL = { ...example('shell', shellRuns, ['', bySchema]), name: 'shell-schema' };
export const EXAMPLES: readonly Example[] = [
  PYTHON,
  example('java', javaMissing === undefined, commandsIn('java')),
  TYPESCRIPT,
  SHELL,
  { ...example('shell', shellRuns, ['', byReflection]), name: 'shell-reflection' },
];

/** Deletes the output of earlier runs and builds every example that can run. */
export async function buildExamples(): Promise<void> {
  for (const folder of ['java/build', 'python/build']) await rm(join(FOLDER, folder), { recursive: true, force: true });
  await Promise.all(EXAMPLES.filter(({ runs }) => runs).map(({ build }) => shell(build, QUICK_JAVA)));
}
