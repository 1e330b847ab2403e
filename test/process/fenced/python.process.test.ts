import { join } from 'node:path';
import { inFullRun } from '../../support/gate.js';
import { installedWheel, PACKAGE, pythonMissing } from '../python/environment.js';
import { guardSuite } from './suite.js';

const ORMS = ['sqlalchemy', 'django'];
const OTHER_FORMS = ['sqlalchemy-async', 'sqlalchemy-core', 'sqlalchemy-core-async'];

guardSuite({
  missing: pythonMissing,
  async build() {
    const installed = await installedWheel();
    return { ...installed, command: [installed.python, join(PACKAGE, 'tests/guard_adapter.py')] };
  },
  port: 'clientAddress',
  libraries: {
    postgres: ['psycopg', 'asyncpg', ...ORMS, ...inFullRun('psycopg-async', 'psycopg2', ...OTHER_FORMS)],
    mysql: ['pymysql', ...inFullRun(...ORMS, ...OTHER_FORMS)],
    redis: ['redis', 'redis-async'],
  },
});
