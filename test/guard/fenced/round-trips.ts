/** Counts the round trips of a call on the wire. */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { expect } from 'vitest';
import type { Adapter } from '../../suites/clients/conformance/adapter.js';
import type { Database } from './database.js';
import { succeeded } from './scenarios.js';
import { Stage } from './stage.js';

/** The round trips of a call with one update, in the steady state. A library without `write` has no count for it. */
export interface RoundTrips {
  readonly fenced: number;
  readonly write?: number;
  /** Whether a new token takes the short path. */
  readonly raisesEarly?: true;
}

/** PostgreSQL's Flush message. psycopg sends one after a batch, and it gets no response of its own. */
const FLUSH = Buffer.from('H\0\0\0\x04');

/** Only the short path writes its report without spaces. */
const RAISED_EARLY = '"status":"raised"';

/** `start` starts an adapter on a URL. */
export async function countRoundTrips(
  database: Database,
  start: (url: string) => Promise<Adapter>,
  hasWrite: boolean,
): Promise<RoundTrips> {
  const url = new URL(database.url('app'));
  const target = { host: url.hostname, port: Number(url.port), noDelay: true };
  /** The round trips of a connection from each update to its next one. */
  const gaps: number[] = [];
  /** The round trips from each early raise to the next update. */
  const raises: number[] = [];
  let flushes = 0;
  const proxy = createServer({ noDelay: true }, (client) => {
    const server = connect(target);
    let [asked, trips] = [false, 0];
    let raisedAt: number | undefined;
    client.on('data', (chunk: Buffer) => {
      asked ||= !chunk.equals(FLUSH);
      if (chunk.includes('fencing.flush')) flushes++;
    });
    server.on('data', (chunk: Buffer) => {
      if (asked) trips++;
      asked = false;
      if (chunk.includes(RAISED_EARLY)) raisedAt = trips;
      if (!chunk.includes('UPDATE 1\0')) return;
      gaps.push(trips);
      if (raisedAt !== undefined) raises.push(trips - raisedAt);
      [trips, raisedAt] = [0, undefined];
    });
    client.on('error', () => server.destroy()).pipe(server);
    server.on('error', () => client.destroy()).pipe(client);
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  try {
    url.port = String((proxy.address() as AddressInfo).port);
    await using adapter = await start(url.href);
    const stage = await Stage.start(adapter, database);
    // Drivers prepare a statement within its first six uses. A pool may add a ping to any call.
    const options = { repeat: 12 };
    const steady = (): number => Math.min(...gaps.splice(0).slice(8));
    succeeded(await stage.run(1, [{ sql: stage.plain() }], options));
    const fenced = steady();
    if (hasWrite) succeeded(await stage.write(1, [stage.add(1)], options).result());
    const write = hasWrite ? steady() : undefined;

    raises.length = 0;
    if (write === 1) {
      succeeded(await stage.write(2, [stage.add(1)]).result());
      expect(raises.splice(0), 'the batch of a new token').toEqual([0]);
    }
    await stage.run(3, [{ sql: stage.plain() }, { fail: true }]);
    const raisesEarly = raises.length > 0;
    expect(flushes > 0, 'a flush after failed work').toBe(raisesEarly);
    return { fenced, ...(write !== undefined && { write }), ...(raisesEarly && { raisesEarly }) };
  } finally {
    proxy.close();
  }
}
