import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { loadConfig } from '../../../src/server/config/load.js';
import { temporaryFolder } from '../../support/cleanup.js';
import { NOTHING, run } from '../kit.js';

export const FIRST = '--cluster shop --node n1=a.test --node n2=b.test --node n3=c.test --client billing=billing/';
export const NODES = ['n1', 'n2', 'n3'];

/** Every successful run may change these files. */
const BOOKKEEPING = /(steps\.log|runs\.txt|cluster\.json)$/;

export const configAt = (folder: string) => loadConfig({ file: join(folder, 'node.yaml'), environment: {}, flags: {} });

export async function deployed(flags = FIRST) {
  const folder = temporaryFolder();
  const path = (name: string): string => join(folder, name);
  const read = (name: string): string => readFileSync(path(name), 'utf8');
  const names = (): string[] =>
    readdirSync(folder, { recursive: true, encoding: 'utf8' })
      .filter((name) => statSync(path(name), { throwIfNoEntry: false })?.isFile())
      .sort();
  const deploy = (words: string) => command(`deploy ${words} --dir . --print-steps`);
  const command = async (line: string) => {
    const before = new Map(names().map((name) => [name, read(name)]));
    const result = await run(line, NOTHING, { folder });
    return {
      ...result,
      changed: names().filter(
        (name) => (result.code !== 0 || !BOOKKEEPING.test(name)) && before.get(name) !== read(name),
      ),
    };
  };
  const edit = (name: string, from: string | RegExp, to: string): void => {
    expect(read(name)).toMatch(from);
    writeFileSync(path(name), read(name).replace(from, to));
  };
  const first = await deploy(`create ${flags.includes('--cluster') ? '' : '--cluster shop '}${flags}`);
  expect(first.code, first.err).toBe(0);
  return { folder, path, read, names, deploy, edit, first };
}
