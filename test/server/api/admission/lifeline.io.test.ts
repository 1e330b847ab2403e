/** Tests which ends of a stream a node reports. The simulator tests what the leader makes of the reports. */
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { connect as connectHttp2, constants } from 'node:http2';
import { connect } from 'node:net';
import { Metadata } from '@grpc/grpc-js';
import { afterEach, describe, expect, it } from 'vitest';
import type { RequestId } from '../../../../src/base/ids.js';
import type { LifelineCall } from '../../../../src/base/lifeline.js';
import { WATCH_LIMITS } from '../../../../src/base/limits.js';
import { newBearerToken } from '../../../../src/server/credentials/access/new-token.js';
import { AccessControl } from '../../../../src/server/api/access/access-control.js';
import { METHOD_OF } from '../../../../src/wire/public/methods.js';
import { poolOf } from '../../../support/pools.js';
import { until } from '../../../support/until.js';
import { withApi } from '../http/kit.js';
import { atEnd, clientOf, endAll, HEADER, serve } from '../kit.js';

const { path, requestSerialize, responseDeserialize } = METHOD_OF.lifeline;
const REQUEST = { id: randomUUID() as RequestId, number: 1, route: 'r', resumed: false };
const CALL: LifelineCall = { type: 'lifeline', step: 'opened', ...REQUEST };
const ignore = () => undefined;

afterEach(endAll);

async function node(access = new AccessControl()) {
  const pool = poolOf('client');
  const served = await serve(
    ({ id, call }, calls) => {
      if (call.type !== 'lifeline' || call.step === 'witness') return;
      setImmediate(() => {
        calls.answer(id, HEADER, { type: 'answer', answer: { type: 'lifeline' }, revision: HEADER.revision });
      });
    },
    undefined,
    undefined,
    undefined,
    { pool, access },
  );
  /** The report follows the cancellation of the witness in the same turn. */
  const isReported = async () => {
    await until('the end', () => served.events.some(({ type }) => type === 'cancel'));
    return served.events.at(-1)?.type === 'call';
  };
  return { ...(await withApi(served)), pool, isReported };
}

type Node = Awaited<ReturnType<typeof node>>;

async function overGrpc({ port }: Node) {
  const socket = connect(port, '127.0.0.1').on('error', ignore);
  const session = connectHttp2('http://127.0.0.1', { createConnection: () => socket }).on('error', ignore);
  const stream = session.request({ ':method': 'POST', ':path': path, 'content-type': 'application/grpc' });
  const message = requestSerialize(CALL);
  stream.on('error', ignore).end(Buffer.from([0, 0, 0, 0, message.length, ...message]));
  await once(stream, 'data');
  atEnd(() => void socket.destroy());
  return { socket, stream };
}

async function overHttp({ url }: Node) {
  const socket = connect(Number(new URL(url).port), '127.0.0.1').on('error', ignore);
  const body = JSON.stringify(REQUEST);
  const headers = `host: 127.0.0.1\r\ncontent-type: application/json\r\ncontent-length: ${body.length}`;
  socket.write(`POST ${path} HTTP/1.1\r\n${headers}\r\n\r\n${body}`);
  await once(socket, 'data');
  atEnd(() => void socket.destroy());
  return { socket };
}

describe.each([overGrpc, overHttp])('$name', (open) => {
  it.each(['destroy', 'resetAndDestroy'] as const)("reports the client's %s", async (how) => {
    const served = await node();
    (await open(served)).socket[how]();
    expect(await served.isReported()).toBe(true);
    expect(served.events.at(-1)).toMatchObject({ call: { ...CALL, step: 'closed' } });
  });

  it("does not report the node's own close", async () => {
    const served = await node();
    await open(served);
    served.pool.destroyAll();
    expect(await served.isReported()).toBe(false);
  });
});

it('reports a stream that a proxy cancels on a shared connection', async () => {
  const served = await node();
  (await overGrpc(served)).stream.close(constants.NGHTTP2_CANCEL);
  expect(await served.isReported()).toBe(true);
});

it('rejects a deadline, an invalid request, and more lifelines than watches until one ends', async () => {
  const served = await node();
  const client = clientOf(served.address);
  const open = (call = CALL, options = {}) =>
    client.makeServerStreamRequest(path, requestSerialize, responseDeserialize, call, options).on('error', ignore);
  await expect(once(open(CALL, { deadline: Date.now() + 60_000 }), 'data')).rejects.toThrow('must have no deadline');
  await expect(once(open({ ...CALL, number: 0, route: '' }), 'data')).rejects.toThrow(/number is 0.*route has 0/);
  const { socket } = await overGrpc(served);
  for (let at = 1; at < WATCH_LIMITS.watchersPerPrincipal; at++) await once(open(), 'data');
  await expect(once(open(), 'data')).rejects.toThrow('limit of lifelines: 1000');
  socket.destroy();
  await served.isReported();
  await once(open(), 'data');
});

it('gives one route only to principals with the same holder role, and ends a stream whose role changes', async () => {
  const tokens = [newBearerToken(), newBearerToken(), newBearerToken()];
  const policyOf = (...prefixes: string[]) => ({
    roles: new Map(
      prefixes.map((prefix, at) => [`p${at}`, { operator: false, backup: false, holder: [prefix], reader: [] }]),
    ),
    tokens: new Map(tokens.map(({ hash }, at) => [hash, { principal: `p${at}`, expiresAt: Infinity }])),
    issuers: [],
  });
  const options = {
    denied: ignore,
    jwts: { verify: () => expect.unreachable() },
    encrypted: false,
    isCurrent: () => true,
    isFinal: () => true,
  };
  const access = new AccessControl({ ...options, policy: policyOf('a/', 'a/', 'b/') });
  const { address, events } = await node(access);
  const errors: string[] = [];
  for (const { token } of tokens) {
    const metadata = Metadata.fromHttp2Headers({ authorization: `Bearer ${token}` });
    const stream = clientOf(address).makeServerStreamRequest(
      path,
      requestSerialize,
      responseDeserialize,
      CALL,
      metadata,
    );
    await once(
      stream.on('error', ({ message }: Error) => errors.push(message)),
      'data',
    );
  }
  const routes = events.flatMap((event) => (event.type === 'call' && 'route' in event.call ? event.call.route : []));
  expect(routes.map((route) => route === routes[0])).toEqual([true, true, true, true, false, false]);
  access.replace({ ...options, policy: policyOf('a/', 'a/', 'a/') });
  expect(await until('the end', () => errors[0])).toContain('role of this lifeline has changed');
});
