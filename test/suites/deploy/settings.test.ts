/** Checks the configuration files in `cluster/`, their JSON Schema, and the table of settings in the docs. */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { parse } from 'yaml';
import { z } from 'zod';
import { environmentName, FIELD_NAMES, FIELDS, flagName } from '../../../src/config/fields.js';
import { loadConfig } from '../../../src/config/load.js';
import { markdownTable } from '../../support/markdown.js';
import { settingsSchema } from './settings-schema.js';

const PAGE = 'docs/operations/configuration.md';
const SCHEMA = 'cluster/config.schema.json';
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

it('the JSON Schema matches the settings (UPDATE_DOCS=1 writes it)', async () => {
  if (process.env['UPDATE_DOCS'] === '1') {
    const { format, resolveConfig } = await import('prettier');
    const options = { ...(await resolveConfig(SCHEMA)), filepath: SCHEMA };
    writeFileSync(SCHEMA, await format(JSON.stringify(settingsSchema()), options));
  }
  expect(JSON.parse(readFileSync(SCHEMA, 'utf8'))).toEqual(settingsSchema());
});

it('the JSON Schema accepts the examples and their variations, and rejects mistakes', () => {
  const schema = z.fromJSONSchema(settingsSchema());
  const accepts = (content: unknown): boolean => schema.safeParse(content).success;
  expect(FILES.filter((file) => !accepts(parse(readFileSync(file, 'utf8'))))).toEqual([]);
  const good = [{ $schema: 'x' }, { hold: '1h30m' }, { holdMs: '5000' }, { logLevel: 'INFO' }, { form: 'Yes' }];
  expect(good.filter((content) => !accepts(content))).toEqual([]);
  const bad = [{ port: 1 }, { hold: 5 }, { tickMs: 0 }, { diskFloor: '1M' }, { logLevel: 'loud' }, { members: [{}] }];
  expect(bad.filter(accepts)).toEqual([]);
});
