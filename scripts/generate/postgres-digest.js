/** Writes into each SQL file of the PostgreSQL guard the arguments with which it asks whether it is already installed. */
import { createHash } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../build/prepare.js';

const FOLDER = 'sql/postgres';
const CALL = /(?<=exit definitions when fencing\.is_installed\()[^)]*/;
const FUNCTION = /^create or replace function fencing\.(\w+)([^]*?) as \$\$([^]*?)\$\$;/gm;
const SETTING = /\bset (\w+) = '?(.+?)'?(?=\s+set |$)/gm;
const RELATION =
  /^ *create (?:unlogged |or replace )?(?:table|sequence|view|index) (?:if not exists )?(?:fencing\.)?(\w+)/gm;
const TRIGGER = /^ *create (?:constraint )?trigger (\w+)/gm;
/** Matches as many names as fit on one line. */
const LINE_OF_NAMES = /\S.{0,110}(?= |$)/g;

/** @typedef {{ name: string, description: string }} Definition */

/** @returns {Record<string, Buffer>} the content of each file, by its path */
export function postgresFiles() {
  const paths = readdirSync(join(root, FOLDER))
    .filter((name) => name.endsWith('.sql'))
    .map((name) => `${FOLDER}/${name}`);
  return Object.fromEntries(
    paths.map((path) => {
      const sql = readFileSync(join(root, path), 'utf8');
      return [path, Buffer.from(sql.replace(CALL, argumentsOf(definitionsIn(sql))))];
    }),
  );
}

/** @param {Definition[]} definitions */
function argumentsOf(definitions) {
  const descriptions = definitions.map(({ description }) => description).sort();
  const digest = createHash('sha256').update(descriptions.join('\n')).digest('hex');
  const names = new Set(definitions.map(({ name }) => name));
  const lines = [...names].join(' ').match(LINE_OF_NAMES) ?? [];
  return `'${digest}',\n    '${lines.join('\n    ')}'`;
}

/**
 * Describes the objects of a file, as `fencing.is_installed` describes those of the catalog.
 * @param {string} sql
 * @returns {Definition[]}
 */
function definitionsIn(sql) {
  /** @type {(kind: string, pattern: RegExp) => Definition[]} */
  const named = (kind, pattern) =>
    [...sql.matchAll(pattern)].map(([, name = '']) => ({ name, description: `${kind} ${name}` }));
  const functions = [...sql.matchAll(FUNCTION)].map(([, name = '', head = '', body = '']) => {
    const volatility = /\b(?:immutable|stable)\b/.exec(head)?.[0].charAt(0) ?? 'v';
    const flags = head.match(/\b(?:definer|strict)\b/g) ?? [];
    const settings = [...head.matchAll(SETTING)].map(([, setting = '', value = '']) => `${setting}=${value}`);
    return { name, description: ['function', name, volatility, ...flags, ...settings, body].join(' ') };
  });
  return [...functions, ...named('relation', RELATION), ...named('trigger', TRIGGER)];
}
