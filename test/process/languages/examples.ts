/** The workers of `cluster/examples`, built and started by the commands that their READMEs give. */
import { execFile, spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';

/** Where all commands are given. */
export const FOLDER = resolve(import.meta.dirname, '../../../cluster/examples');

/** One way to run the worker. */
export interface Example {
  /** Fit for a domain. */
  readonly name: string;
  /** Its folder, and what it calls itself in the ledger. */
  readonly language: string;
  /** Whether what it needs is installed. */
  readonly runs: boolean;
  /** Generates and compiles; '' when there is nothing to. */
  readonly build: string;
  /** Starts it, without the arguments. */
  readonly command: string;
}

/** The blocks of shell commands in the README of a folder below {@link FOLDER}. */
function commandsIn(folder: string): string[] {
  const text = readFileSync(join(FOLDER, folder, 'README.md'), 'utf8');
  return [...text.matchAll(/^```sh\n(.*?)\n```$/gms)].map(([, commands = '']) => commands);
}

/** Whether all these programs are on the path. */
export function installed(...programs: string[]): boolean {
  return spawnSync('bash', ['-c', `hash ${programs.join(' ')}`]).status === 0;
}

/** Runs commands to their end; rejects with what they said when one fails. */
export async function shell(commands: string, environment: Readonly<Record<string, string>> = {}): Promise<void> {
  await promisify(execFile)('bash', ['-ec', `exec >&2\n${commands}`], {
    cwd: FOLDER,
    env: { ...process.env, ...environment },
  });
}

function example(language: string, runs: boolean, [build = '', start = '']: (string | undefined)[]): Example {
  return { name: language, language, runs, build, command: start.replace(/ orders 60$/, '') };
}

/** The first on the path need not be the one that the system's packages are for. */
const python = ['/usr/bin/python3', 'python3'].find(
  (program) => spawnSync(program, ['-c', 'import grpc, google.protobuf, psycopg2']).status === 0,
);
const hasJars = [
  'grpc-api',
  'netty-common',
  'protobuf',
  'guava',
  'perfmark-api',
  'geronimo-annotation-1.3-spec',
  'postgresql',
].every((jar) => existsSync(`/usr/share/java/${jar}.jar`));
const shellRuns = process.platform === 'linux' && installed('jq');
const [byReflection, bySchema] = commandsIn('shell');

export const PYTHON = example(
  'python',
  python !== undefined && installed('protoc', 'grpc_python_plugin'),
  commandsIn('python').map((commands) => commands.replace(/^python3/, python ?? '')),
);
export const JAVA = example('java', hasJars && installed('javac', 'protoc', 'grpc_java_plugin'), commandsIn('java'));
export const TYPESCRIPT = example('typescript', true, commandsIn('typescript'));
export const SHELL = { ...example('shell', shellRuns, ['', bySchema]), name: 'shell-schema' };
export const EXAMPLES: readonly Example[] = [
  PYTHON,
  JAVA,
  TYPESCRIPT,
  SHELL,
  { ...example('shell', shellRuns, ['', byReflection]), name: 'shell-reflection' },
];

/** Builds all that can run, with no stubs left of an earlier run. */
export async function buildExamples(): Promise<void> {
  for (const stubs of ['java/build', 'python/lease_pb2.py', 'python/lease_pb2_grpc.py']) {
    await rm(join(FOLDER, stubs), { recursive: true, force: true });
  }
  await Promise.all(EXAMPLES.filter(({ runs }) => runs).map(({ build }) => shell(build, QUICK_JAVA)));
}

/** No optimising compiler in programs that run for seconds: it takes half of their processor time. */
const QUICK_JAVA = { JAVA_TOOL_OPTIONS: '-XX:TieredStopAtLevel=1 -XX:+UseSerialGC' };
