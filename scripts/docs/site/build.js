/** Builds the site with VitePress, from a converted copy of every page that a reader can reach from the home page. */
import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { version } from '../../build/package-version.js';
import { put } from '../../release/files.js';
import { HOME, homePage } from './home.js';
import { CONTENTS, navigationOf } from './navigation.js';
import { convertPage, sitePath } from './page.js';

/**
 * Replaces the folder `to` with the site. Throws if a page cannot be compiled, or has a dead link.
 * @param {string} from the repository or a copy, with the packages of its folder `site` installed
 * @param {string} to
 */
export function buildSite(from, to) {
  const tools = join(from, 'site');
  // A compiled page imports Vue, so it must lie below the folder that has that package.
  const pages = join(tools, '.cache/pages');
  rmSync(pages, { recursive: true, force: true });
  copyPages(from, pages);
  const sidebar = navigationOf(readFileSync(join(from, CONTENTS), 'utf8'));
  put(join(pages, 'site.json'), JSON.stringify({ version, sidebar }));

  const args = ['node_modules/vitepress/bin/vitepress.js', 'build', '--outDir', to];
  // A test runner sets NODE_ENV, which would select Vue's development build.
  const env = { ...process.env, NODE_ENV: 'production' };
  const { status, stdout, stderr } = spawnSync(process.execPath, args, { cwd: tools, env, encoding: 'utf8' });
  if (status !== 0) throw new Error(`VitePress failed:\n${stdout}${stderr}`);
  put(join(to, 'THIRD-PARTY-LICENSES'), licencesOf(tools));
}

/**
 * @param {string} from
 * @param {string} to
 */
function copyPages(from, to) {
  const home = convertPage(from, HOME, homePage(from));
  put(join(to, 'index.md'), home.text);
  put(join(to, 'public/icon.svg'), readFileSync(join(from, 'src/server/dashboard/static/icon.svg')));
  // The loop also visits the paths that it adds.
  const paths = new Set(home.linked);
  for (const path of paths) {
    const content = readFileSync(join(from, path));
    if (path.endsWith('.md')) {
      const { text, linked } = convertPage(from, path, content.toString());
      put(join(to, sitePath(path)), text);
      for (const each of linked) paths.add(each);
    } else put(join(to, 'public', sitePath(path)), content);
  }
}

/**
 * The site's scripts contain code of some of the tools' packages, so the site carries the notices of all.
 * @param {string} tools
 */
function licencesOf(tools) {
  /** @type {{ packages: Record<string, unknown> }} */
  const { packages } = JSON.parse(readFileSync(join(tools, 'package-lock.json'), 'utf8'));
  const installed = Object.keys(packages).filter((path) => path !== '' && existsSync(join(tools, path)));
  const notices = installed.flatMap((path) => {
    const files = readdirSync(join(tools, path)).filter((name) => /^licen[cs]e/i.test(name));
    const name = path.replace(/.*node_modules\//, '');
    return files.map((file) => `=== ${name}\n\n${readFileSync(join(tools, path, file), 'utf8')}`);
  });
  return notices.join('\n\n');
}
