/** The limits and the shutdown of the API port. */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { setImmediate } from 'node:timers/promises';
import { afterEach, expect, it, vi } from 'vitest';
import { BACKLOG_LIMITS } from '../../../../src/server/api/admission/backlog.js';
import { Intake } from '../../../../src/server/api/admission/intake.js';
import { poolOf } from '../../../support/pools.js';
import { until } from '../../../support/until.js';
import { ANSWERING, answerTo, atEnd, CALLS, endAll, HEADER, serve, SILENT, takenPort } from '../kit.js';
import { ACQUIRE, JSON_TYPE, post, STATUS, withApi } from './kit.js';

afterEach(endAll);

const head = (length: number): string =>
  `POST ${STATUS} HTTP/1.1\r\nhost: localhost\r\ncontent-type: application/json\r\ncontent-length: ${length}\r\n\r\n`;

async function socketTo(port: number): Promise<Socket> {
  const socket = connect(port, '127.0.0.1').on('error', () => undefined);
  atEnd(() => void socket.destroy());
  await once(socket, 'connect');
  return socket.resume();
}

/** Sends up to 50 000 chunks of one byte. Each waits for a turn of the event loop, because Node joins those of one read. */
async function trickle(socket: Socket, isEnough: () => boolean): Promise<void> {
  socket.setNoDelay();
  for (let sent = 0; sent < 50_000 && !isEnough(); sent++) {
    socket.write('1\r\n \r\n');
    await setImmediate();
  }
}

it.each([{}, { 'transfer-encoding': 'chunked' }])('rejects a body of more than 1 MiB (%j)', async (headers) => {
  const { url, events, server } = await withApi(await serve(ANSWERING));
  const { status, json } = await post(url + ACQUIRE, ' '.repeat(2 ** 20 + 1), { ...JSON_TYPE, ...headers });
  expect([status, json?.['message'], events]).toEqual([413, expect.stringContaining('1048576 bytes'), []]);
  await until('the bytes to be freed', () => server.backlog.requests === 0);
});

it.each([
  ['a valid call', 'application/json', ''],
  ['a call that is too large', 'application/json', `100001\r\n${' '.repeat(0x100001)}\r\n`],
  ['a rejected call', 'text/plain', ''],
])('closes a connection that sends %s in tiny chunks', async (_, type, first) => {
  const { apiPort, server, events } = await withApi(await serve(ANSWERING));
  const socket = await socketTo(apiPort);
  socket.write(
    `POST ${STATUS} HTTP/1.1\r\nhost: localhost\r\ncontent-type: ${type}\r\ntransfer-encoding: chunked\r\n\r\n${first}`,
  );
  if (type !== 'application/json') await once(socket, 'data');
  await trickle(socket, () => socket.destroyed);
  // The limit is below the idle timeout, which would close the connection too.
  await until('the connection to close', () => socket.closed && server.backlog.requests === 0, { limitMs: 25_000 });
  expect(events).toEqual([]);
});

it('charges each chunk for its heap, and not only for its bytes', async () => {
  const { apiPort, server } = await withApi(await serve(ANSWERING));
  const socket = await socketTo(apiPort);
  socket.write(head(0).replace('content-length: 0', 'transfer-encoding: chunked'));
  const isCharged = (): boolean => server.backlog.requests > 400_000;
  await trickle(socket, isCharged);
  await until('the charge', isCharged);
});

it('charges a compressed body for the size that it may reach', async () => {
  const { apiPort, server } = await withApi(await serve(ANSWERING));
  const socket = await socketTo(apiPort);
  socket.write(head(501).replace('host:', 'content-encoding: gzip\r\nhost:') + ' '.repeat(500));
  await until('the charge', () => server.backlog.requests > 500_000);
});

it('rejects a large request while the queue for decoding is full', async () => {
  const { url, events } = await withApi(await serve(ANSWERING));
  const full = vi.spyOn(Intake.prototype, 'hasRoom').mockReturnValue(false);
  atEnd(() => {
    full.mockRestore();
  });
  const { status, headers } = await post(url + STATUS, ' '.repeat(10_000));
  expect([status, headers['fencepost-reason'], events]).toEqual([429, 'OVERLOADED', []]);
});

