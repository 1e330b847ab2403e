import { PROGRAMS } from './programs.js';
import { guardSuite } from './suite.js';

guardSuite({
  ...PROGRAMS.java,
  libraries: {
    postgres: ['jdbc', 'spring-data-jpa', 'spring-jdbc'],
    mysql: ['jdbc', 'spring-data-jpa', 'spring-jdbc'],
    redis: ['jedis', 'lettuce', 'jedis-pool'],
  },
  roundTrips: {
    jdbc: { fenced: 3, write: 1, raisesEarly: true },
    'spring-jdbc': { fenced: 4 },
    'spring-data-jpa': { fenced: 4 },
  },
  outboxErrors: true,
  mysqlWriter: 'jdbc',
});
