/** Unary calls on the API port give the same results as on the gRPC port. */
import { runInNewContext } from 'node:vm';
import { gzipSync } from 'node:zlib';
import { Code, ConnectError } from '@connectrpc/connect';
import { afterEach, describe, expect, it } from 'vitest';
import type { Call } from '../../../../src/base/api.js';
import { ERRORS, failure, type Reason } from '../../../../src/base/errors.js';
import { mediaTypeOf } from '../../../../src/server/api/http/rpc.js';
import { until } from '../../../support/until.js';
import { ANSWERING, ANSWERS, CALLS, clientOf, endAll, HEADER, sendCall, serve, SILENT, TOKEN } from '../kit.js';
import { buf } from '../stock-client.js';
import { ACQUIRE, connectCall, JSON_TYPE, post, STATUS, withApi } from './kit.js';

afterEach(endAll);

const MINIMAL = { domain: 'a', holder: 'b' };
const GZIP = { ...JSON_TYPE, 'content-encoding': 'gzip' };

describe.each([
  ['JSON', {}],
  ['binary', { binary: true }],
  ['compressed', { binary: true, gzip: true }],
])('a stock Connect client with %s messages', (_, options) => {
  it('gets every response that a gRPC client gets, for the same call', async () => {
    let [answer] = ANSWERS;
    const { url, address, events } = await withApi(
      await serve(({ id }, calls) => {
        if (answer !== undefined) calls.answer(id, HEADER, { type: 'answer', answer, revision: HEADER.revision });
      }),
    );
    const client = clientOf(address);
    expect(new Set(ANSWERS.map(({ type }) => type))).toEqual(new Set(Object.keys(CALLS)));
    for (answer of ANSWERS) {
      const call: Call = CALLS[answer.type];
      expect({ response: await connectCall(url, call, options) }).toEqual(await sendCall(client, call));
      const [http, grpc] = events.splice(0).map((event) => ({ ...event, id: 0 }));
      expect(http).toEqual(grpc);
    }
  });
});

describe('an error', () => {
  it.each(Object.keys(ERRORS) as Reason[])('%s has its code, trailers and details', async (reason) => {
    const { url } = await withApi(
      await serve(({ id }, calls) => {
        calls.answer(id, HEADER, { type: 'failure', failure: failure(reason, 'größer <b>', { revision: 7 }) });
      }),
    );
    const { code, outcome, retryDelayMs, remedy } = ERRORS[reason];
    const error = ConnectError.from(await connectCall(url, CALLS.get).catch((thrown: unknown) => thrown));
    expect([error.code, error.rawMessage]).toEqual([code, 'größer <b>']);
    expect(Object.fromEntries(error.metadata)).toMatchObject({
      'fencepost-reason': reason,
      'fencepost-outcome': outcome,
      'fencepost-revision': '7',
      ...(retryDelayMs > 0 && { 'retry-delay-ms': String(retryDelayMs) }),
    });
    expect(error.details).toMatchObject([
      { type: 'google.rpc.ErrorInfo', debug: { reason, metadata: { outcome, remedy } } },
      ...(retryDelayMs > 0 ? [{ type: 'google.rpc.RetryInfo' }] : []),
    ]);
  });

  it('has the HTTP status of its code', async () => {
    const { status, json } = await post((await withApi(await serve())).url + ACQUIRE, MINIMAL);
    expect([status, json?.['code']]).toEqual([503, 'unavailable']);
  });
});