it("charges unfinished requests to the node's backlog, and closes a connection at its limit", async () => {
  const limits = { ...BACKLOG_LIMITS, nodeHard: 150_000 };
  const { apiPort, server } = await withApi(await serve(ANSWERING, undefined, undefined, undefined, { limits }));
  const [first, second] = [await socketTo(apiPort), await socketTo(apiPort)];
  first.write(head(200_000) + ' '.repeat(100_000));
  await until('the first request', () => server.backlog.requests >= 100_000);
  second.write(head(200_000) + ' '.repeat(90_000));
  await until('the older connection to close', () => first.closed);
  expect(second.closed).toBe(false);
  second.destroy();
  await until('the bytes to be freed', () => server.backlog.requests === 0);
});

it('closes a connection with too many pipelined requests, and cancels each of them', async () => {
  const { apiPort, calls } = await withApi(await serve(SILENT));
  const socket = await socketTo(apiPort);
  socket.write(head(0).repeat(16));
  await until('the calls', () => calls.size === 16);
  socket.write(head(0));
  await until('the cancellations', () => socket.closed && calls.size === 0);
});

it('shares the connection limit of the client port', async () => {
  const pool = poolOf('client', 1, () => 0);
  const { apiPort, port, calls } = await withApi(await serve(SILENT, undefined, undefined, undefined, { pool }));
  (await socketTo(apiPort)).write(head(0));
  await until('the call', () => calls.size === 1);
  const rejected = await socketTo(port);
  await until('the rejection', () => rejected.closed);
  expect(calls.size).toBe(1);
});

it('ends a long poll to make room for a renewal when waiters fill the port', async () => {
  const pool = poolOf('client', 2, () => 0);
  const { url, calls, events } = await withApi(await serve(SILENT, undefined, undefined, undefined, { pool }));
  const send = (path: string, body: object) => post(url + path, body).catch(() => 'closed');
  post(url + ACQUIRE, { domain: 'free', holder: 'h' }).catch(() => undefined);
  await until('the first call', () => calls.size === 1);
  const poll = send(ACQUIRE, { domain: 'hot', holder: 'h', waitMs: 60_000 });
  await until('the long poll', () => calls.size === 2);
  const renewal = send(ACQUIRE.replace('Acquire', 'Renew'), { leases: CALLS.renew.leases });
  expect(await Promise.race([poll.then(() => 'poll'), renewal.then(() => 'renewal')])).toBe('poll');
  await until('the renewal', () => events.some((event) => event.type === 'call' && event.call.type === 'renew'));
});

it('lets an open call finish at shutdown, and waits for no idle connection', async () => {
  const { apiPort, url, calls, close } = await withApi(await serve(SILENT));
  const idle = await socketTo(apiPort);
  const reply = post(url + STATUS, {}, { ...JSON_TYPE, connection: 'keep-alive' });
  await until('the call', () => calls.size === 1);
  const closed = close(3_600_000);
  await until('the idle connection to close', () => idle.closed);
  calls.answer(1, HEADER, { type: 'answer', answer: answerTo(CALLS.getStatus), revision: HEADER.revision });
  expect((await reply).status).toBe(200);
  await closed;
});

it('names the setting if its port is in use', async () => {
  const address = `127.0.0.1:${await takenPort()}`;
  await expect(withApi(await serve(), { address })).rejects.toThrow(/API listener: \S+ is in use.*change apiAddress/);
});

it('serves a call that offers an upgrade to HTTP/2, as the client of Java does', async () => {
  const { url } = await withApi(await serve(ANSWERING));
  const { json } = await post(url + STATUS, {}, { ...JSON_TYPE, connection: 'Upgrade', upgrade: 'h2c' });
  expect(json).toMatchObject({ nodeId: 'n1' });
});
