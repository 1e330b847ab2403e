/** Generates the table of docs/operations/configuration.md, and the JSON Schema of a configuration file. */
import { FIELD_NAMES, FIELDS } from '../../../src/server/config/fields.js';
import type { NodeConfig } from '../../../src/server/config/types.js';
import { draftPage, formatted } from './page.js';
import { asCode, asSentence, markdownTable } from '../../../test/support/markdown.js';
import { settingsSchema } from '../../../test/suites/deploy/settings-schema.js';
import type { Draft } from '../../../test/suites/records/record.js';

const PAGE = 'docs/operations/configuration.md';
const SCHEMA = 'cluster/config.schema.json';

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

export async function draftSettings(): Promise<Draft[]> {
  const schema = { file: SCHEMA, text: await formatted(SCHEMA, JSON.stringify(settingsSchema())) };
  return [await draftPage(PAGE, { settings: settingsTable() }), schema];
}
