import { PROGRAMS } from './programs.js';
import { guardSuite } from './suite.js';

const ORMS = ['sqlalchemy', 'django'];
const OTHER_FORMS = ['sqlalchemy-async', 'sqlalchemy-core', 'sqlalchemy-core-async'];

guardSuite({
  ...PROGRAMS.python,
  libraries: {
    postgres: ['psycopg', 'asyncpg', ...ORMS, 'psycopg-async', 'psycopg2', ...OTHER_FORMS],
    mysql: ['pymysql', ...ORMS, ...OTHER_FORMS],
    redis: ['redis', 'redis-async'],
  },
  roundTrips: {
    psycopg: { fenced: 5, write: 1, raisesEarly: true },
    'psycopg-async': { fenced: 5, write: 1, raisesEarly: true },
    asyncpg: { fenced: 5, write: 5, raisesEarly: true },
    django: { fenced: 5, write: 5 },
    sqlalchemy: { fenced: 5, write: 5 },
    'sqlalchemy-core': { fenced: 5, write: 5 },
    psycopg2: { fenced: 5, write: 5, raisesEarly: true },
    'sqlalchemy-async': { fenced: 5, write: 5 },
    'sqlalchemy-core-async': { fenced: 5, write: 5 },
  },
  outboxErrors: true,
  mysqlWriter: 'pymysql',
});
