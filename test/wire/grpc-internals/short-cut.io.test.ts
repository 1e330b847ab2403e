import { once } from 'node:events';
import { connect } from 'node:http2';
import { type AddressInfo, createServer } from 'node:net';
import { gzipSync } from 'node:zlib';
import { Server, ServerCredentials, type ServerDuplexStream } from '@grpc/grpc-js';
import { expect, it, onTestFinished, vi } from 'vitest';
import { beforeEachStream, captureSession } from '../../../src/wire/grpc-internals/server-streams.js';
import { shortCutRequests, shortCutResponses } from '../../../src/wire/grpc-internals/short-cut.js';

function framed(text: string, isCompressed = false): Buffer {
  const body = isCompressed ? gzipSync(text) : Buffer.from(text);
  const prefix = Buffer.of(Number(isCompressed), 0, 0, 0, 0);
  prefix.writeUInt32BE(body.length, 1);
  return Buffer.concat([prefix, body]);
}

/** Opens a call whose handler echoes each message. `byGrpc` lists what grpc-js has decoded and encoded. */
async function echoCall() {
  const byGrpc = { requests: [] as string[], responses: [] as string[] };
  const noting = (list: string[]) => (bytes: Buffer) => {
    list.push(String(bytes));
    return bytes;
  };
  const server = new Server({ 'grpc.enable_channelz': 0 });
  const injector = server.createConnectionInjector(ServerCredentials.createInsecure());
  let stream: Parameters<typeof shortCutRequests>[1] | undefined;
  const started = Promise.withResolvers<ServerDuplexStream<Buffer, Buffer>>();
  const echo = (call: ServerDuplexStream<Buffer, Buffer>) => {
    shortCutRequests(call, stream ?? expect.fail());
    shortCutResponses(call, stream ?? expect.fail());
    call.on('data', (message: Buffer) => call.write(message, () => undefined)).on('end', () => call.end());
    started.resolve(call);
  };
  server.register('/test/Echo', echo, noting(byGrpc.responses), noting(byGrpc.requests), 'bidi');
  const listener = createServer((socket) => {
    const inject = () => {
      injector.injectConnection(socket);
    };
    captureSession(server, inject, (session) => {
      beforeEachStream(session, (each) => (stream = each));
    });
  });
  await once(listener.listen(0, '127.0.0.1'), 'listening');
  const session = connect(`http://127.0.0.1:${(listener.address() as AddressInfo).port}`);
  onTestFinished(() => {
    session.destroy();
    listener.close();
  });
  const headers = {
    ':method': 'POST',
    ':path': '/test/Echo',
    'content-type': 'application/grpc',
    'grpc-encoding': 'gzip',
  };
  const request = session.request(headers);
  let received = Buffer.alloc(0);
  request.on('data', (chunk: Buffer) => (received = Buffer.concat([received, chunk])));
  return {
    byGrpc,
    request,
    call: await started.promise,
    send: (chunk: Buffer) => new Promise((sent) => request.write(chunk, sent)),
    echoed: (...texts: string[]) =>
      vi.waitFor(() => {
        expect(received).toEqual(Buffer.concat(texts.map((text) => framed(text))));
      }, 20_000),
  };
}

it('grpc-js handles only the headers, the first response and the status of a usual call', async () => {
  const { byGrpc, request, send, echoed } = await echoCall();
  await send(framed('a'));
  await echoed('a');
  await send(framed('b'));
  await echoed('a', 'b');
  const trailers = once(request, 'trailers');
  request.end();

  expect((await trailers)[0]).toMatchObject({ 'grpc-status': '0' });
  expect(byGrpc).toEqual({ requests: [], responses: ['a'] });
});

it.each([
  ['a compressed message', [framed('b', true)], ['b']],
  ['two messages in one frame', [Buffer.concat([framed('b'), framed('c')])], ['b', 'c']],
  // The second part looks like a whole message.
  ['a message in two frames', [framed(String(framed('b'))).subarray(0, 5), framed('b')], [String(framed('b'))]],
])('%s keeps its place among the others', async (_, chunks, texts) => {
  const { send, echoed } = await echoCall();
  for (const chunk of [framed('a'), ...chunks, framed('z')]) await send(chunk);

  await echoed('a', ...texts, 'z');
});

it('a paused call gets no message until it resumes', async () => {
  const { call, send, echoed } = await echoCall();
  await send(framed('a'));
  await echoed('a');
  call.pause();
  await send(framed('b'));
  await vi.waitFor(() => {
    expect(call.readableLength).toBe(1);
  }, 20_000);
  call.resume();
  await send(framed('c'));

  await echoed('a', 'b', 'c');
});

it('a client that reads nothing causes backpressure', async () => {
  const { call, request, send, echoed } = await echoCall();
  await send(framed('a'));
  await echoed('a');
  request.pause();

  const accepted = Array.from({ length: 100 }, () => call.write(Buffer.alloc(100_000), () => undefined));

  expect(accepted.at(-1)).toBe(false);
});
