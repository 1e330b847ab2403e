/**
 * Runs a table of small ORM programs on each release that has `fenced`. Each reads a balance of 100, and later adds 10
 * in a call of `fenced`. A second writer adds 500 in between. Run this before you change what a guard reloads.
 */
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { MIGRATION } from '../../../guard/postgres/database.js';
import { temporaryFolder } from '../../../support/cleanup.js';
import { execute } from '../../../support/processes/child.js';
import { POSTGRES, PostgresServer } from '../../../support/third-party/postgres.js';
import { javaCommand, javaMissing, QUICK_JAVA } from '../../clients/java/toolchain.js';
import { output, pythonMissing, pythonWith } from '../../clients/python/environment.js';
import { CURRENT } from '../build.js';
import { buildRelease } from '../history.js';
import { RELEASES } from '../releases.js';

const VERSIONS = ['0.4.0', '0.5.0', '0.6.0', 'main'];
/**
 * The fields of a program are: its table, with or without a version column; when it reads; the second writer; and whether
 * it computes the new balance inside or outside the last call.
 *
 * The results follow the order of {@link VERSIONS}. A guard warns only once, so the programs that can warn come first.
 */
const TABLE = {
  'versioned,before the fence,other service,outside': {
    reloading: 'lost lost lost warned',
    django: 'conflict conflict conflict conflict',
  },
  'plain,first call,same lease,inside': {
    reloading: 'correct lost correct correct',
    django: 'lost lost lost warned',
  },
  'plain,before the fence,previous holder,inside': {
    reloading: 'correct correct correct correct',
    django: 'conflict conflict conflict conflict',
  },
  'versioned,before the fence,previous holder,inside': {
    reloading: 'correct correct correct correct',
    django: 'conflict conflict conflict conflict',
  },
  'versioned,first call,same lease without version,inside': {
    reloading: 'correct lost correct correct',
    // This program's own comparison misses the writer, and the guard sees no instance being saved.
    django: 'lost lost lost lost',
  },
  'versioned,first call,same lease,inside': {
    reloading: 'correct conflict correct conflict',
    django: 'conflict conflict conflict conflict',
  },
  'versioned,first call,same lease,outside': {
    reloading: 'lost conflict lost conflict',
    django: 'conflict conflict conflict conflict',
  },
  'versioned,first call,other service,inside': {
    reloading: 'correct conflict correct conflict',
    django: 'conflict conflict conflict conflict',
  },
  'versioned,first call,other service,outside': {
    reloading: 'lost conflict lost conflict',
    django: 'conflict conflict conflict conflict',
  },
};
const PROGRAMS = Object.keys(TABLE);
const CONFLICTS = /^(StaleDataError|StaleInstanceError|LookupError|\w*OptimisticLockingFailureException)$/;

/** Names the result in a program's line of output. `warned` is a lost update about which the guard has logged. */
function resultOf(line: string): string {
  const [balance, error = '', warnings] = line.split(',');
  if (balance === '610' && error === '') return 'correct';
  if (balance === '600' && CONFLICTS.test(error)) return 'conflict';
  if (balance === '110' && error === '') return warnings === '0' ? 'lost' : 'warned';
  return line;
}

async function runPython(orm: string, root: string, port: string): Promise<string> {
  const program = [await pythonWith(), '-B', join(import.meta.dirname, 'programs.py'), orm, port, ...PROGRAMS];
  return output(program, temporaryFolder(), { PYTHONPATH: join(root, 'clients/python/src') });
}

async function runJava(root: string, port: string): Promise<string> {
  const [java = '', ...flags] = await javaCommand(root);
  const [libraries = '', classes] = [flags.pop(), temporaryFolder()];
  const env = { ...process.env, ...QUICK_JAVA };
  await execute('javac', ['-proc:none', '-cp', libraries, '-d', classes, join(import.meta.dirname, 'Programs.java')], {
    env,
  });
  return (await execute(java, [...flags, `${classes}:${libraries}`, 'Programs', port, ...PROGRAMS])).stdout;
}

const ORMS = [
  { name: 'SQLAlchemy', column: 'reloading', missing: pythonMissing, run: runPython.bind(undefined, 'sqlalchemy') },
  { name: 'Django', column: 'django', missing: pythonMissing, run: runPython.bind(undefined, 'django') },
  { name: 'Hibernate', column: 'reloading', missing: javaMissing, run: runJava },
] as const;
const kind = POSTGRES.find(({ bin }) => bin !== undefined);

describe.skipIf(kind === undefined)('the programs of the table', () => {
  let server: PostgresServer;
  beforeAll(async () => {
    if (kind !== undefined) server = await PostgresServer.start(kind);
    await server.pool().query(`${MIGRATION}; create table plain (id int primary key, balance int, version int);
      create table versioned (like plain including all)`);
  });
  afterAll(() => server[Symbol.asyncDispose]());

  for (const { name, column, missing, run } of ORMS)
    it.for(VERSIONS)(`in ${name}, on %s`, { timeout: 900_000 }, async (version, context) => {
      if (missing !== undefined) context.skip(missing);
      const release = RELEASES.find((each) => each.version === version);
      const { root } = release === undefined ? CURRENT : await buildRelease(release, context);
      const lines = (await run(root, String(server.connection.port))).trim().split('\n');
      const results = PROGRAMS.map((program, at) => `${program}: ${resultOf(lines[at] ?? '')}`);
      const at = VERSIONS.indexOf(version);
      expect(results).toEqual(
        Object.entries(TABLE).map(([program, row]) => `${program}: ${row[column].split(' ')[at]}`),
      );
    });
});
