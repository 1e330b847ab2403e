/** Counts the round trips of a call on the wire. */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import type { Adapter } from '../conformance/adapter.js';
import type { Database } from './database.js';
import { succeeded } from './scenarios.js';
import { Stage } from './stage.js';

/** The round trips of a call with one update, in the steady state. A library without `write` has no count for it. */
export interface RoundTrips {
  readonly fenced: number;
  readonly write?: number;
}

/** PostgreSQL's Flush message. psycopg sends one after a batch, and it gets no response of its own. */
const FLUSH = Buffer.from('H\0\0\0\x04');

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
  const proxy = createServer({ noDelay: true }, (client) => {
    const server = connect(target);
    let [asked, trips] = [false, 0];
    client.on('data', (chunk: Buffer) => (asked ||= !chunk.equals(FLUSH)));
    server.on('data', (chunk: Buffer) => {
      if (asked) trips++;
      asked = false;
      if (!chunk.includes('UPDATE 1\0')) return;
      gaps.push(trips);
      trips = 0;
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
    if (!hasWrite) return { fenced };
    succeeded(await stage.write(1, [stage.add(1)], options).result());
    return { fenced, write: steady() };
  } finally {
    proxy.close();
  }
}
