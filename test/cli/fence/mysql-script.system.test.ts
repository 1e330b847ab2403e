/** Tests the splitting of the migration script into statements that a driver can send. */
import { describe, expect, it } from 'vitest';
import { statementsOf } from '../../../src/cli/admin/mysql/script.js';
import { MIGRATION } from '../../guard/mysql/database.js';

describe('statementsOf', () => {
  it.each<[string, string, readonly string[]]>([
    ['finds no statement in comments alone', '\n-- only this;\n', []],
    ['splits at a semicolon that ends its line; the last one is optional', 'a;\nb\n c ;\nd', ['a', 'b\n c', 'd']],
    ['follows delimiter', 'delimiter //\na;\nb; //\nc //\ndelimiter ;\nd;\n', ['a;\nb;', 'c', 'd']],
    ['ignores a delimiter within a line', 'grant usage on * to `a;b`;', ['grant usage on * to `a;b`']],
    ['drops only the comments before a statement', '-- head;\n\na\n-- inside\nb;', ['a\n-- inside\nb']],
    ['takes the line ends of Windows', 'a;\r\nb;\r\n', ['a', 'b']],
  ])('%s', (_, script, expected) => {
    expect(statementsOf(script)).toEqual(expected);
  });

  it('returns every procedure, table and view of the migration files whole', () => {
    const sql = MIGRATION;
    const statements = statementsOf(sql);
    const starts = [...sql.matchAll(/^(?:alter|create|drop|call|set) .*$/gm)].map(([line]) =>
      line.replace(/(?:;| \/\/)$/, ''),
    );
    expect(statements.map((each) => each.split('\n')[0]?.replace(/;$/, ''))).toEqual(starts);
    expect(
      statements
        .filter((each) => /^create.* procedure .*\n/.test(each))
        .every((each) => /\nend(?: \/\*.*\*\/)?$/.test(each)),
    ).toBe(true);
    expect(statements.join()).not.toContain('delimiter //');
  });
});
