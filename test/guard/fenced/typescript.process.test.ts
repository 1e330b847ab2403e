import { PROGRAMS } from './programs.js';
import { guardSuite } from './suite.js';

const ORMS = ['kysely', 'drizzle', 'knex', 'typeorm', 'sequelize'];

guardSuite({
  ...PROGRAMS.typescript,
  libraries: { postgres: ['pg', ...ORMS], mysql: ['mysql2', ...ORMS], redis: ['ioredis'] },
  roundTrips: {
    pg: { fenced: 3, write: 1, raisesEarly: true },
    ...Object.fromEntries(ORMS.map((name) => [name, { fenced: 5 }])),
  },
});
