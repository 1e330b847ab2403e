import { type Client, connect } from 'fencepost';
import { postgresOrm } from 'fencepost/guard/postgres';
import { db } from './db';

declare global {
  var fencepost: Client | undefined;
}

// Next.js evaluates this module several times in one process, even in production.
export const client = (globalThis.fencepost ??= connect({ callTimeoutMs: 2_000 }));
export const guard = postgresOrm(db);
