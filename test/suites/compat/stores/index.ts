import { POSTGRES } from '../../../support/third-party/postgres.js';
import { SQLITE } from '../../../support/third-party/sqlite.js';
import { dynamodb } from './dynamodb.js';
import { leveldb } from './leveldb.js';
import { mariadb } from './mariadb.js';
import { postgres } from './postgres.js';
import { redis } from './redis.js';
import { s3 } from './s3.js';
import { sqlite } from './sqlite.js';
import type { StoreKind } from './store.js';

/** Every store in which a guard keeps fences. PostgreSQL is the older server, because a dump only loads upwards. */
export const STORES: readonly StoreKind[] = [
  leveldb,
  ...SQLITE.slice(0, 1).map(sqlite),
  ...POSTGRES.slice(0, 1).map(postgres),
  mariadb,
  redis,
  s3,
  dynamodb,
];
