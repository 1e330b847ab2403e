/** Pipeline on the API port. The operations themselves are tested over gRPC. */
import { once } from 'node:events';
import { afterEach, expect, it } from 'vitest';
import { type ClientOptions, WebSocket } from 'ws';
import { STREAM_WINDOW } from '../../../src/server/pipeline/stream.js';
import { PIPELINE_METHOD, readResults, RequestBatch } from '../../../src/wire/public/pipeline.js';
import { until } from '../../support/until.js';
import { ANSWERING, answerTo, atEnd, CALLS, endAll, HEADER, serve, SILENT } from '../kit.js';
import { releaseOf } from '../pipeline/kit.js';
import { JSON_TYPE, post, STATUS, withApi } from './kit.js';

afterEach(endAll);

async function open(url: string, options?: ClientOptions) {
  const socket = new WebSocket(url + PIPELINE_METHOD.path, options);
  atEnd(() => {
    socket.terminate();
  });
  const ids: number[] = [];
  const texts: unknown[] = [];
  socket.on('message', (bytes: Buffer, binary) => {
    if (binary) ids.push(...readResults(bytes).results.map(({ id }) => id));
    else texts.push(JSON.parse(bytes.toString()));
  });
  const closed = new Promise((resolve) => socket.once('close', resolve));
  await once(socket, 'open');
  return { socket, ids, texts, closed };
}

function releases(first: number, count: number): Buffer {
  const batch = new RequestBatch();
  for (let id = first; id < first + count; id++) batch.add(id, 30_000, releaseOf(`d${id}`));
  return batch.finish();
}

it('returns every result of a burst that exceeds the window, and frees its bytes', async () => {
  const { url, server } = await withApi(await serve(ANSWERING));
  const { socket, ids } = await open(url);
  const count = 4 * STREAM_WINDOW;
  for (let first = 0; first < count; first += 64) socket.send(releases(first, 64));
  await until('the results', () => new Set(ids).size === count);
  socket.ping();
  await once(socket, 'pong');
  expect(server.backlog).toMatchObject({ requests: 0, responses: 0 });
});

it.each(['close', 'terminate'] as const)('cancels the open operations after %s()', async (end) => {
  const { url, calls } = await withApi(await serve(SILENT));
  const { socket } = await open(url);
  socket.send(releases(1, 3));
  await until('the calls', () => calls.size === 3);
  socket[end]();
  await until('their cancellation', () => calls.size === 0);
});

it.each([
  ['{}', /the message is text/],
  [Buffer.of(0xff), /not a valid PipelineRequest/],
])('ends the stream with an error for %j, and starts nothing after it', async (message, text) => {
  const { url, events } = await withApi(await serve(ANSWERING));
  const { socket, texts, closed } = await open(url);
  socket.send(message);
  socket.send(releases(1, 1));
  await closed;
  expect(texts).toMatchObject([{ metadata: { 'fencepost-reason': ['INVALID_REQUEST'] } }]);
  expect(JSON.stringify(texts)).toMatch(text);
  expect(events).toEqual([]);
});

it('charges an unfinished message, and closes the socket when it exceeds 1 MiB', async () => {
  const { url, server } = await withApi(await serve(ANSWERING));
  const { socket, closed } = await open(url);
  socket.send(Buffer.alloc(600_000), { fin: false });
  socket.ping();
  await once(socket, 'pong');
  expect(server.backlog.requests).toBeGreaterThan(600_000);
  socket.send(Buffer.alloc(600_000));
  expect(await closed).toBe(1009);
  await until('the bytes to be freed', () => server.backlog.requests === 0);
});

it('sends the last results of a stopping node', async () => {
  const { url, calls, close } = await withApi(await serve(SILENT));
  const { socket, ids, texts, closed } = await open(url);
  socket.send(releases(7, 1));
  await until('the call', () => calls.size === 1);
  const stopped = close(60_000);
  calls.endAll(HEADER, { type: 'answer', answer: answerTo(CALLS.release), revision: HEADER.revision });
  await stopped;
  expect([await closed, ids, texts]).toEqual([1000, [7], []]);
});

it.each([{ origin: 'https://other.example' }, { host: 'other.example' }])('rejects %j', async (headers) => {
  const { url } = await withApi(await serve(ANSWERING));
  await expect(open(url, { headers })).rejects.toThrow('403');
});

it('serves a call that offers an upgrade to HTTP/2, as the client of Java does', async () => {
  const { url } = await withApi(await serve(ANSWERING));
  const { json } = await post(url + STATUS, {}, { ...JSON_TYPE, connection: 'Upgrade', upgrade: 'h2c' });
  expect(json).toMatchObject({ nodeId: 'n1' });
});
