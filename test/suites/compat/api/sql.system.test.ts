/** The current build still offers the SQL routines and the `fence` command of each release, on real servers. */
import { describe, expect, it } from 'vitest';
import { breaksOf, TEST_LIMIT_MS } from './baselines.js';
import { mariadbKind, NO_MARIADB, NO_POSTGRES, postgresKind } from './surfaces/sql.js';

describe('the current build keeps', { timeout: TEST_LIMIT_MS }, () => {
  it('the functions, views and documented tables in PostgreSQL', async (context) => {
    if (postgresKind === undefined) context.skip(NO_POSTGRES);
    expect(await breaksOf('postgres')).toEqual([]);
  });

  it('the procedures, views and documented tables in MariaDB', async (context) => {
    if (mariadbKind === undefined) context.skip(NO_MARIADB);
    expect(await breaksOf('mariadb')).toEqual([]);
  });

  it.for(['fence', 'outbox'] as const)(
    'the flags, JSON fields and exit codes of fencepost %s',
    async (command, context) => {
      if (postgresKind === undefined) context.skip(NO_POSTGRES);
      expect(await breaksOf(command)).toEqual([]);
    },
  );
});
