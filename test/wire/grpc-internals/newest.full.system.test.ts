/** Users get any patch of grpc-js that package.json allows, and a patch may change what `src/wire/grpc-internals` uses. */
import { execFile } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, realpathSync, symlinkSync } from 'node:fs';
import { createRequire } from 'node:module';
import { basename, join, resolve } from 'node:path';
import { expect, it } from 'vitest';
import { temporaryFolder } from '../../support/cleanup.js';

const GRPC = '@grpc/grpc-js';
const TIMEOUT_MS = 900_000;

/** The tests that fail if grpc-js no longer behaves as a file of `src/wire/grpc-internals` expects. */
const TESTS_OF = {
  'address-turn.ts': ['test/wire/grpc-internals/address-turn.io.test.ts'],
  'connect-phase.ts': ['test/client/rpc/slow-connections.io.test.ts'],
  'credentials.ts': [
    'test/client/lifeline/exit.process.test.ts',
    'test/server/api/access/access-control.io.test.ts',
    'test/server/transport/link.io.test.ts',
    'test/server/transport/tls.io.test.ts',
  ],
  'load-grpc.cjs': ['test/client/rpc/pipeline-channel.io.test.ts'],
  'pending-socket.ts': ['test/wire/grpc-internals/pending-socket.io.test.ts'],
  'resolver.ts': ['test/server/transport/resolver.io.test.ts'],
  'server-streams.ts': [
    'test/server/api/admission/backlog.io.test.ts',
    'test/server/api/admission/lifeline.io.test.ts',
  ],
  'short-cut.ts': ['test/wire/grpc-internals/short-cut.io.test.ts', 'test/server/api/pipeline/service.io.test.ts'],
  'status-text.ts': [
    'test/client/rpc/unary-channel.io.test.ts',
    'test/server/api/tls.system.test.ts',
    'test/server/transport/bootstrap.io.test.ts',
  ],
};
const TESTS = Object.values(TESTS_OF).flat();

it('every file that uses private parts of grpc-js names its tests', () => {
  expect(Object.keys(TESTS_OF)).toEqual(readdirSync('src/wire/grpc-internals').sort());
  expect(TESTS.filter((path) => !existsSync(path))).toEqual([]);
});

it('those tests pass on the newest grpc-js in our range', { timeout: TIMEOUT_MS }, async ({ signal }) => {
  const { dependencies } = JSON.parse(readFileSync('package.json', 'utf8')) as { dependencies: { [GRPC]: string } };
  const prefix = realpathSync(temporaryFolder());
  const flags = ['--prefix', prefix, '--prefer-online', '--ignore-scripts', '--no-audit'];
  await run('npm', ['install', ...flags, `${GRPC}@${dependencies[GRPC]}`], prefix, signal);

  const copy = copyOfCheckout(join(prefix, 'node_modules/@grpc'));
  expect(createRequire(join(copy, 'src/')).resolve(GRPC)).toContain(prefix);
  // One worker, because this test runs beside others.
  await run(process.execPath, ['node_modules/vitest/vitest.mjs', 'run', '--maxWorkers=1', ...TESTS], copy, signal);
});

/** The copy links to the checkout's packages, except that its scope `@grpc` is the folder `grpcScope`. */
function copyOfCheckout(grpcScope: string): string {
  const copy = temporaryFolder();
  const configuration = readdirSync('.').filter((name) => /\.(json|ts)$/.test(name));
  const filter = (path: string): boolean => basename(path) !== 'node_modules';
  // The timestamps keep the build up to date.
  for (const name of ['src', 'dist', 'test', 'scripts', 'proto', 'sql', ...configuration])
    cpSync(name, join(copy, name), { recursive: true, preserveTimestamps: true, filter });
  mkdirSync(join(copy, 'node_modules'));
  // Vite writes its caches there.
  const packages = readdirSync('node_modules').filter((name) => !name.startsWith('.vite'));
  for (const name of packages)
    symlinkSync(name === '@grpc' ? grpcScope : resolve('node_modules', name), join(copy, 'node_modules', name));
  return copy;
}

function run(program: string, args: readonly string[], cwd: string, signal: AbortSignal): Promise<void> {
  return new Promise((done, fail) => {
    execFile(program, args, { cwd, signal }, (error, stdout) => {
      if (error === null) done();
      else fail(new Error(`${error.message}\n${stdout}`));
    });
  });
}
