import { once } from 'node:events';
import { connect } from 'node:net';
import { Code, type ConnectError } from '@connectrpc/connect';
import { afterEach, describe, expect, it } from 'vitest';
import { failure } from '../../../../src/base/errors.js';
import type { Revision } from '../../../../src/base/revision.js';
import type { WatchCall, WatchUpdate } from '../../../../src/base/watch.js';
import { WATCH_METHOD } from '../../../../src/wire/public/watch.js';
import { until } from '../../../support/until.js';
import { ANSWERING, atEnd, endAll, HEADER, LEASE, serve } from '../kit.js';
import { connectWatch, envelope, post, withApi } from './kit.js';

afterEach(endAll);

const CALL: WatchCall = { prefix: 'orders/', startRevision: 7 as Revision };
const GRANTED: WatchUpdate = { type: 'events', events: [{ revision: LEASE.token, type: 'granted', lease: LEASE }] };
const STREAM_TYPE = { 'content-type': 'application/connect+json' };

describe.each([false, true])('a stock Connect client (binary and compressed: %s)', (binary) => {
  it('reads the updates in order, and then the end of the stream', async () => {
    const { url, watches, events } = await withApi(await serve(ANSWERING));
    const messages = connectWatch(url, CALL, { binary, gzip: binary });
    let next = messages.next();
    await until('the watch', () => watches.size === 1);
    expect(events).toMatchObject([{ type: 'watch', call: CALL, principal: { name: 'addr:127.0.0.1' } }]);
    for (const update of [{ type: 'progress' }, GRANTED, { type: 'compacted', oldest: LEASE.token }] as const) {
      watches.perform({ type: 'watchUpdate', id: 1, header: HEADER, update });
      expect((await next).value).toEqual({ header: HEADER, update });
      next = messages.next();
    }
    expect((await next).done).toBe(true);
    await until('the end of the watch', () => watches.size === 0);
  });

  it('gets a failure with its trailers', async () => {
    const { url, watches } = await withApi(await serve(ANSWERING));
    const ended = connectWatch(url, CALL, { binary })
      .next()
      .catch((error: unknown) => error);
    await until('the watch', () => watches.size === 1);
    watches.perform({ type: 'watchFailed', id: 1, failure: failure('NO_LEADER', 'no leader') });
    const { code, metadata } = (await ended) as ConnectError;
    expect([code, metadata.get('fencepost-reason')]).toEqual([Code.Unavailable, 'NO_LEADER']);
  });
});

describe('a watch with a plain JSON request', () => {
  it('sends a line for each message, and one for its error', async () => {
    const { url, watches } = await withApi(await serve(ANSWERING));
    const reply = post(url + WATCH_METHOD.path, { prefix: 'orders/' });
    await until('the watch', () => watches.size === 1);
    watches.perform({ type: 'watchUpdate', id: 1, header: HEADER, update: GRANTED });
    watches.perform({ type: 'watchFailed', id: 1, failure: failure('NO_LEADER', 'no leader') });
    const { headers, bytes } = await reply;
    expect(headers['content-type']).toBe('application/x-ndjson');
    expect(
      bytes
        .toString()
        .trimEnd()
        .split('\n')
        .map((line): unknown => JSON.parse(line)),
    ).toMatchObject([
      { events: { events: [{ granted: { token: String(LEASE.token) } }] } },
      { error: { code: 'unavailable' } },
    ]);
  });

  it('is rejected with an HTTP status', async () => {
    const { url } = await withApi(await serve(ANSWERING));
    expect((await post(url + WATCH_METHOD.path, { startRevision: -1 })).status).toBe(400);
  });
});

describe('a watch', () => {
  it.each([
    ['a bare message', Buffer.from('{}'), {}, /one envelope/],
    ['two envelopes', Buffer.concat([envelope({}), envelope({})]), {}, /one envelope/],
    ['an unknown field', envelope({ domain: 'a' }), {}, /prefix, startRevision/],
    ['an invalid field', envelope({ startRevision: '-1' }), {}, /startRevision is -1/],
    ['Brotli', envelope({}), { 'connect-content-encoding': 'br' }, /unimplemented/],
    ['a compressed message without an encoding', envelope({}).fill(1, 0, 1), {}, /one envelope/],
    ['a timeout with a unit', envelope({}), { 'connect-timeout-ms': '5s' }, /digits/],
    ['another version', envelope({}), { 'connect-protocol-version': '2' }, /must be 1/],
    ['a large body', Buffer.alloc(2 ** 20 + 6), {}, /the body has more than/],
    ['its deadline', envelope({}), { 'connect-timeout-ms': '20' }, /deadline_exceeded/],
  ])('ends with an error in the last envelope for %s', async (_, body, headers, message) => {
    const { url, watches } = await withApi(await serve(ANSWERING));
    const { status, bytes } = await post(url + WATCH_METHOD.path, body, { ...STREAM_TYPE, ...headers });
    expect([status, bytes[0], bytes.readUInt32BE(1)]).toEqual([200, 2, bytes.length - 5]);
    expect(bytes.subarray(5).toString()).toMatch(message);
    await until('the end of the watch', () => watches.size === 0);
  });

  it('waits for a client that does not read, and frees its bytes when the client goes', async () => {
    const { apiPort, watches, events, server } = await withApi(await serve(ANSWERING));
    const socket = connect(apiPort, '127.0.0.1').pause();
    atEnd(() => void socket.destroy());
    await once(socket, 'connect');
    const body = envelope({});
    const head = `host: localhost\r\ncontent-type: ${STREAM_TYPE['content-type']}\r\ncontent-length: ${body.length}`;
    socket.write(Buffer.concat([Buffer.from(`POST ${WATCH_METHOD.path} HTTP/1.1\r\n${head}\r\n\r\n`), body]));
    await until('the watch', () => watches.size === 1);
    // The kernel's buffers hold less than this message of 20 MB.
    const lease = { ...LEASE, metadata: [['key', 'x'.repeat(4_000)] as const] };
    const grants = Array.from({ length: 5_000 }, () => ({ revision: LEASE.token, type: 'granted', lease }) as const);
    watches.perform({ type: 'watchUpdate', id: 1, header: HEADER, update: { type: 'events', events: grants } });
    await until('the first bytes', () => socket.readableLength > 0 || socket.read(0) !== null);
    expect(server.backlog.responses).toBeGreaterThan(20_000_000);
    expect(events.map(({ type }) => type)).toEqual(['watch']);
    socket.destroy();
    await until('the end of the watch', () => watches.size === 0);
    expect(server.backlog.responses).toBe(0);
  });
});
