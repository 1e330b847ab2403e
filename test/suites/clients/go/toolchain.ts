/** Runs the Go toolchain on the path. */
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { copyFile, cp, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { Child } from '../../../support/processes/child.js';
import { ENVIRONMENT } from '../../../support/processes/package.js';

/** The folder of the client's module. */
export const MODULE = resolve(import.meta.dirname, '../../../../clients/go');
/** The folder of the module that tests the client with database drivers. It pins their versions. */
export const DRIVER_TESTS = join(MODULE, 'sqlfence/drivertest');
/** The folder of the module that tests the OpenTelemetry adapter with the SDK. */
export const TELEMETRY = resolve(import.meta.dirname, '../conformance/telemetry');

type Variables = Readonly<Record<string, string>>;
type Temporary = { readonly path: string } & AsyncDisposable;

const GO_ENVIRONMENT = { ...ENVIRONMENT, GOWORK: 'off', GOFLAGS: '-buildvcs=false' };

/** Why the tests that need Go must be skipped, or undefined if they can run. */
export const goMissing: string | undefined = findMissing();

function findMissing(): string | undefined {
  const runs = (program: string, word: string): boolean =>
    spawnSync(program, [word], { env: GO_ENVIRONMENT }).status === 0;
  if (!runs('go', 'version')) return 'no Go: put Go 1.27 or later on the path';
  if (!runs('gcc', '--version')) return 'no C compiler for Go: apt-get install gcc libc6-dev';
  return undefined;
}

export function start([program = '', ...words]: readonly string[], cwd: string, variables: Variables): Child {
  return new Child(program, words, { cwd, env: { ...GO_ENVIRONMENT, ...variables } });
}

/** Runs a command and returns all its output. If it fails, the error contains that output. */
export async function run(command: readonly string[], folder = MODULE, variables: Variables = {}): Promise<string> {
  const { stdout, stderr } = await start(command, folder, variables).success();
  return stdout + stderr;
}

/** A line of `go test -json`. */
interface TestEvent {
  readonly Action: string;
  readonly Package?: string;
  readonly Test?: string;
  readonly Output?: string;
}

/** Runs `go test -race` on the packages under a folder, whatever its result. */
export async function goTestEvents(folder: string, variables: Variables, ...flags: string[]) {
  // The tests mostly wait, so more of them run at once than there are cores.
  const command = ['go', 'test', '-race', '-json', '-count=1', '-parallel=8', '-timeout=240s', ...flags, './...'];
  const { code, stdout, stderr } = await start(command, folder, variables).result();
  const events = stdout.split('\n').flatMap((line) => (line.startsWith('{') ? [JSON.parse(line) as TestEvent] : []));
  return { code, events, stderr };
}

/** Runs `go test -race` on a module, and returns the names of the tests. Throws if one fails or is skipped. */
export async function goTest(folder: string, variables: Variables, ...flags: string[]): Promise<string[]> {
  const { code, events, stderr } = await goTestEvents(folder, variables, ...flags);
  const passed = events.flatMap(({ Action, Test }) => (Action === 'pass' && Test !== undefined ? [Test] : []));
  const others = events.filter(({ Test }) => Test === undefined || !passed.includes(Test));
  if (code !== 0 || others.some(({ Test }) => Test !== undefined))
    throw new Error(`a Go test failed or was skipped:\n${others.map(({ Output }) => Output).join('')}${stderr}`);
  return passed;
}

/** Calls `build` with a temporary folder, in which it must create the executable `program`. */
async function built(build: (folder: string) => Promise<unknown>): Promise<Temporary> {
  const folder = await mkdtemp(join(tmpdir(), 'fencepost-go-'));
  const remove = (): Promise<void> => rm(folder, { recursive: true, force: true });
  try {
    await build(folder);
  } catch (error) {
    await remove();
    throw error;
  }
  return { path: join(folder, 'program'), [Symbol.asyncDispose]: remove };
}

// Every build uses the race detector, so that an empty cache compiles the standard library only once.
const BUILD = ['go', 'build', '-race', '-o'];

/** Builds the adapter of test/suites/clients/conformance/README.md. `path` is the executable. */
export async function buildAdapter({ race } = { race: true }): Promise<Temporary> {
  return built((folder) => run([...BUILD, join(folder, 'program'), `-race=${race}`, './internal/conformance']));
}

/** Builds the adapter of test/guard/fenced/README.md. `path` is the executable. */
export async function buildGuardAdapter({ race } = { race: true }): Promise<Temporary> {
  return built((folder) => run([...BUILD, join(folder, 'program'), `-race=${race}`, './adapter'], DRIVER_TESTS));
}

/** Builds the interpreter of test/guard/orms/README.md. `path` is the executable. */
export async function buildInterpreter(): Promise<Temporary> {
  return built((folder) => run([...BUILD, join(folder, 'program'), './interpreter'], DRIVER_TESTS));
}

/** Builds a program that runs its arguments as statements through pgx. `path` is the executable. */
export async function buildPgxProgram(): Promise<Temporary> {
  return built((folder) => run([...BUILD, join(folder, 'program'), './statements'], DRIVER_TESTS));
}

/** Builds the guard's adapter with further modules, and with one more source file. */
export async function buildGuardAdapterWith(modules: readonly string[], source: string): Promise<Temporary> {
  return built(async (folder) => {
    await cp(join(DRIVER_TESTS, 'adapter'), folder, { recursive: true });
    await writeFile(join(folder, 'more.go'), source);
    for (const file of ['go.mod', 'go.sum']) await copyFile(join(DRIVER_TESTS, file), join(folder, file));
    await run(['go', 'mod', 'edit', `-replace=fencepost.invalid/fencepost=${MODULE}`], folder);
    await run(['go', 'get', '.', ...modules], folder);
    await run([...BUILD, 'program', '.'], folder);
  });
}

/** Builds the program of the telemetry scenario. `path` is the executable. */
export async function buildTelemetryProgram(): Promise<Temporary> {
  return built((folder) => run([...BUILD, join(folder, 'program'), '.'], TELEMETRY));
}

/** Builds one `main.go`, which may import the client and `github.com/lib/pq`. `path` is the executable. */
export async function buildProgram(source: string): Promise<Temporary> {
  return built(async (folder) => {
    await writeFile(join(folder, 'main.go'), source);
    await run(['go', 'mod', 'init', 'program'], folder);
    const driver = await run(['go', 'list', '-m', '-f', '{{.Path}}@{{.Version}}', 'github.com/lib/pq'], DRIVER_TESTS);
    await run(['go', 'mod', 'edit', '-require', driver.trim()], folder);
    await copyFile(join(DRIVER_TESTS, 'go.sum'), join(folder, 'go.sum'));
    await run(
      ['sh', '-ec', manualBlock('From a clone').replace('/path/to/fencepost/clients/go', `'${MODULE}'`)],
      folder,
    );
    await run(['go', 'mod', 'tidy'], folder);
    await run([...BUILD, 'program', '.'], folder);
    await run(['go', 'vet', '-race', '.'], folder);
  });
}

/** Returns the first code block under a heading of the client's manual. */
export function manualBlock(heading: string): string {
  const [, rest = ''] = readFileSync(join(MODULE, 'README.md'), 'utf8').split(`# ${heading}\n`);
  const code = /^```\w+\n(.*?)^```$/ms.exec(rest)?.[1];
  if (code === undefined) throw new Error(`the Go client's manual has no block under "${heading}"`);
  return code;
}
