/** Checks the configuration files in `cluster/`, their JSON Schema, and the table of settings in the docs. */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import type { FormatConfig } from 'oxfmt';
import { expect, it } from 'vitest';
import { parse } from 'yaml';
import { z } from 'zod';
import { environmentName, FIELD_NAMES, FIELDS, flagName } from '../../../src/config/fields.js';
import { loadConfig } from '../../../src/config/load.js';
import type { NodeConfig } from '../../../src/config/types.js';
import { expectGenerated, UPDATE_DOCS } from '../../support/generated-docs.js';
import { asCode, asSentence, markdownTable } from '../../support/markdown.js';
import { settingsSchema } from './settings-schema.js';

const PAGE = 'docs/operations/configuration.md';
const SCHEMA = 'cluster/config.schema.json';
const FILES = ['cluster/local', 'cluster/config'].flatMap((dir) => readdirSync(dir).map((name) => `${dir}/${name}`));

/** The manual says "grant freeze", because "hold" has other meanings. Output keeps `holdMs`, which programs read. */
const mainName = (name: keyof NodeConfig): string => (name === 'holdMs' ? 'grantFreezeMs' : name);

function defaultOf(name: keyof NodeConfig): string {
  const { fallback, kind } = FIELDS[name];
  if (name === 'floor' || fallback === '' || typeof fallback === 'object') return 'none';
  if (kind === 'size' && fallback !== 0) return `${Number(fallback) / 2 ** 20}MiB`;
  return String(fallback ?? 'required');
}

function settingsTable(): string {
  const rows = FIELD_NAMES.map((name) => [asCode(mainName(name)), defaultOf(name), asSentence(FIELDS[name].about)]);
  return markdownTable([['Setting', 'Default', 'Meaning'], ...rows]);
}

function spellingsTable(): string {
  const rows = FIELD_NAMES.map(mainName).map((name) => [name, environmentName(name), flagName(name)].map(asCode));
  return markdownTable([['Setting', 'Variable', 'Flag'], ...rows]);
}

it.each(FILES)('a node accepts %s', (file) => {
  expect(() => loadConfig({ file, environment: {}, flags: {} })).not.toThrow();
});

it('the reference lists the settings as the code defines them', async () => {
  await expectGenerated(PAGE, { settings: settingsTable(), spellings: spellingsTable() });
});

it('the JSON Schema matches the settings (UPDATE_DOCS=1 writes it)', async () => {
  if (UPDATE_DOCS) {
    const { format } = await import('oxfmt');
    const style = JSON.parse(readFileSync('.oxfmtrc.json', 'utf8')) as FormatConfig;
    writeFileSync(SCHEMA, (await format(SCHEMA, JSON.stringify(settingsSchema()), style)).code);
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
