/** The pages of the dashboard: the built files of `src/server/dashboard`, and the data of its charts. */
import { readdirSync, readFileSync } from 'node:fs';
import { extname, join, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { ApiPage } from '../../api/http/pages.js';
import type { Log } from '../../log/log.js';
import type { Monitor } from '../monitor.js';
import { ActivityRecorder, SAMPLE_EVERY_MS } from './activity.js';

const CONTENT_TYPES = new Map([
  ['.html', 'text/html; charset=utf-8'],
  ['.css', 'text/css; charset=utf-8'],
  ['.js', 'text/javascript; charset=utf-8'],
  ['.svg', 'image/svg+xml'],
]);

/** The modules that the page imports from outside its folder. The import rules have the same list. */
const BASE_MODULES = [
  '../../base/group.js',
  '../../base/domain.js',
  '../../base/history.js',
  '../../base/list-query.js',
  '../../base/missed-work.js',
  '../../base/shell-word.js',
];

/** Moves those modules and their imports below `/dashboard/`, because a proxy may forward no other folder. */
const relocate = (text: string): string => text.replaceAll('../../base/', './base/');

/** Starts recording the node's activity and returns the pages by path. Adds the function that stops it to `timers`. */
export function startDashboard(
  { registry, changes }: Pick<Monitor, 'registry' | 'changes'>,
  log: Log,
  timers: (() => void)[],
): Map<string, ApiPage> {
  const pages = builtFiles();
  const recorder = new ActivityRecorder(registry, changes);
  const sample = (): void => {
    recorder.sample().catch((error: unknown) => {
      log.error('the dashboard could not sample the metrics', { error: String(error) });
    });
  };
  sample();
  const timer = setInterval(sample, SAMPLE_EVERY_MS).unref();
  timers.push(() => {
    clearInterval(timer);
  });
  return pages.set('/dashboard/activity.json', {
    contentType: 'application/json',
    restricted: true,
    body: async () => JSON.stringify(await recorder.report()),
  });
}

/**
 * Reads the files once, so that the page still matches this node after an upgrade has replaced them. They hold no data
 * and are public, because a browser must load the page before it can ask for a token.
 */
function builtFiles(): Map<string, ApiPage> {
  // The path holds for the built file and for its source, which tests import.
  const folder = fileURLToPath(new URL('../../../../dist/server/dashboard', import.meta.url));
  const pages = new Map<string, ApiPage>();
  for (const name of [...readdirSync(folder, { recursive: true, encoding: 'utf8' }), ...BASE_MODULES]) {
    const contentType = CONTENT_TYPES.get(extname(name));
    if (contentType === undefined) continue;
    const bytes = Buffer.from(relocate(readFileSync(join(folder, name), 'utf8')));
    const path = name === 'index.html' ? '/' : join('/dashboard', relocate(name)).replaceAll(sep, '/');
    pages.set(path, { contentType, restricted: false, body: () => bytes });
  }
  return pages;
}