describe('a JSON body', () => {
  it('has tokens as strings, enums as names, and default values', async () => {
    const { url } = await withApi(await serve(ANSWERING));
    const { json, headers } = await post(url + ACQUIRE, MINIMAL);
    expect(json).toMatchObject({ granted: { token: String(TOKEN), minHoldMs: 0 } });
    expect(headers).toMatchObject({ 'cache-control': 'no-store', 'x-content-type-options': 'nosniff' });
    expect((await post(url + STATUS, '')).json).toMatchObject({ role: 'ROLE_FOLLOWER', peers: [] });
  });

  it.each([
    ['names as in the proto file', '{"domain":"a","holder":"b","ttl_ms":9000}', 'application/json'],
    ['a quoted number and null', '{"domain":"a","holder":"b","ttlMs":"9000","metadata":null}', 'application/json'],
    ['a byte order mark and CRLF', '\ufeff{"domain":"a",\r\n"holder":"b","ttlMs":9e3}\r\n', 'application/json'],
    ['a charset', '{"domain":"a","holder":"b","ttlMs":9000}', 'Application/JSON; charset=UTF-8'],
  ])('may have %s', async (_, body, type) => {
    const { url, events } = await withApi(await serve(ANSWERING));
    expect((await post(url + ACQUIRE, body, { 'content-type': type })).status).toBe(200);
    expect(events[0]).toMatchObject({ call: { ...MINIMAL, ttlMs: 9_000 } });
  });

  it('counts no values inside a string', async () => {
    const { url } = await withApi(await serve(ANSWERING));
    const { json } = await post(url + ACQUIRE, { domain: 'a', holder: '\\"' + ',['.repeat(10_000) });
    expect(json?.['message']).toMatch(/^holder has 20002 bytes/);
  });

  it('keeps every metadata key', async () => {
    const { url, events } = await withApi(await serve(ANSWERING));
    await post(url + ACQUIRE, '{"domain":"a","holder":"b","metadata":{"__proto__":"x"}}');
    expect(events[0]).toMatchObject({ call: { metadata: [['__proto__', 'x']] } });
  });

  it.each([
    ['{domain: a}', /not JSON/],
    [Buffer.from('{"holder":"M\xfcller"}', 'latin1'), /not JSON in UTF-8/],
    ['[]', /AcquireRequest is an object with the fields domain, requestId/],
    ['null', /AcquireRequest is an object/],
    ['{"domain":"a","holder":"b","ttl":15}', /unknown field: "ttl".*ttlMs/],
    ['{"domain":"a","holder":"b","ttlMs":"15s"}', /ttlMs.*"15s"/],
    ['{"domain":"a","holder":"b","ttlMs":4294976296}', /ttlMs.*out of range/],
    ['{"domain":"a","holder":"\\ud800"}', /holder/],
    ['{"domain":"a//b","ttlMs":1}', /domain must be segments.*holder has 0 bytes.*ttlMs is 1/],
    ['{"domain":"a","holder":"b","ttl_ms":1,"waitMs":99999999}', /^(?=.*ttl_ms is 1)(?=.*waitMs is 9)/],
    ['{"domain":"a","holder":"b","metadata":[]}', /metadata: expected object/],
    ['{"domain":"a","holder":"b","metadata":["x"]}', /metadata: expected object/],
    [`{"metadata":${'['.repeat(100_000)}${']'.repeat(100_000)}}`, /more than 8192 JSON values/],
    [`{"metadata":[${'{},'.repeat(300_000)}{}]}`, /more than 8192 JSON values/],
    [`{"seenRevision":"${'9'.repeat(1_000_000)}"}`, /a string has more than 32768 bytes/],
  ])('is rejected with its cause (%#)', async (body, message) => {
    const { url, events, reported } = await withApi(await serve(ANSWERING));
    const { status, json, headers } = await post(url + ACQUIRE, body);
    expect([status, json?.['code'], headers['fencepost-reason']]).toEqual([400, 'invalid_argument', 'INVALID_REQUEST']);
    expect(json?.['message']).toMatch(message);
    expect([events, reported]).toEqual([[], []]);
  });

  it('may be the largest valid request', async () => {
    const { url, events } = await withApi(await serve(ANSWERING));
    const leases = Array.from({ length: 1_000 }, () => ({ domain: 'a'.repeat(255), token: String(TOKEN) }));
    expect((await post(`${url}/fencepost.v1.LeaseService/Renew`, JSON.stringify({ leases }, null, 4))).status).toBe(
      200,
    );
    expect(events[0]).toHaveProperty('call.leases.length', 1_000);
  });
});

describe('a request that is no call', () => {
  it.each([
    ['an unknown path', '/v1/acquire', JSON_TYPE, 'POST', 404, /the methods are.*LeaseService\/Acquire/],
    ['a bidirectional method', '/fencepost.v1.LeaseService/Pipeline', JSON_TYPE, 'POST', 404, /not served here/],
    ['GET', ACQUIRE, {}, 'GET', 405, /needs the HTTP method POST/],
    ['Brotli', ACQUIRE, { ...JSON_TYPE, 'content-encoding': 'br' }, 'POST', 501, /gzip or identity/],
    ['broken gzip', ACQUIRE, GZIP, 'POST', 400, /not valid gzip/],
    ['a timeout with a unit', ACQUIRE, { ...JSON_TYPE, 'connect-timeout-ms': '5s' }, 'POST', 400, /digits/],
    ['another version', ACQUIRE, { ...JSON_TYPE, 'connect-protocol-version': '2' }, 'POST', 400, /must be 1/],
    ['a watch without a type', '/fencepost.v1.LeaseService/Watch', {}, 'POST', 415, /connect\+json/],
  ])('is rejected for %s', async (_, path, headers, method, status, message) => {
    const { url, events } = await withApi(await serve(ANSWERING));
    const reply = await post(url + path, method === 'GET' ? '' : MINIMAL, headers, { method });
    expect([reply.status, reply.headers['fencepost-outcome'], events]).toEqual([status, 'not-done', []]);
    expect(reply.json?.['message']).toMatch(message);
  });
});

it('limits the size of a body after decompression', async () => {
  const { url } = await withApi(await serve(ANSWERING));
  const send = (bytes: number) => post(url + STATUS, gzipSync(' '.repeat(bytes)), GZIP);
  expect((await send(2 ** 20)).status).toBe(200);
  expect((await send(2 ** 20 + 1)).json?.['message']).toContain('more than 1048576 bytes after decompression');
});

