/** Runs the suite on the ends of the version ranges in docs/guards/README.md#tested-versions. */
import { describe } from 'vitest';
import { buildGuardAdapterWith, goMissing } from '../../../suites/clients/go/toolchain.js';
import { FIRST_SERVERS } from '../database.js';
import { guardSuite } from '../suite.js';

const RANGES = {
  'github.com/jackc/pgx/v5': ['5.5.5', '5.14.1'],
  'github.com/lib/pq': ['1.10.9', '1.12.3'],
  'github.com/go-sql-driver/mysql': ['1.7.1', '1.11.0'],
  'github.com/redis/go-redis/v9': ['9.5.5', '9.24.1'],
  'gorm.io/gorm': ['1.25.10', '1.31.2'],
  'gorm.io/driver/postgres': ['1.5.9', '1.6.3'],
  'gorm.io/driver/mysql': ['1.5.7', '1.6.1'],
} as const;
const modulesAt = (end: 0 | 1): string[] => Object.entries(RANGES).map(([path, range]) => `${path}@v${range[end]}`);

const TRACERS = [
  'github.com/XSAM/otelsql@v0.44.0',
  'github.com/exaring/otelpgx@v0.13.0',
  'github.com/redis/go-redis/extra/redisotel/v9@v9.24.1',
];
const INSTRUMENT = `package main

import (
  "database/sql"

  "github.com/XSAM/otelsql"
  "github.com/exaring/otelpgx"
  "github.com/redis/go-redis/extra/redisotel/v9"
  "github.com/redis/go-redis/v9"
)

func init() {
  openSQL = func(name, source string) (*sql.DB, error) { return otelsql.Open(name, source, otelsql.WithSQLCommenter(true)) }
  pgxTracer = otelpgx.NewTracer()
  traceRedis = func(client redis.UniversalClient) error { return redisotel.InstrumentTracing(client) }
}`;

const PGX = { fenced: 4, write: 1 };

describe.each([
  // This pgx lacks the option CommitQuery, and gets no batch.
  { name: 'oldest', modules: modulesAt(0), source: undefined, pgx: { fenced: 5, write: 5 }, pq: 5 },
  { name: 'newest', modules: modulesAt(1), source: undefined, pgx: PGX, pq: 5 },
  // The guard does not recognize lib/pq behind a wrapper, and sends parameters.
  { name: 'instrumented', modules: [...modulesAt(1), ...TRACERS], source: INSTRUMENT, pgx: PGX, pq: 6 },
])('the $name libraries', ({ modules, source, pgx, pq }) => {
  // A wrapped driver may prepare each transaction, so its raise gets one of its own.
  const early = source === undefined && ({ raisesEarly: true } as const);
  guardSuite(
    {
      missing: goMissing,
      async build() {
        const program = await buildGuardAdapterWith(modules, source);
        return { ...program, command: [program.path] };
      },
      port: 'apiAddress',
      libraries: { postgres: ['pgx', 'gorm', 'lib/pq'], mysql: ['go-sql-driver', 'gorm'], redis: ['go-redis'] },
      roundTrips: {
        pgx: { ...pgx, raisesEarly: true },
        gorm: { fenced: 5, write: 5, ...early },
        'lib/pq': { fenced: pq, write: pq + 1, ...early },
      },
      mysqlWriter: 'go-sql-driver',
    },
    FIRST_SERVERS,
  );
});
