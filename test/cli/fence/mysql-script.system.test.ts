/** Tests the splitting of the migration script into statements that a driver can send. */
import { describe, expect, it } from 'vitest';
import { statementsOf } from '../../../src/guard/mysql/admin/script.js';
import { MIGRATION } from '../../guard/mysql/database.js';

describe('statementsOf', () => {
  it.each<[string, string, readonly string[]]>([
    ['finds no statement in comments alone', ' \n-- only this\n/* and this */ ', []],
    ['splits at semicolons; the last one is optional', 'a;b ;\n c', ['a', 'b', 'c']],
    ['follows DELIMITER', 'delimiter //\na; b; //\nc //\nDELIMITER ;\nd; e;', ['a; b;', 'c', 'd', 'e']],
    ['ignores a quoted delimiter', `a 'x;''\\';' ";\\"" \`;\`; b`, [`a 'x;''\\';' ";\\"" \`;\``, 'b']],
    ['skips ; in comments', 'a -- ; it\'s\n b # ;"\n c /* ; */ d; e', ['a -- ; it\'s\n b # ;"\n c /* ; */ d', 'e']],
    ['does not take -- without a space for a comment', 'select 1--1; b', ['select 1--1', 'b']],
    ['drops comments before a statement', '-- head;\n# more;\n/* and; */ a; b', ['a', 'b']],
    ['ignores the word delimiter within a statement', 'select\ndelimiter ;b', ['select\ndelimiter', 'b']],
  ])('%s', (_, script, expected) => {
    expect(statementsOf(script)).toEqual(expected);
  });

  it('rejects an unterminated string', () => {
    expect(() => statementsOf("a; select 'x; b")).toThrow("unterminated string or identifier in the script: 'x; b");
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
