/**
 * Builds one program from a language's snippets. The program creates the variables that the guides assume. Its arguments
 * are the index of the snippet to run, and the domain of `lease`.
 */
import { copyFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { expect } from 'vitest';
import { compiled, type UserProject } from '../../../support/snippets.js';
import { buildProgram, goMissing } from '../../clients/go/toolchain.js';
import { execute } from '../../../support/processes/child.js';
import { javaCommand, javaMissing } from '../../clients/java/toolchain.js';
import { output, pythonMissing, pythonWith, wheelFolder } from '../../clients/python/environment.js';

/** Returns the program's command. */
type Build = (snippets: readonly string[], project: UserProject) => Promise<string[]>;

const typescript: Build = async (snippets, project) => {
  const imports = /^import .*\n/gm;
  const source = `import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from 'fencepost';
import { postgresFence } from 'fencepost/guard/postgres';
import pg from 'pg';
${snippets.join('').match(imports)?.join('') ?? ''}
const client = connect();
const guard = postgresFence(new pg.Pool({ allowExitOnIdle: true }));
const lease = await client.acquire(process.argv[3]);
await [${snippets.map((code) => `async () => {\n${code.replace(imports, '')}}`).join()}][Number(process.argv[2])]();
await client.close();`;
  symlinkSync(resolve('node_modules/pg'), join(project.home, 'node_modules/pg'));
  expect(await project.typeErrors([source])).toEqual([[]]);
  writeFileSync(join(project.home, 'guides.mjs'), compiled(source));
  return [process.execPath, 'guides.mjs'];
};

const python: Build = async (snippets, { home }) => {
  const interpreter = await pythonWith();
  // pip compiles the package once. From its sources, each start of the program would.
  const install = ['install', '--no-index', '--no-deps', '--find-links', await wheelFolder(), '--target', home];
  await output([interpreter, '-m', 'pip', ...install, '--only-binary=:all:', 'fencepost'], home);
  const source = `import sys
import fencepost, psycopg
with fencepost.Client() as client, psycopg.connect() as db:
    lease = client.acquire(sys.argv[2])
    exec(${JSON.stringify(snippets)}[int(sys.argv[1])])`;
  return [interpreter, '-uc', source];
};

const go: Build = async (snippets, { home }) => {
  await using program = await buildProgram(`package main
import ("context"; "database/sql"; "errors"; "fmt"; "net/http"; "os"; "strconv"; "time")
import ("fencepost.invalid/fencepost"; "fencepost.invalid/fencepost/sqlfence"; _ "github.com/lib/pq")
func must[T any](value T, err error) T { if err != nil { panic(err) }; return value }
func main() {
	ctx := context.Background()
	client := must(fencepost.NewClient(fencepost.Config{}))
	defer client.Close()
	guard := sqlfence.Postgres(must(sql.Open("postgres", "sslmode=disable")))
	lease := must(client.Acquire(ctx, os.Args[2], fencepost.Options{}))
	must(0, []func() error{${snippets.map((code) => `func() error {\n${code}}`).join()}}[must(strconv.Atoi(os.Args[1]))]())
}`);
  copyFileSync(program.path, join(home, 'guides'));
  return [join(home, 'guides')];
};

const java: Build = async (snippets, { home }) => {
  const source = `import dev.fencepost.*;
import dev.fencepost.jdbc.*;
import java.time.*;
class Guides {
  static Lease lease;
  public static void main(String[] args) throws Exception {
    var db = new org.postgresql.ds.PGSimpleDataSource();
    db.setUrl(System.getenv("JDBC_URL"));
    try (var client = FencepostClient.connect()) {
      lease = client.acquire(args[1]);
      switch (args[0]) {${snippets.map((code, at) => `case "${at}" -> {\n${code}}`).join('\n')}}
    }
  }
}`;
  writeFileSync(join(home, 'Guides.java'), source);
  const command = await javaCommand();
  const classPath = `${command.pop() ?? ''}:${home}`;
  await execute('javac', ['-proc:none', '-cp', classPath, 'Guides.java'], { cwd: home });
  return [...command, classPath, 'Guides'];
};

export const PROGRAMS = [
  { language: 'ts', build: typescript, missing: undefined },
  { language: 'python', build: python, missing: pythonMissing },
  { language: 'go', build: go, missing: goMissing },
  { language: 'java', build: java, missing: javaMissing },
];
