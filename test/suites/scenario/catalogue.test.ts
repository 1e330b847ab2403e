import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { expect, it } from 'vitest';

const FOLDER = import.meta.dirname;
const catalogue = readFileSync(join(FOLDER, 'catalogue.md'), 'utf8');
const goldenFiles = ['raft', 'lease'].flatMap((folder) =>
  readdirSync(join(FOLDER, folder)).map((file) => (folder === 'raft' ? '' : 'lease/') + file.replace('.txt', '')),
);

/** The items in the "tested by" column of every table. */
const references = catalogue
  .split('\n')
  .filter((line) => line.startsWith('| ') && !/^\| (id|rule|-+) /.test(line))
  .flatMap((line) => (line.split('|')[3] ?? '').split(/[,;:(]/).map((reference) => reference.trim()));

it('the catalogue names files that exist', () => {
  const tests = references.flatMap((reference) => [...reference.matchAll(/`([^`]+)`/g)].map(([, path = '']) => path));
  expect(tests.length).toBeGreaterThan(50);
  expect(tests.filter((path) => !existsSync(resolve(FOLDER, '../..', path)))).toEqual([]);
  const golden = references.filter((reference) => /^(lease\/)?[A-Z]+\d*-\S+$/.test(reference));
  expect(golden.length).toBeGreaterThan(50);
  expect(golden.filter((name) => !goldenFiles.some((file) => file.startsWith(name.replace('…', ''))))).toEqual([]);
});

it('the catalogue names every golden file', () => {
  const named = references.map((reference) => reference.replace('…', '').trim());
  const missing = goldenFiles.filter(
    (file) => !named.some((name) => name !== '' && (file === name || (name.endsWith('-') && file.startsWith(name)))),
  );
  expect(missing).toEqual([]);
});
