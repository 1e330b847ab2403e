/**
 * Notices a sender for a queue of the same name in another database. Both need the same lease, so the messages of one
 * database would wait for ever.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Client } from '../../client/client.js';
import { ResourceError } from '../admin/resource-error.js';
import { outboxDomain } from '../../guard/postgres/outbox.js';
import { mayPass } from '../../guard/postgres/outbox/exchange.js';
import type { Pool } from './pool.js';

const POLL_MS = 5_000;

/** The same for a database and its standbys. */
const IDENTITY = "select concat(system_identifier, '/', current_database()) as database from pg_control_system()";

export type SenderMetadata = Readonly<Partial<Record<'database', string>>>;

/** Returns the metadata for the sender's lease. It is empty if the database hides its identity. Rejects if it is down. */
export async function senderMetadata(pool: Pool): Promise<SenderMetadata> {
  const result = await pool.query(IDENTITY).catch((error: unknown) => {
    if (mayPass(error)) throw error;
  });
  const database = result?.rows[0]?.['database'];
  return typeof database === 'string' ? { database } : {};
}

/** Resolves to an error once a sender for another database holds the lease, or to undefined when `signal` aborts. */
export async function findRival(
  client: Client,
  queue: string,
  database: string,
  signal: AbortSignal,
): Promise<ResourceError | undefined> {
  while (!signal.aborted) {
    // The election reports a cluster that cannot be reached.
    const domain = await client.get(outboxDomain(queue), 'local').catch(() => undefined);
    const theirs = domain?.lease?.metadata['database'];
    if (theirs !== undefined && theirs !== database)
      return new ResourceError(
        'REFUSED',
        `a sender for a queue ${queue} in another database holds the lease on ${outboxDomain(queue)}, so this queue ` +
          'would never be sent. Give the queues different names, or stop that sender',
      );
    await sleep(POLL_MS, undefined, { signal }).catch(() => undefined);
  }
  return undefined;
}
