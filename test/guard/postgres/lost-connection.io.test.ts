import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import pg from 'pg';
import { expect, onTestFinished, test, vi } from 'vitest';
import { readQueue } from '../../../src/cli/outbox/database.js';
import { postgresFence, postgresTransactions } from '../../../src/guard/postgres/index.js';
import { lease } from '../lease.js';

function message(type: string, body: string) {
  const length = Buffer.alloc(4);
  length.writeInt32BE(4 + body.length);
  return Buffer.concat([Buffer.from(type), length, Buffer.from(body)]);
}

/** A server that is shut down just as a session starts. The driver then reads all three messages at once. */
async function poolOfStoppingServer() {
  const authenticated = message('R', '\0\0\0\0');
  const ready = message('Z', 'I');
  const shutdown = message('E', 'SFATAL\0C57P01\0Mterminating connection due to administrator command\0\0');
  const server = createServer((socket) => {
    socket.on('error', () => undefined);
    socket.once('data', () => socket.end(Buffer.concat([authenticated, ready, shutdown])));
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const pool = new pg.Pool({ host: '127.0.0.1', port: (server.address() as AddressInfo).port, user: 'app' });
  onTestFinished(async () => {
    await pool.end();
    server.close();
  });
  return pool;
}

const CALLS: Record<string, (pool: pg.Pool) => Promise<unknown>> = {
  fenced: (pool) => postgresFence(pool).fenced(lease(1), () => 0),
  write: (pool) => postgresFence(pool).write(lease(1), [{ text: 'select' }]),
  "the outbox's metrics": (pool) => readQueue(pool, 'mail'),
};

// An error event without a listener would fail the run as an uncaught exception.
test.each(Object.entries(CALLS))(
  '%s fails if the connection is lost as the pool hands it over',
  async (_name, call) => {
    await expect(call(await poolOfStoppingServer())).rejects.toThrow(/not queryable/);
  },
);

test('a guard with an adapter leaves a lost connection to its borrower', async () => {
  const pool = await poolOfStoppingServer();
  postgresTransactions({ transaction: vi.fn(), execute: vi.fn() }, { pool });
  const done = await new Promise<(destroy: boolean) => void>((resolve) => {
    pool.connect((_error, _client, release) => {
      resolve(release);
    });
  });
  expect(() => {
    done(true);
  }).not.toThrow();
});

test('a guard accepts an automatic mock of a pool, whose methods return nothing', () => {
  const pool = { connect: vi.fn(), query: vi.fn(), on: vi.fn(), listeners: vi.fn() };
  expect(() => postgresFence(pool)).not.toThrow();
});
