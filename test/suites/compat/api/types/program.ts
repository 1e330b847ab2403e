/** Freezes the declarations of a package, and loads them beside the current ones into one compiler program. */
import { readFileSync } from 'node:fs';
import { join, relative, sep } from 'node:path';
import ts from 'typescript';
import { exportedSpecifiers } from '../surfaces/exports.js';
import { typeBreaks } from './compare.js';
import { reachableFiles } from './reachable.js';

const OPTIONS: ts.CompilerOptions = {
  strict: true,
  exactOptionalPropertyTypes: true,
  module: ts.ModuleKind.NodeNext,
  target: ts.ScriptTarget.ES2023,
  lib: ['lib.es2023.d.ts'],
  types: ['node'],
  noEmit: true,
};

/** The frozen format has `//// entry SPECIFIER PATH` lines, then each file after a `//// file PATH` line. */
const ENTRY_LINE = /^\/\/\/\/ entry (\S+) (\S+)$/gm;
const FILE_LINE = /^\/\/\/\/ file (\S+)$/m;

/** The declaration file of each entry point of the built package in `root`, and a program that has them all. */
export function loadDeclarations(root: string) {
  const entries = exportedSpecifiers(root).flatMap((specifier) => {
    const file = declarationsOf(root, specifier);
    return file === undefined ? [] : [{ specifier, file }];
  });
  const program = ts.createProgram(
    entries.map(({ file }) => file),
    { ...OPTIONS, typeRoots: [join(root, 'node_modules/@types')] },
  );
  return { entries, program };
}

/** The declarations that the exports of the built package in `root` reach, without comments. */
export function freezeDeclarations(root: string, { entries, program } = loadDeclarations(root)): string {
  const printer = ts.createPrinter({ removeComments: true, newLine: ts.NewLineKind.LineFeed });
  const pathOf = (file: string): string => relative(root, file).replaceAll(sep, '/');
  const own = reachableFiles(
    program,
    entries.map(({ file }) => file),
  );
  return [
    ...entries.map(({ specifier, file }) => `//// entry ${specifier} ${pathOf(file)}\n`),
    ...own.map((file) => `//// file ${pathOf(file.fileName)}\n${withoutWording(printer.printFile(file))}`),
  ].join('');
}

/** The error tables are constants, so their sentences and retry delays are literal types. Both may change. */
function withoutWording(declarations: string): string {
  return declarations
    .replace(/^(\s*readonly (?:remedy|meaning)): ["'`].*;$/gm, '$1: string;')
    .replace(/^(\s*readonly retryDelayMs): \d+;$/gm, '$1: number;');
}

/** Places frozen declarations in a folder that does not exist. */
function mount(folder: string, frozen: string) {
  const [head = '', ...parts] = frozen.split(FILE_LINE);
  const files = new Map<string, string>();
  for (let at = 0; at < parts.length; at += 2) files.set(join(folder, parts[at] ?? ''), parts[at + 1] ?? '');
  return {
    entries: new Map([...head.matchAll(ENTRY_LINE)].map(([, name = '', path = '']) => [name, join(folder, path)])),
    files,
  };
}

/**
 * How the declarations of the built package in `root` break programs that compile against `frozen`. With `successor`,
 * those frozen declarations take the place of the built ones.
 */
export function declarationBreaks(root: string, frozen: string, successor?: string): string[] {
  // The folders lie inside the package, so that both sides share the types of dependencies.
  const old = mount(join(root, 'frozen-declarations'), frozen);
  const next = successor === undefined ? undefined : mount(join(root, 'next-declarations'), successor);
  const files = new Map([...old.files, ...(next?.files ?? [])]);
  const entries = [...old.entries].map(([name, before]) => ({
    name,
    before,
    after: next === undefined ? declarationsOf(root, name) : next.entries.get(name),
  }));
  if (entries.length === 0) throw new Error('the frozen declarations have no entry');
  const roots = entries.flatMap(({ before, after }) => (after === undefined ? [before] : [before, after]));
  const program = createProgram(roots, files, { typeRoots: [join(root, 'node_modules/@types')] });
  return typeBreaks(program, entries);
}

/** A program of files on disk and of `virtual` ones, which are given by absolute path. */
export function createProgram(
  roots: readonly string[],
  virtual: ReadonlyMap<string, string>,
  more: ts.CompilerOptions = {},
): ts.Program {
  const options = { ...OPTIONS, ...more };
  const host = ts.createCompilerHost(options);
  const paths = [...virtual.keys()];
  host.jsDocParsingMode = ts.JSDocParsingMode.ParseNone;
  host.readFile = (path) => virtual.get(join(path)) ?? ts.sys.readFile(path);
  host.fileExists = (path) => virtual.has(join(path)) || ts.sys.fileExists(path);
  host.directoryExists = (path) => ts.sys.directoryExists(path) || paths.some((file) => file.startsWith(join(path)));
  return ts.createProgram(roots, options, host);
}

/** Resolves a specifier through the package's `exports`, as the compiler of an importing program does. */
function declarationsOf(root: string, specifier: string): string | undefined {
  const host = {
    fileExists: (path: string) => ts.sys.fileExists(path),
    readFile: (path: string) => readFileSync(path, 'utf8'),
  };
  const importer = join(root, 'importer.mts');
  const found = ts.resolveModuleName(specifier, importer, OPTIONS, host, undefined, undefined, ts.ModuleKind.ESNext);
  const file = found.resolvedModule?.resolvedFileName;
  return file !== undefined && /\.d\.[cm]?ts$/.test(file) ? file : undefined;
}
