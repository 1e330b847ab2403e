/** Checks the configuration files in `cluster/` and the table of settings in the docs. */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { environmentName, FIELD_NAMES, FIELDS, flagName } from '../../src/node/config/fields.js';
import { loadConfig } from '../../src/node/config/load.js';
import { markdownTable } from '../support/markdown.js';

const PAGE = 'docs/operations/configuration.md';
const TABLE = /(?<=<!-- settings:[^\n]*-->\n).*?(?=<!-- \/settings -->)/s;
const FILES = ['cluster/local', 'cluster/config'].flatMap((dir) => readdirSync(dir).map((name) => `${dir}/${name}`));

function settingsTable(): string {
  const rows = FIELD_NAMES.map((name) => {
    const { fallback, about } = FIELDS[name];
    const none = name === 'floor' || fallback === '' || typeof fallback === 'object';
    const shown = none ? 'none' : String(fallback ?? 'required');
    return [`\`${name}\``, `\`${environmentName(name)}\``, `\`${flagName(name)}\``, shown, about];
  });
  return markdownTable([['setting', 'environment', 'flag', 'default', 'meaning'], ...rows]);
}

it.each(FILES)('a node accepts %s', (file) => {
  expect(() => loadConfig({ file, environment: {}, flags: {} })).not.toThrow();
});

it('the table of settings in the docs matches the schema (UPDATE_DOCS=1 writes it)', () => {
  const text = readFileSync(PAGE, 'utf8');
  if (process.env['UPDATE_DOCS'] === '1') writeFileSync(PAGE, text.replace(TABLE, settingsTable));
  else expect(TABLE.exec(text)?.[0]).toBe(settingsTable());
});
