import { connect } from 'node:http2';
import { once } from 'node:events';
import { afterEach, expect, it } from 'vitest';
import { dismissGradually } from '../../../src/server/admission/dismissal.js';
import { FakeTime } from '../../client/world.js';
import { until } from '../../support/until.js';
import { answerTo, CALLS, clientOf, endAll, HEADER, sendCall, serve, SILENT } from '../kit.js';
import { renewOf, StockStream } from '../pipeline/kit.js';

afterEach(endAll);

function dismissalOf(count: number, paceMs: number) {
  const time = new FakeTime();
  const nowMs = (): number => time.reading.monotonicMs;
  const seen = { dismissed: 0, done: 0 };
  const connections = Array.from({ length: count }, () => ({ dismiss: () => seen.dismissed++ }));
  const after = (ms: number, fire: () => void) => time.runtime.timers.set(ms, fire);
  dismissGradually(connections, paceMs, { nowMs, unixMs: nowMs, after }, () => seen.done++);
  return { time, seen };
}

it('a large fleet leaves evenly, and a stalled node does not take longer', async () => {
  const { time, seen } = dismissalOf(5_000, 20_000);
  await time.run(2_450);
  expect(seen).toEqual({ dismissed: 2_500, done: 0 });
  time.stall(2_500);
  await time.run(1);
  expect(seen).toEqual({ dismissed: 5_000, done: 1 });
});

it('the one connection of a proxy causes no wait', () => {
  expect(dismissalOf(1, 20_000).seen).toEqual({ dismissed: 1, done: 1 });
});

it('a dismissal ends polls and watches, closes idle connections, and lets short calls finish', async () => {
  const { server, address, calls, watches } = await serve(SILENT);
  const apiPort = await server.serveApi({ address: '127.0.0.1:0', hosts: [], pages: new Map() }).listen();
  const idle = connect(`http://${address}`);
  await once(idle, 'remoteSettings');
  const stream = new StockStream(address);
  stream.send([1, renewOf('other')]);
  await until('the renewal', () => calls.size === 1);
  stream.send([2, CALLS.acquire]);
  const poll = sendCall(clientOf(address), CALLS.acquire);
  const request = { method: 'POST', headers: { 'content-type': 'application/json' }, body: '{}' };
  const watch = fetch(`http://127.0.0.1:${apiPort}/fencepost.v1.LeaseService/Watch`, request);
  await until('the open calls', () => calls.size === 3 && watches.size === 1);

  await Promise.all([once(idle, 'goaway'), new Promise<void>(server.dismissClients.bind(server))]);
  expect(await poll).toMatchObject({ error: { code: 14, details: expect.stringContaining('stopping') as unknown } });
  expect(await (await watch).text()).toContain('stopping');
  expect(await sendCall(clientOf(address), CALLS.get)).toMatchObject({ error: { code: 14 } });
  calls.answer(1, HEADER, { type: 'answer', answer: answerTo(CALLS.renew), revision: HEADER.revision });
  expect(await stream.until(2)).toMatchObject([
    { id: 2, failure: { reason: 'SHUTTING_DOWN' } },
    { id: 1, type: 'answer' },
  ]);
  expect([(await stream.ended()).code, calls.size, watches.size]).toEqual([0, 0, 0]);
});
