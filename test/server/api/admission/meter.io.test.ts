/** Each call must be counted exactly once, also if it never reaches the replica. */
import { Registry } from '@prometheus-io/client';
import { afterEach, expect, it } from 'vitest';
import { failure } from '../../../../src/base/errors.js';
import { createLog } from '../../../../src/server/log/log.js';
import { createCallMeter } from '../../../../src/server/monitoring/metrics/calls.js';
import { CallTable } from '../../../../src/server/api/admission/call-table.js';
import { createClientServer } from '../../../../src/server/api/client-server.js';
import { WATCH_METHOD } from '../../../../src/wire/public/watch.js';
import { poolOf } from '../../../support/pools.js';
import { samplesOf } from '../../../support/samples.js';
import { until } from '../../../support/until.js';
import { ACQUIRE, JSON_TYPE, post } from '../http/kit.js';
import { ANSWERING, atEnd, CALLS, clientOf, contextOf, endAll, HEADER, REQUEST_ID, sendCall } from '../kit.js';
import { acquireOf, releaseOf, renewOf, StockStream } from '../pipeline/kit.js';

afterEach(endAll);

/** A server that fails each release, never responds to a renewal, and responds to all else. */
async function metered() {
  const registry = new Registry();
  const lines: string[] = [];
  const log = createLog('debug', {}, { write: (line) => lines.push(line) });
  const calls = new CallTable();
  const context = { ...contextOf(calls), meter: createCallMeter(registry, log) };
  const server = createClientServer('127.0.0.1:0', poolOf('client'), context, () => undefined);
  calls.attach((event) => {
    if (event.type !== 'call' || event.call.type === 'renew') return;
    setImmediate(() => {
      const busy = failure('OVERLOADED', `request ${REQUEST_ID} is one too many`);
      if (event.call.type === 'release') calls.answer(event.id, HEADER, { type: 'failure', failure: busy });
      else ANSWERING(event, calls);
    });
  });
  const address = `127.0.0.1:${await server.listen()}`;
  atEnd(() => server.close(0));
  /** Returns the counts above 0, by their label values. */
  const counts = async (metric = 'rpc_calls_total') =>
    Object.fromEntries(
      Object.entries(samplesOf(await registry.metrics()))
        .filter(([name, value]) => name.startsWith(`${metric}{`) && value !== 0)
        .map(([name, value]) => [[...name.matchAll(/"(.*?)"/g)].map(([, label]) => label).join(' '), value]),
    );
  return {
    server,
    watches: context.watches,
    address,
    calls,
    counts,
    logged: () => log.flush().then(() => lines.join('')),
  };
}

it('unary calls are counted by result, and an acquire that may wait is timed apart', async () => {
  const { address, calls, counts, logged } = await metered();
  const client = clientOf(address);
  const { acquire, release, renew } = CALLS;
  for (const call of [acquire, { ...acquire, waitMs: 0 }, { ...acquire, ttlMs: 1, waitMs: 0 }, release])
    await sendCall(client, call);
  let cancel = (): void => undefined;
  const renewing = sendCall(client, renew, {}, (call) => (cancel = call.cancel.bind(call)));
  await until('the renewal', () => calls.size === 1);
  cancel();
  await renewing;
  await until('its cancellation', () => calls.size === 0);
  expect(await counts()).toEqual({
    'Acquire unary OK': 2,
    'Acquire unary INVALID_REQUEST': 1,
    'Release unary OVERLOADED': 1,
    'Renew unary CANCELLED': 1,
  });
  expect(await counts('rpc_seconds_count')).toEqual({
    'Acquire unary true': 1,
    'Acquire unary false': 2,
    'Release unary false': 1,
  });
  expect(await logged()).toContain('"reason":"OVERLOADED","error":"request (hidden) is one too many"');
});

it('pipeline operations are counted one by one, and streams while they are open and when they end', async () => {
  const { address, counts } = await metered();
  const stream = new StockStream(address);
  stream.send([1, acquireOf('a')], [2, acquireOf('')], [3, releaseOf('b')], [4, renewOf('c')]);
  await stream.until(3);
  expect(await counts('rpc_streams')).toEqual({ Pipeline: 1 });
  stream.raw.cancel();
  const finished = new StockStream(address);
  finished.raw.end();
  await finished.ended();
  const asIs = (bytes: Buffer) => bytes;
  const watch = clientOf(address).makeServerStreamRequest(WATCH_METHOD.path, asIs, asIs, Buffer.alloc(0));
  await new Promise((resolve) => watch.on('error', resolve));
  await until('the streams to end', async () => Object.keys(await counts('rpc_streams')).length === 0);
  expect(await counts()).toEqual({
    'Acquire pipeline OK': 1,
    'Acquire pipeline INVALID_REQUEST': 1,
    'Release pipeline OVERLOADED': 1,
    'Renew pipeline CANCELLED': 1,
    'Pipeline stream CANCELLED': 1,
    'Pipeline stream OK': 1,
    'Watch stream NOT_FORMED': 1,
  });
  expect(await counts('rpc_seconds_count')).toEqual({ 'Acquire pipeline false': 1, 'Release pipeline false': 1 });
});

it('the API port counts its calls alike, also a watch that the port itself ends', async () => {
  const { server, watches, counts } = await metered();
  watches.attach(() => undefined);
  const port = await server.serveApi({ address: '127.0.0.1:0', hosts: [], pages: new Map() }).listen();
  const url = `http://127.0.0.1:${port}`;
  await post(url + ACQUIRE, { domain: 'a', holder: 'b' });
  await post(url + WATCH_METHOD.path, {}, { ...JSON_TYPE, 'connect-timeout-ms': 1 });
  await until('the watch to end', () => watches.size === 0);
  expect(await counts()).toEqual({ 'Acquire unary OK': 1, 'Watch stream TIMED_OUT': 1 });
});