it('parses a padded Content-Type in linear time', () => {
  const header = `a${' '.repeat(5_000_000)}b`;
  // A quadratic parser would need hours, and the test's own timeout cannot interrupt it.
  const parse = () => mediaTypeOf(`${header} ; charset=utf-8`) === header;
  expect(runInNewContext('parse()', { parse }, { timeout: 20_000 })).toBe(true);
});

describe('an Acquire with ?wait=true', () => {
  const WAITING = { ...MINIMAL, waitMs: 60_000 };
  const WAIT = `${ACQUIRE}?wait=true`;

  /** Reports the request as queued `polls` times, and then lets `last` respond. */
  async function queuedFor(polls: number, last: typeof ANSWERING) {
    const answer = ANSWERS.find((each) => each.type === 'acquire' && each.outcome.type === 'queued');
    let left = polls;
    return withApi(
      await serve((event, calls) => {
        if (answer === undefined || left-- <= 0) last(event, calls);
        else calls.answer(event.id, HEADER, { type: 'answer', answer, revision: HEADER.revision });
      }),
    );
  }

  it('repeats the same request until the grant, which a plain Acquire does not', async () => {
    const { url, events } = await queuedFor(3, ANSWERING);
    expect((await post(url + ACQUIRE, WAITING)).json).toHaveProperty('queued');
    expect((await post(url + WAIT, WAITING)).json).toHaveProperty('granted');
    const [, first, ...later] = events.flatMap((event) => (event.type === 'call' ? [event.call] : []));
    expect(later).toEqual([first, first]);
  });

  it('reports an unknown outcome for an error after the request was queued', async () => {
    const { url } = await queuedFor(1, ({ id }, calls) => {
      calls.answer(id, HEADER, { type: 'failure', failure: failure('OVERLOADED', 'busy') });
    });
    expect((await post(url + WAIT, WAITING)).headers['fencepost-outcome']).toBe('unknown');
  });

  it('stops when its client disconnects', async () => {
    const { url, events, calls } = await queuedFor(1, SILENT);
    const stop = new AbortController();
    const call = post(url + WAIT, WAITING, JSON_TYPE, { signal: stop.signal });
    await until('the second poll', () => events.length === 2);
    stop.abort();
    await expect(call).rejects.toThrow(/abort/);
    await until('the cancellation', () => calls.size === 0);
  });
});

describe('an open call', () => {
  it('is cancelled when its client disconnects', async () => {
    const { url, events, calls } = await withApi(await serve(SILENT));
    const stop = new AbortController();
    const call = connectCall(url, CALLS.acquire, { signal: stop.signal });
    await until('the call', () => calls.size === 1);
    stop.abort();
    await expect(call).rejects.toMatchObject({ code: Code.Canceled });
    await until('the cancellation', () => events.at(-1)?.type === 'cancel');
  });

  it('gets its deadline from Connect-Timeout-Ms', async () => {
    const { url, events } = await withApi(await serve(ANSWERING));
    await post(url + ACQUIRE, MINIMAL, { ...JSON_TYPE, 'connect-timeout-ms': '600000' });
    await post(url + ACQUIRE, MINIMAL, { ...JSON_TYPE, 'connect-timeout-ms': '9999999999' });
    const [limited, capped] = events.map((event) => (event.type === 'call' ? event.timeoutMs : 0));
    expect([Math.ceil((limited ?? 0) / 200_000), capped]).toEqual([3, 3_600_000]);
  });

  it('ends at its deadline with an unknown outcome', async () => {
    const { url, calls } = await withApi(await serve(SILENT));
    const { status, headers } = await post(url + ACQUIRE, MINIMAL, { ...JSON_TYPE, 'connect-timeout-ms': '20' });
    expect([status, headers['fencepost-reason'], headers['fencepost-outcome']]).toEqual([504, 'TIMED_OUT', 'unknown']);
    await until('the cancellation', () => calls.size === 0);
  });
});

it('serves the health check', async () => {
  const { url, server, reported } = await withApi(await serve(ANSWERING));
  const check = async (body: object) => (await post(`${url}/grpc.health.v1.Health/Check`, body)).json;
  expect(await check({})).toEqual({ status: 'NOT_SERVING' });
  const get = async () => (await post(`${url}/health`, '', {}, { method: 'GET' })).status;
  expect(await get()).toBe(503);
  server.setServing(true);
  expect(await get()).toBe(200);
  expect(await check({})).toEqual({ status: 'SERVING' });
  expect(await check({ service: 'other' })).toMatchObject({ code: 'not_found' });
  const malformed = await post(`${url}/grpc.health.v1.Health/Check`, Buffer.of(0x0a, 0xff, 0xff), {
    'content-type': 'application/proto',
  });
  expect([malformed.json?.['code'], reported]).toEqual(['invalid_argument', []]);
});

it('serves buf curl', async () => {
  const { url } = await withApi(await serve(ANSWERING));
  const { code, stdout, stderr } = await buf('curl', '--schema', 'proto', '-d', JSON.stringify(MINIMAL), url + ACQUIRE);
  expect({ code, stderr }).toEqual({ code: 0, stderr: '' });
  expect(JSON.parse(stdout)).toMatchObject({ granted: { token: String(TOKEN) } });
});
