/** The database's address leads to a read-only server for a while. This scenario must run alone. */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { expect } from 'vitest';
import type { Adapter, Message } from '../../suites/clients/conformance/adapter.js';
import type { Database, Dialect } from './database.js';
import { SHARED, Stage } from './stage.js';

const READ_ONLY = /read-only|during recovery|in a hot standby/;
/** The adapter reconnects for each call of these libraries. Python's `test_switchover.py` covers their pools. */
const UNPOOLED = /^(psycopg|asyncpg|pymysql|django)/;
const TYPESCRIPT_ORMS = ['kysely', 'drizzle', 'knex', 'typeorm', 'sequelize'];

export function hasReachablePool(library: string, dialect: Dialect): boolean {
  const hidesConnection = dialect === 'postgres' && TYPESCRIPT_ORMS.includes(library);
  return !hidesConnection && !UNPOOLED.test(library);
}

/** Forwards new connections to `state.target`, and collects those that carry the error of a read-only server. */
async function startAddress(target: number) {
  const state = { target, open: new Set<Socket>(), rejected: new Set<Socket>() };
  const proxy = createServer({ noDelay: true }, (client) => {
    const server = connect({ host: '127.0.0.1', port: state.target, noDelay: true });
    state.open.add(client);
    server.on('data', (chunk: Buffer) => {
      if (READ_ONLY.test(chunk.toString('latin1'))) state.rejected.add(client);
    });
    client.on('close', () => server.destroy());
    client.on('error', () => undefined).pipe(server);
    server.on('error', () => client.destroy()).pipe(client);
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  return { state, port: (proxy.address() as AddressInfo).port, [Symbol.dispose]: () => proxy.close() };
}

/** `start` starts an adapter on a URL. */
export async function leavesReadOnlyServer(
  database: Database,
  start: (url: string) => Promise<Adapter>,
  hasWrite: boolean,
): Promise<void> {
  const url = new URL(database.url('app'));
  const primary = Number(url.port);
  using address = await startAddress(primary);
  const { state } = address;
  url.port = String(address.port);
  await using adapter = await start(url.href);
  const stage = await Stage.start(adapter, database);
  // MySQL's read_only lets the procedures of a privileged owner raise a fence, so no call may use an earlier token.
  let token = 1;
  const calls: Record<string, () => Promise<Message>> = {
    'a known token': () => stage.run(token, [stage.increment]),
    // A read-only MySQL server can serve a shared lease.
    ...(database.dialect === 'postgres' && {
      'a shared lease': () => stage.run(stage.lease(token, SHARED), [stage.read]),
    }),
    serializable: () => stage.run(token, [stage.increment], { isolation: 'serializable' }),
    ...(hasWrite && { write: () => stage.write(token, [stage.add(1)]).result() }),
    'a new token': () => stage.run(++token, [stage.increment]),
  };

  {
    await using readOnly = await database.readOnlyServer();
    state.target = readOnly.port;
    for (const socket of state.open) socket.destroy();
    const spent = new Set<Socket>();
    for (const [name, call] of [...Object.entries(calls), ...Object.entries(calls)]) {
      state.rejected.clear();
      // A pool may first lend out a connection that the switchover has closed.
      await adapter.until(`the rejection of ${name}`, async () => {
        expect(await call(), name).toMatchObject({ error: 'failed' });
        return state.rejected.size > 0;
      });
      const isReused = [...state.rejected].some((socket) => spent.has(socket));
      expect(isReused, `the call with ${name} got a connection that was known to be read-only`).toBe(false);
      for (const socket of state.rejected) spent.add(socket);
    }
    state.target = primary;
  }
  await adapter.until('a commit', async () => (await stage.run(token, [stage.increment])).error === undefined);
  expect(await stage.stored()).toBe(1);
}
