import { join } from 'node:path';
import { guardSuite } from './suite.js';

const ORMS = ['kysely', 'drizzle', 'knex', 'typeorm', 'sequelize'];

guardSuite({
  build: () => Promise.resolve({ command: [process.execPath, join(import.meta.dirname, 'typescript-adapter.mjs')] }),
  port: 'clientAddress',
  libraries: { postgres: ['pg', ...ORMS], mysql: ['mysql2', ...ORMS], redis: ['ioredis'] },
  roundTrips: {
    pg: { fenced: 3, write: 1, raisesEarly: true },
    ...Object.fromEntries(ORMS.map((name) => [name, { fenced: 5 }])),
  },
});
