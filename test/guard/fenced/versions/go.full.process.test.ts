/** Runs the suite on Go's drivers under OpenTelemetry's instrumentation. */
import { buildGuardAdapterWith, goMissing } from '../../../suites/clients/go/toolchain.js';
import { FIRST_SERVERS } from '../database.js';
import { guardSuite } from '../suite.js';

const TRACERS = [
  'github.com/XSAM/otelsql@v0.44.0',
  'github.com/exaring/otelpgx@v0.14.0',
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

guardSuite(
  {
    missing: goMissing,
    async build() {
      const program = await buildGuardAdapterWith(TRACERS, INSTRUMENT);
      return { ...program, command: [program.path] };
    },
    libraries: { postgres: ['pgx', 'gorm', 'lib/pq'], mysql: ['go-sql-driver', 'gorm'], redis: ['go-redis'] },
    // A wrapped driver may prepare each transaction, so its raise gets one of its own.
    roundTrips: {
      pgx: { fenced: 5, write: 1, raisesEarly: true },
      gorm: { fenced: 5, write: 5 },
      // The guard does not recognize lib/pq behind a wrapper, and sends parameters.
      'lib/pq': { fenced: 6, write: 7 },
    },
    mysqlWriter: 'go-sql-driver',
  },
  FIRST_SERVERS,
);
