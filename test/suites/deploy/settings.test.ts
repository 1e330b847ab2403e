/** Checks the configuration files in `cluster/` and their JSON Schema. */
import { readdirSync, readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { parse } from 'yaml';
import { z } from 'zod';
import { loadConfig } from '../../../src/server/config/load.js';
import { settingsSchema } from './settings-schema.js';

const FILES = ['cluster/local', 'cluster/config'].flatMap((dir) => readdirSync(dir).map((name) => `${dir}/${name}`));

it.each(FILES)('a node accepts %s', (file) => {
  expect(() => loadConfig({ file, environment: {}, flags: {} })).not.toThrow();
});

it('the JSON Schema accepts the examples and their variations, and rejects mistakes', () => {
  const schema = z.fromJSONSchema(settingsSchema());
  const accepts = (content: unknown): boolean => schema.safeParse(content).success;
  expect(FILES.filter((file) => !accepts(parse(readFileSync(file, 'utf8'))))).toEqual([]);
  const good = [{ $schema: 'x' }, { hold: '1h30m' }, { holdMs: '5000' }, { logLevel: 'INFO' }, { autoRepair: 'Yes' }];
  expect(good.filter((content) => !accepts(content))).toEqual([]);
  const bad = [{ port: 1 }, { hold: 5 }, { tickMs: 0 }, { diskFloor: '1M' }, { logLevel: 'loud' }, { members: [{}] }];
  expect(bad.filter(accepts)).toEqual([]);
});
