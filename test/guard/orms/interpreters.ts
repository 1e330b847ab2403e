/** Runs programs in a real ORM. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { MIGRATION } from '../postgres/database.js';
import { temporaryFolder } from '../../support/cleanup.js';
import { execute } from '../../support/processes/child.js';
import type { PostgresServer } from '../../support/third-party/postgres.js';
import { javaCommand, javaMissing } from '../../suites/clients/java/toolchain.js';
import { output, PACKAGE, pythonMissing, pythonWith } from '../../suites/clients/python/environment.js';
import { type Column, linesOf, type Program, type Row, type SessionKind } from './program.js';

export type Values = Readonly<Record<Column | 'version', number>>;
export type Rows = Readonly<Record<Row, Values>>;

/** What an interpreter prints for each line of a program. */
export interface Result {
  /** The class of the exception, or an empty string. */
  readonly error: string;
  /** For each use, the value that its column had before the action. */
  readonly seen: readonly number[];
  /** The committed rows after the step. */
  readonly rows: Rows;
}

export interface Trace {
  readonly program: Program;
  /** The first result belongs to the start of the program, and the others to its steps. */
  readonly results: readonly Result[];
}

export interface Orm {
  readonly name: 'SQLAlchemy' | 'Hibernate' | 'Django';
  readonly sessions: readonly SessionKind[];
  /** Why the tests must be skipped, or undefined if they can run. */
  readonly missing: string | undefined;
  /** Runs the interpreter, and returns its output. */
  readonly interpret: (args: readonly string[]) => Promise<string>;
}

async function interpretInPython(orm: string, args: readonly string[]): Promise<string> {
  const command = [await pythonWith(), '-B', join(import.meta.dirname, 'interpreter.py'), orm, ...args];
  return output(command, temporaryFolder(), { PYTHONPATH: join(PACKAGE, 'src') });
}

async function interpretInJava(args: readonly string[]): Promise<string> {
  const [java = '', ...flags] = await javaCommand();
  return (await execute(java, [...flags, 'dev.fencepost.orms.Interpreter', ...args])).stdout;
}

export const ORMS: readonly Orm[] = [
  {
    name: 'SQLAlchemy',
    sessions: ['keeping', 'keeping', 'expiring', 'joined'],
    missing: pythonMissing,
    interpret: (args) => interpretInPython('sqlalchemy', args),
  },
  {
    name: 'Hibernate',
    sessions: ['keeping', 'keeping', 'keeping', 'joined'],
    missing: javaMissing,
    interpret: interpretInJava,
  },
  {
    name: 'Django',
    sessions: ['keeping'],
    missing: pythonMissing,
    interpret: (args) => interpretInPython('django', args),
  },
];

/** The interpreters call `reset_rows` at the start of a program, and print `all_rows` after each line. */
const SCHEMA = `
  create table plain (id int primary key, balance int not null, state int not null, version int not null);
  create table versioned (like plain including all);
  create procedure reset_rows() language sql as $$
    delete from plain; insert into plain values (1, 0, 0, 1);
    delete from versioned; insert into versioned values (1, 0, 0, 1), (2, 0, 0, 1);
  $$;
  create view all_rows as select jsonb_object_agg(name || ' ' || id, to_jsonb(each) - 'name' - 'id')::text
    from (select 'plain' as name, * from plain union all select 'versioned', * from versioned) each`;

export async function createTables(server: PostgresServer): Promise<void> {
  await server.pool().query(`${MIGRATION}; ${SCHEMA}`);
}

export interface Run {
  readonly traces: readonly Trace[];
  /** What the guard has logged. It logs each warning only once in a process. */
  readonly warnings: readonly string[];
}

export interface Setup {
  readonly orm: Orm;
  /** Without the guard, a call is an ordinary transaction of the ORM. */
  readonly isGuarded: boolean;
}

export async function runPrograms(server: PostgresServer, setup: Setup, programs: readonly Program[]): Promise<Run> {
  await server.pool().query('truncate fencing.fence, plain, versioned');
  const file = join(temporaryFolder(), 'programs.txt');
  await writeFile(file, programs.flatMap(linesOf).join('\n'));
  const args = [String(server.connection.port), file, setup.isGuarded ? 'guarded' : 'unguarded'];
  const lines = (await setup.orm.interpret(args)).split('\n');
  const results = lines.filter((line) => line.startsWith('{')).map((line) => JSON.parse(line) as Result);
  return {
    traces: programs.map((program) => ({ program, results: results.splice(0, program.steps.length + 1) })),
    warnings: lines.filter((line) => line.startsWith('warning ')),
  };
}
