/**
 * A rule that no longer matches anything fails no check. These tests therefore break each of the project's own rules in
 * a temporary project, which has the repository's settings but none of its sources.
 */
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, it } from 'vitest';
import { temporaryFolder } from '../../support/cleanup.js';
import { ROOT } from '../../support/processes/package.js';

const SETTINGS = [
  'package.json',
  '.oxlintrc.json',
  'scripts/check/lint-rules.js',
  'tsconfig.base.json',
  'src/tsconfig.json',
  'src/tsconfig.pure.json',
  'src/server/dashboard/tsconfig.json',
];

const CORE = ['src/base', 'src/core/raft', 'src/core/lease', 'src/core/replica', 'src/core/bootstrap'];
const GRPC_USERS = ['src/client', 'src/server/transport', 'src/server/api/grpc', 'src/guard/grpc'];
const SOURCES = [...CORE, ...GRPC_USERS, 'src/server/dashboard', 'src/server/api/http', 'src/guard/core'];
const FOLDERS = [...SOURCES, 'src/wire/grpc-internals', 'test'];

interface Rule {
  /** The name under which oxlint reports the rule. */
  readonly code: string;
  /** The folders in which the rule applies. It must stay silent in the rest of {@link FOLDERS}. */
  readonly folders: readonly string[];
  /** Statements of one line, each of which breaks the rule. */
  readonly violations: readonly string[];
}

const LINT_RULES: readonly Rule[] = [
  {
    code: 'eslint(no-restricted-globals)',
    folders: CORE,
    violations: [
      'Date.now();',
      'performance.now();',
      'Atomics.load(shared, 0);',
      'new WeakRef(value);',
      'new FinalizationRegistry(forget);',
      'new Intl.Collator();',
      'globalThis.setTimeout(tick);',
      'Promise.resolve();',
    ],
  },
  {
    code: 'eslint(no-restricted-properties)',
    folders: CORE,
    violations: ['Math.random();', 'const { random } = Math;'],
  },
  { code: 'fencepost(computed-math)', folders: CORE, violations: ['Math[name]();', 'const math = Math;'] },
  { code: 'fencepost(locale)', folders: CORE, violations: ['size.toLocaleString();', 'left.localeCompare(right);'] },
  {
    code: 'fencepost(async)',
    folders: CORE,
    violations: ['async function step() {}', 'run(async () => 1);', 'class Log { async append() {} }'],
  },
  { code: 'fencepost(eager-message)', folders: FOLDERS, violations: ['assert(ok, `entry ${index} is missing`);'] },
  {
    code: 'fencepost(private-grpc)',
    folders: SOURCES,
    violations: ['use(grpc.experimental);', "use(channel['internalChannel']);"],
  },
  {
    code: 'fencepost(branch-on-wording)',
    folders: GRPC_USERS,
    violations: ["error.details.includes('x');", "why.startsWith('x');", '/x/.test(error.message);', '/x/.exec(why);'],
  },
  {
    code: 'eslint(no-restricted-properties)',
    folders: ['src/server/dashboard'],
    violations: [
      'cell.innerHTML = holder;',
      'cell.outerHTML = holder;',
      "cell.insertAdjacentHTML('beforeend', holder);",
      'cell.setHTMLUnsafe(holder);',
    ],
  },
];

/** Near misses, which none of the rules may report in any folder. */
const ALLOWED = [
  'Math.floor(1.5);',
  'assert(ok, () => `entry ${index} is missing`);',
  "names.includes('x');",
  'cell.textContent = holder;',
];

/** The core's compiler settings declare nothing of Node or of a browser. */
const NEEDS_A_HOST = [
  "import 'node:fs';",
  'setTimeout(() => 1);',
  'queueMicrotask(() => 1);',
  'process.hrtime();',
  'Buffer.alloc(1);',
  'crypto.randomUUID();',
  "fetch('');",
  'console.log();',
];

interface Diagnostic {
  readonly code?: string;
  readonly filename: string;
  readonly labels: readonly { readonly span: { readonly line: number } }[];
}

/** Creates a project in which each of `folders` has the file `planted.ts` with `lines`. Returns its path. */
function plant(folders: readonly string[], lines: readonly string[]): string {
  const project = temporaryFolder();
  for (const name of SETTINGS) cpSync(join(ROOT, name), join(project, name));
  symlinkSync(join(ROOT, 'node_modules'), join(project, 'node_modules'));
  for (const folder of folders) {
    mkdirSync(join(project, folder), { recursive: true });
    writeFileSync(join(project, folder, 'planted.ts'), lines.join('\n'));
  }
  return project;
}

/** Returns what the tool at the path `tool` in `node_modules` prints. Its exit code is not of interest. */
function run(project: string, tool: string, ...args: string[]): string {
  const { stdout, stderr } = spawnSync(process.execPath, [join('node_modules', tool), ...args], {
    cwd: project,
    encoding: 'utf8',
    maxBuffer: Infinity,
  });
  expect(stderr).toBe('');
  return stdout;
}

it('the linter reports each violation in the folders of its rule, and nowhere else', () => {
  const lines = [...LINT_RULES.flatMap(({ violations }) => violations), ...ALLOWED];
  const output = run(plant(FOLDERS, lines), 'oxlint/bin/oxlint', '--format=json', 'src', 'test');
  const { diagnostics } = JSON.parse(output) as { diagnostics: Diagnostic[] };

  const reported = diagnostics
    .filter((diagnostic) => LINT_RULES.some(({ code }) => code === diagnostic.code))
    .map(({ code, filename, labels }) => `${dirname(filename)}: ${code}: ${lines[(labels[0]?.span.line ?? 0) - 1]}`);
  const expected = LINT_RULES.flatMap(({ code, folders, violations }) =>
    folders.flatMap((folder) => violations.map((line) => `${folder}: ${code}: ${line}`)),
  );
  // Taking `random` out of `Math` breaks two rules.
  expected.push(...CORE.map((folder) => `${folder}: fencepost(computed-math): const { random } = Math;`));
  expect(reported.sort()).toEqual(expected.sort());
});

it('the compiler rejects the functions of a host in the core, and nowhere else', () => {
  const lines = [...NEEDS_A_HOST, 'Math.floor(1.5);'];
  const project = plant([...CORE, 'src/server/node'], lines);
  // A project without any file is an error.
  writeFileSync(join(project, 'src/server/dashboard/main.ts'), '');
  const output = run(project, '@typescript/native/bin/tsc', '-b', 'src');

  const reported = [...output.matchAll(/^(.+)\/planted\.ts\((\d+),/gm)].map(
    ([, folder, line]) => `${folder}: ${lines[Number(line) - 1]}`,
  );
  const expected = CORE.flatMap((folder) => NEEDS_A_HOST.map((line) => `${folder}: ${line}`));
  expect(reported.sort()).toEqual(expected.sort());
});
