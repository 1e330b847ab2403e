/** Divides the test files among the four parts of the full run. docs/testing/README.md describes them. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../build/prepare.js';

/** The folders of `test` that belong to a part. The part `faults` has all others, so that no file can lack a part. */
const FOLDERS = {
  core: [
    'base',
    'core',
    'server/config',
    'server/storage',
    'support',
    'wire',
    'suites/model',
    'suites/scenario',
    'suites/sim',
    'suites/work',
  ],
  clients: ['client', 'cli/fence', 'cli/outbox', 'guard', 'suites/clients'],
  releases: ['suites/bench', 'suites/compat', 'suites/deploy', 'suites/docs', 'suites/examples', 'suites/package'],
};

/**
 * @param {string} folder relative to the root
 * @returns {string[]}
 */
function testFilesIn(folder) {
  return readdirSync(join(root, folder), { withFileTypes: true }).flatMap((entry) => {
    const path = `${folder}/${entry.name}`;
    if (entry.isDirectory()) return entry.name === 'node_modules' ? [] : testFilesIn(path);
    return entry.name.endsWith('.test.ts') ? [path] : [];
  });
}

/**
 * @param {string} file relative to the root
 * @returns {string}
 */
function partOf(file) {
  const owner = Object.entries(FOLDERS).find(([, folders]) => folders.some((each) => file.startsWith(`test/${each}/`)));
  return owner?.[0] ?? 'faults';
}

/**
 * Returns the two selections that make up a part, as arguments for Vitest. Its filter of tags applies to a whole run, so
 * the files that only the full run has need a run of their own.
 * @param {string} part
 * @returns {{ tagged: string[], whole: string[] }}
 */
export function selectionsOf(part) {
  const files = testFilesIn('test').filter((file) => partOf(file) === part);
  if (files.length === 0) throw new Error(`The full run has no part "${part}".`);
  return {
    tagged: ['--tags-filter=full || extended', ...files.filter((file) => !file.includes('.full.'))],
    whole: files.filter((file) => file.includes('.full.')),
  };
}
