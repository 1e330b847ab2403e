/** The guards' SQL and Lua for the Go module and the Python package. See docs/internals/fenced.md. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { runnerImport } from 'vite';
import { root } from '../build/prepare.js';

const NOTICE = '-- Generated from sql and src/guard by `npm run generate`. Do not edit.\n';

/**
 * @param {string} path relative to `src`
 * @returns {Promise<unknown>}
 */
async function load(path) {
  return (await runnerImport(join(root, 'src', path))).module;
}

/** Joins the parts of MySQL's `protect.sql`. Users apply that file by name, and its SQL cannot include another. */
export function mysqlProtectFile() {
  const folder = join(root, 'sql/mysql/protect');
  const names = readdirSync(folder).sort();
  const parts = names.map((name) => readFileSync(join(folder, name), 'utf8'));
  return Buffer.from([NOTICE.replace('sql and src/guard', 'sql/mysql/protect'), ...parts].join('\n'));
}

/** @returns {Promise<Record<string, Buffer>>} the content of each file, by its path */
export async function guardFiles() {
  const { sqlFilesOf } = /** @type {{ sqlFilesOf: (guard: string) => string[] }} */ (await load('cli/admin/schema.ts'));
  const { statementsOf } = /** @type {{ statementsOf: (sql: string) => string[] }} */ (
    await load('cli/admin/mysql/script.ts')
  );
  const { grantSql } = /** @type {{ grantSql: (account: string) => string }} */ (
    await load('cli/admin/mysql/grant.ts')
  );
  const { installedQueries } = /** @type {{ installedQueries: () => string[] }} */ (
    await load('cli/admin/mysql/migrate.ts')
  );
  const { preparedCommands } = /** @type {{ preparedCommands: (none: []) => { script: { lua: string } } }} */ (
    await load('guard/redis/script.ts')
  );
  /**
   * With each delimiter on its own line, a client needs no parser to split the script.
   * @param {string[]} statements
   */
  const delimited = (statements) => `${NOTICE}delimiter //\n${statements.join('\n//\n')}\n//\n`;
  const contents = {
    'postgres.sql': NOTICE + sqlFilesOf('postgres').join('\n'),
    'mysql.sql': delimited(statementsOf(sqlFilesOf('mysql').join('\n'))),
    'mysql-grant.sql': delimited(statementsOf(grantSql('ACCOUNT'))),
    'mysql-installed.sql': delimited(installedQueries()),
    'redis.lua': `${preparedCommands([]).script.lua}\n${NOTICE}`,
  };
  return Object.fromEntries(
    Object.entries(contents).flatMap(([name, text]) => {
      const go = `clients/go/${name.endsWith('.sql') ? 'sqlfence' : 'redisfence'}/fencing`;
      return [go, 'clients/python/src/fencepost/fencing'].map((folder) => [`${folder}/${name}`, Buffer.from(text)]);
    }),
  );
}
