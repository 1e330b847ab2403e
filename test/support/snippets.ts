/** Finds the code blocks in a page of the docs, and type-checks and runs them in a project that uses the package. */
import { readFileSync } from 'node:fs';
import { mkdir, mkdtemp, rename, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import ts from 'typescript';
import { execute } from './processes/child.js';
import { ROOT } from './processes/package.js';

const BLOCK = /^```(\S*)\n(.*?)^```$/gms;

/** The file name of the packed package in the folder of {@link UserProject.installed}. */
const TARBALL = 'fencepost.tgz';

/** One fenced block of code. */
export interface Snippet {
  readonly language: 'js' | 'ts';
  readonly code: string;
  /** The line number of the opening fence. */
  readonly line: number;
}

/** Returns the fenced JavaScript and TypeScript blocks. Throws for code in another language, which would go unchecked. */
export function snippetsIn(markdown: string): Snippet[] {
  return [...markdown.matchAll(BLOCK)].flatMap((found): Snippet[] => {
    const [, language = '', code = ''] = found;
    if (language === 'mermaid') return [];
    const line = markdown.slice(0, found.index).split('\n').length;
    if (language !== 'js' && language !== 'ts')
      throw new Error(`line ${line}: a block of ${language || 'no language'}`);
    return [{ language, code, line }];
  });
}

/** Returns the code of the fenced blocks that are in one of `languages`. */
export function blocksIn(markdown: string, ...languages: readonly string[]): string[] {
  return [...markdown.matchAll(BLOCK)].flatMap(([, name = '', code = '']) => (languages.includes(name) ? [code] : []));
}

/** An empty user project with the package installed. Use with `await using`. */
export class UserProject implements AsyncDisposable {
  readonly home: string;

  private constructor(home: string) {
    this.home = home;
  }

  /** Installs the output of `npm pack`, kept as {@link TARBALL}, without scripts. Needs the registry or npm's cache. */
  static async installed(): Promise<UserProject> {
    const home = await mkdtemp(join(tmpdir(), 'fencepost-user-'));
    await writeFile(join(home, 'package.json'), JSON.stringify({ type: 'module' }));
    // Skip the `prepack` build: `dist` is up to date, and other tests are using it.
    const packed = await execute('npm', ['pack', '--ignore-scripts', '--silent', '--pack-destination', home], {
      cwd: ROOT,
    });
    await rename(join(home, packed.stdout.trim()), join(home, TARBALL));
    const quietly = ['--ignore-scripts', '--prefer-offline', '--no-audit', '--no-fund'];
    await execute('npm', ['install', ...quietly, `./${TARBALL}`, '@types/node@20'], { cwd: home });
    return new UserProject(home);
  }

  /** Links to this repository instead of installing, which is much faster. */
  static async create(): Promise<UserProject> {
    const home = await mkdtemp(join(tmpdir(), 'fencepost-user-'));
    await mkdir(join(home, 'node_modules'));
    await symlink(ROOT, join(home, 'node_modules/fencepost'));
    for (const name of ['level', '@grpc', '@types']) {
      await symlink(join(ROOT, 'node_modules', name), join(home, 'node_modules', name));
    }
    await writeFile(join(home, 'package.json'), JSON.stringify({ type: 'module' }));
    return new UserProject(home);
  }

  /**
   * Returns the compiler errors of each snippet, checked in strict mode against the built declarations. All snippets
   * are compiled together, because loading the declarations of Node and the packages takes seconds.
   */
  async typeErrors(codes: readonly string[]): Promise<string[][]> {
    const files = codes.map((_, at) => join(this.home, `snippet${at}.ts`));
    for (const [at, file] of files.entries()) await writeFile(file, codes[at] ?? '');
    const program = ts.createProgram(files, {
      target: ts.ScriptTarget.ESNext,
      module: ts.ModuleKind.NodeNext,
      moduleResolution: ts.ModuleResolutionKind.NodeNext,
      strict: true,
      noEmit: true,
      types: ['node'],
      typeRoots: [join(this.home, 'node_modules/@types')],
      skipLibCheck: true,
    });
    const found = ts.getPreEmitDiagnostics(program);
    return files.map((file) =>
      found
        // An error without a file applies to every snippet.
        .filter(({ file: where }) => where === undefined || where.fileName === file)
        .map(({ messageText, file: where, start = 0 }) => {
          const line = where === undefined ? 0 : where.getLineAndCharacterOfPosition(start).line + 1;
          return `line ${line}: ${ts.flattenDiagnosticMessageText(messageText, ' ')}`;
        }),
    );
  }

  /** Runs a snippet with Node, after stripping any types, and returns its standard output. Rejects if it fails. */
  async run({ language, code }: Pick<Snippet, 'language' | 'code'>): Promise<string> {
    await writeFile(join(this.home, 'snippet.js'), language === 'js' ? code : compiled(code));
    const { stdout } = await execute(process.execPath, ['snippet.js'], { cwd: this.home, timeout: 60_000 });
    return stdout;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await rm(this.home, { recursive: true, force: true });
  }
}

/** Reads a page, or with `PAGE # Heading` only that section and its subsections. Throws if the heading is missing. */
export function readPlace(place: string): string {
  return placeIn(place, (path) => readFileSync(path, 'utf8'));
}

/** Works like {@link readPlace}, for pages that `read` supplies. */
export function placeIn(place: string, read: (path: string) => string): string {
  const [path = '', title] = place.split(' # ');
  const page = read(path);
  if (title === undefined) return page;
  // Code blocks are matched too, so that a comment in one is not taken for a heading.
  const headings = [...page.matchAll(/^```[^]*?^```$|^(#+) (.*)$/gm)].filter(([, marks]) => marks !== undefined);
  const start = headings.find(([, , text]) => text === title);
  if (start === undefined) throw new Error(`${path} has no heading "${title}"`);
  const depthOf = ([, marks = '']: RegExpExecArray): number => marks.length;
  const end = headings.find((heading) => heading.index > start.index && depthOf(heading) <= depthOf(start));
  return page.slice(start.index, end?.index);
}

/** Returns JavaScript for the oldest supported Node, which lacks `await using`. */
export function compiled(typescript: string): string {
  const compilerOptions = { target: ts.ScriptTarget.ESNext, module: ts.ModuleKind.ESNext };
  return ts.transpileModule(typescript, { compilerOptions }).outputText;
}
