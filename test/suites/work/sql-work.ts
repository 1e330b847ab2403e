/** Counts the round trips of a call on PostgreSQL, and the statements that the schema's functions and triggers run. */

import { outboxDispatcher } from '../../../src/guard/postgres/outbox.js';
import type { Database } from '../../guard/fenced/database.js';
import { succeeded } from '../../guard/fenced/scenarios.js';
import { Stage } from '../../guard/fenced/stage.js';
import { TripCounter } from '../../guard/fenced/trip-counter.js';
import { newPool } from '../../support/third-party/postgres.js';
import type { Adapter } from '../clients/conformance/adapter.js';
import type { Counts } from './record.js';

/** The settings of a server whose nested statements can be counted. */
export const COUNTING_SETTINGS = ['shared_preload_libraries=pg_stat_statements', 'pg_stat_statements.track=all'];

/** Drivers prepare a statement within its first six uses. */
const WARM_UPS = 8;
/** A pool may add a ping to any call, so the cheapest of these calls counts. */
const SAMPLES = 8;

interface Totals {
  readonly trips: number;
  readonly statements: number;
}

/** Each call has a new token, as in a job. `start` starts an adapter on a URL. */
export async function countCalls(database: Database, start: (url: string) => Promise<Adapter>): Promise<Counts> {
  await using proxy = await TripCounter.start(database.url('app'));
  await using adapter = await start(proxy.url);
  const stage = await Stage.start(adapter, database);
  let token = 1;
  const measure = async (name: string, step: object): Promise<Counts> => {
    const totals = [];
    while (totals.length <= WARM_UPS + SAMPLES) {
      succeeded(await stage.run(++token, [step]));
      totals.push(await totalsOf(database, proxy));
    }
    return cheapest(name, totals);
  };
  return {
    ...(await measure('fenced', { sql: `update counters set n = n + 1 where id = ${stage.row}` })),
    ...(await measure('enqueue', { enqueue: { queue: 'unread', domain: stage.domain, json: '{}' } })),
  };
}

/** All messages have one domain, so the dispatcher delivers one after another. */
export async function countDelivery(database: Database): Promise<Counts> {
  const messages = WARM_UPS + SAMPLES + 1;
  await database.one(`insert into fencing.outbox (queue, domain, token, payload, cancel_if_superseded)
    select 'pay', 'order', 1, '{}', false from generate_series(1, ${messages})`);
  await using proxy = await TripCounter.start(database.url('app'));
  const pool = newPool({ connectionString: proxy.url });
  const stop = new AbortController();
  const totals: Totals[] = [];
  const deliver = async (): Promise<void> => {
    if (totals.push(await totalsOf(database, proxy)) === messages) stop.abort();
  };
  const lease = { domain: 'outbox/pay', token: 1n, cluster: 'prod', incarnation: 'a'.repeat(32) };
  try {
    await outboxDispatcher(pool, { queue: 'pay', deliver }).run(lease, stop.signal);
  } finally {
    await pool.end();
  }
  return cheapest('delivery', totals);
}

async function totalsOf(database: Database, proxy: TripCounter): Promise<Totals> {
  const statements = await database.one('select sum(calls) from pg_stat_statements where not toplevel');
  return { trips: proxy.trips, statements: Number(statements) };
}

/** `totals` has the running totals after each call. */
function cheapest(name: string, totals: readonly Totals[]): Counts {
  const leastStep = (key: keyof Totals): number => {
    const values = totals.slice(WARM_UPS).map((each) => each[key]);
    return Math.min(...values.slice(1).map((value, at) => value - (values[at] ?? 0)));
  };
  return { [`${name}: round trips`]: leastStep('trips'), [`${name}: nested statements`]: leastStep('statements') };
}
