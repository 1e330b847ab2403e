/** Checks the links and file references of all pages, in the repository and in the packed tarball. */
import { execFileSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, it } from 'vitest';

const read = (file: string): string => readFileSync(file, 'utf8');

function filesBelow(folder: string): string[] {
  return readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
    if (['node_modules', 'fixtures', 'baselines', 'build'].includes(entry.name)) return [];
    const path = join(folder, entry.name);
    return entry.isDirectory() ? filesBelow(path) : [path];
  });
}

const FILES = [
  ...readdirSync('.').filter((name) => /\.(md|ts|js|cjs)$/.test(name)),
  ...['clients', 'cluster', 'docs', 'examples', 'proto/fencepost', 'scripts', 'sql', 'src', 'test'].flatMap(filesBelow),
];
const PAGES = FILES.filter((file) => file.endsWith('.md'));

const FOR_CONTRIBUTORS = /^(CONTRIBUTING\.md|docs\/(internals|testing)\/)/;

const withoutCode = (text: string): string => text.replace(/^```.*?^```$/gms, '');

/** The anchors that GitHub generates for the headings of a page. */
function anchorsOf(page: string): string[] {
  return [...withoutCode(read(page)).matchAll(/^#+ (.+)$/gm)].map(([, title = '']) =>
    title
      .toLowerCase()
      .replace(/[^\p{L}\d _-]/gu, '')
      .replaceAll(' ', '-'),
  );
}

/** Returns the relative links in `text` whose file or heading is missing. */
function brokenLinks(page: string, text: string, exists: (path: string) => boolean): string[] {
  return [...withoutCode(text).matchAll(/\]\((?!https?:)([^)]+)\)/g)].flatMap(([, link = '']) => {
    const [path = '', anchor] = link.split('#');
    const target = path === '' ? page : join(dirname(page), path).replace(/\/$/, '');
    const found = exists(target) && (anchor === undefined || anchorsOf(target).includes(anchor));
    return found ? [] : [`${page}: ${link}`];
  });
}

describe('links', () => {
  it('are reported when the file or the heading is missing', () => {
    const text = '[a](docs/none.md) [b](docs/guarantees.md#none) [c](docs/guarantees.md#token-order)';
    expect(brokenLinks('README.md', text, existsSync)).toEqual([
      'README.md: docs/none.md',
      'README.md: docs/guarantees.md#none',
    ]);
  });

  it('resolve in the repository', () => {
    expect(PAGES.flatMap((page) => brokenLinks(page, read(page), existsSync))).toEqual([]);
  });

  it('resolve in the packed tarball', () => {
    const report = execFileSync('npm', ['pack', '--dry-run', '--json', '--ignore-scripts'], { encoding: 'utf8' });
    const [{ files }] = JSON.parse(report) as [{ files: { path: string }[] }];
    const packed = files.map(({ path }) => path);
    const isPacked = (target: string): boolean => packed.some((path) => `${path}/`.startsWith(`${target}/`));
    const pages = packed.filter((path) => path.endsWith('.md'));
    expect(pages).toEqual(expect.arrayContaining(['README.md', 'docs/guards/postgres.md']));
    expect(pages.filter((page) => FOR_CONTRIBUTORS.test(page))).toEqual([]);
    // The README is also the repository's front page.
    const isLinkable = (page: string) => (target: string) =>
      isPacked(target) || (page === 'README.md' && FOR_CONTRIBUTORS.test(target));
    expect(pages.flatMap((page) => brokenLinks(page, read(page), isLinkable(page)))).toEqual([]);
  });
});

it('the table of contents lists every page of the manual', () => {
  const contents = read('docs/README.md');
  const manual = PAGES.filter((page) => page.startsWith('docs/') && !FOR_CONTRIBUTORS.test(page));
  expect(manual.filter((page) => !contents.includes(`](${page.slice('docs/'.length)})`))).toEqual(['docs/README.md']);
});

it('comments and messages name only headings that exist', () => {
  const sources = FILES.filter((file) => /^(src|clients|cluster|proto)\//.test(file) && !/\.(md|pyc)$/.test(file));
  const mentions = sources.flatMap((file) => [...read(file).matchAll(/\b(docs\/[\w/-]+\.md)#([\w-]+)/g)]);
  const missing = mentions.filter(([, page = '', anchor = '']) => !anchorsOf(page).includes(anchor));
  expect(mentions).not.toEqual([]);
  expect(missing.map(([mention]) => mention)).toEqual([]);
});

it('pages, comments and messages name only files that exist', () => {
  const mention = /(?<![\w/.-])(?:docs|src|sql|test|scripts)\/[\w./-]+\.(?:md|ts|txt|sql|pml|json|js)\b/g;
  // Tests invent paths, a lock file lists those of other packages, and editions those of a release.
  const missing = FILES.filter((file) => !/\.test\.ts$|package-lock|\/editions\.ts$/.test(file)).flatMap((file) =>
    (read(file).match(mention) ?? []).filter((path) => !existsSync(path)).map((path) => `${file}: ${path}`),
  );
  expect(missing).toEqual([]);
});

// Where the package is not installed, npx downloads and runs whatever a stranger has published under its name.
it('pages and messages start the command with npx only where the package is installed', () => {
  /** These files address a reader who is in a clone, or in a project with the package. */
  const allowed = [
    'README.md',
    'examples/README.md',
    'docs/commands.md',
    'docs/operations/containers.md',
    'scripts/build/postprepare.js',
    'src/cli/dev/command-name.ts',
  ];
  const download = /\b(?:npx|bunx|dlx|npm exec)\s+(?:-\S+\s+)*fencepost\b/;
  const others = FILES.filter((file) => !/^test\/.*\.ts$|\.pyc$/.test(file) && !allowed.includes(file));
  expect(others.filter((file) => download.test(read(file)))).toEqual([]);
});

it('pages whose local clusters have different names select different databases', () => {
  // A fence rejects the tokens of every cluster but the first that raised it.
  const clusters = {
    'README.md': 'local',
    'docs/test-your-application.md': 'testing',
    ...Object.fromEntries(['typescript', 'python', 'go', 'java'].map((name) => [`docs/start/${name}.md`, 'dev'])),
  };
  const owners = new Map([['drill', 'testing']]);
  for (const [page, cluster] of Object.entries(clusters)) {
    const database = /createdb (\w+)\s+export PGDATABASE=\1$/m.exec(read(page))?.[1];
    if (database === undefined) expect.unreachable(`${page} creates no database of its own.`);
    expect(owners.get(database) ?? cluster, page).toBe(cluster);
    owners.set(database, cluster);
  }
});
