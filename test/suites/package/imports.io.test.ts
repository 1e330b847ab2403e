/** Checks the files that each export of the package loads. A program that only needs a lease loads no server code. */
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join, relative, resolve } from 'node:path';
import ts from 'typescript';
import { describe, expect, it } from 'vitest';

const DIST = resolve('dist');

interface Graph {
  /** Relative to `dist`. */
  readonly files: readonly string[];
  readonly packages: readonly string[];
}

/** Returns the direct and transitive imports of a file in `dist`. */
function graphOf(entry: string): Graph {
  const files = new Set<string>();
  const packages = new Set<string>();
  const visit = (file: string): void => {
    const name = relative(DIST, file);
    if (files.has(name)) return;
    files.add(name);
    for (const { fileName } of ts.preProcessFile(readFileSync(file, 'utf8'), true, true).importedFiles) {
      if (fileName.startsWith('.')) visit(join(dirname(file), fileName));
      else packages.add(fileName);
    }
  };
  visit(join(DIST, entry));
  return { files: [...files].sort(), packages: [...packages].sort() };
}

/** Returns the top-level modules that contain the files. */
function roomsOf({ files }: Graph): string[] {
  return [...new Set(files.map((file) => file.replace(/\/.*/, '')))].sort();
}

describe('the main export', () => {
  const graph = graphOf('client/index.js');

  it('loads only the client, its hooks into grpc-js, the public wire format and the base module', () => {
    expect(roomsOf(graph)).toEqual(['base', 'client', 'wire']);
    expect(
      graph.files.filter((file) => /^wire\/(?!grpc-internals\/|public\/|codec\/|generated\/(v1|google))/.test(file)),
    ).toEqual([]);
    expect(graph.files).toContain('client/lease/renewer.js');
    expect(graph.files).toContain('wire/public/methods.js');
  });

  it('loads only the gRPC and protobuf packages', () => {
    expect(graph.packages.filter((name) => !name.startsWith('node:'))).toEqual([
      '@grpc/grpc-js',
      'protobufjs/minimal.js',
    ]);
  });
});

describe('loading on demand', () => {
  /** Runs `code` in a new process, and returns the names of the packages that it loaded. */
  function packagesLoadedBy(code: string): string[] {
    const report = `require('node:module').registerHooks({ load: (url, context, next) => (console.error(url), next(url, context)) });`;
    const { stderr: files } = spawnSync(process.execPath, ['-e', report + code], { encoding: 'utf8' });
    return files.match(/(?<=node_modules\/)(@[^/]+\/)?[^/]+/g) ?? [];
  }

  it('leaves grpc-js to `connect`', () => {
    const client = `import('./dist/client/index.js')`;
    expect(packagesLoadedBy(client)).not.toContain('@grpc/grpc-js');
    const connect = `${client}.then(({ connect }) => connect({ endpoints: ['127.0.0.1:1'] }).close())`;
    expect(packagesLoadedBy(connect)).toContain('@grpc/grpc-js');
  });

  it('loads only the argument parsers for `fencepost --version`', () => {
    const version = `process.argv = ['node', 'fencepost', '--version']; import('./dist/cli/main.js')`;
    expect(new Set(packagesLoadedBy(version))).toEqual(new Set(['commander', 'fastest-levenshtein']));
  });
});

describe('the other exports', () => {
  it.each([
    'conformance/index',
    'dynamodb/index',
    'http/index',
    'leveldb',
    'memory',
    'mysql/index',
    'postgres/outbox',
    'postgres/index',
    'redis/index',
    's3/index',
    'sqlite/index',
  ])('guard/%s loads only the guard and base modules, and no driver', (guard) => {
    const graph = graphOf(`guard/${guard}.js`);
    expect(graph.files.filter((file) => !/^(base|guard)\//.test(file))).toEqual([]);
    expect(graph.packages.filter((name) => !name.startsWith('node:'))).toEqual([]);
  });

  it('guard/grpc loads only the guard and base modules, codecs, grpc-js and protobufjs', () => {
    const graph = graphOf('guard/grpc/index.js');
    expect(roomsOf(graph)).toEqual(['base', 'guard', 'wire']);
    expect(graph.packages.filter((name) => !name.startsWith('node:'))).toEqual([
      '@grpc/grpc-js',
      'protobufjs/minimal.js',
    ]);
  });

  it.each([
    ['postgres', 'fencing', 'create schema if not exists fencing'],
    ['postgres', 'outbox', 'create table if not exists fencing.outbox'],
    ['postgres', 'protect', 'create or replace function fencing.protect'],
    ['mysql', 'fencing', 'create table if not exists fencing_fence'],
    ['mysql', 'protect', '\nfencing_protect('],
  ])('guard/%s/%s.sql is exported and listed in the files of the package', (guard, name, line) => {
    const path = createRequire(import.meta.url).resolve(`fencepost/guard/${guard}/${name}.sql`);
    expect(readFileSync(path, 'utf8')).toContain(line);
    const manifest = JSON.parse(readFileSync('package.json', 'utf8')) as { files: string[] };
    expect(manifest.files).toContain(`sql/${guard}/*.sql`);
  });

  it('fencepost/testing loads a whole node, which shows that the import scan works', () => {
    expect(roomsOf(graphOf('testing/index.js'))).toEqual(
      expect.arrayContaining(['client', 'core', 'server', 'testing']),
    );
  });
});
