import { connect } from 'node:http2';
import { once } from 'node:events';
import { afterEach, expect, it } from 'vitest';
import { dismissGradually } from '../../../../src/server/api/admission/dismissal.js';
import { FakeTime } from '../../../client/world.js';
import { until } from '../../../support/until.js';
import { answerTo, CALLS, clientOf, endAll, HEADER, sendCall, serve, SILENT } from '../kit.js';
import { renewOf, StockStream } from '../pipeline/kit.js';

afterEach(endAll);

function dismissalOf(counts: { holders: number; others: number }, usesTls = false) {
  const time = new FakeTime();
  const nowMs = (): number => time.reading.monotonicMs;
  const seen = { holders: 0, others: 0, done: 0 };
  const all = (kind: keyof typeof counts) =>
    Array.from({ length: counts[kind] }, () => ({ dismiss: () => seen[kind]++ }));
  const after = (ms: number, fire: () => void) => time.runtime.timers.set(ms, fire);
  const clients = { holders: all('holders'), others: all('others'), usesTls };
  dismissGradually(clients, { nowMs, unixMs: nowMs, after }, () => seen.done++);
  return { time, seen };
}

it('the holders leave first, and the others follow faster', async () => {
  const { time, seen } = dismissalOf({ holders: 1_000, others: 2_000 });
  await time.run(2_000);
  expect(seen).toEqual({ holders: 401, others: 0, done: 0 });
  await time.run(5_000);
  expect(seen).toEqual({ holders: 1_000, others: 2_000, done: 1 });
});

it.each([
  { pace: 'at a quarter of the rate', holders: 200, others: 400, afterTwoSeconds: 101 },
  { pace: 'as slowly as the time limit allows', holders: 1_000, others: 2_000, afterTwoSeconds: 201 },
  { pace: 'no faster than without TLS', holders: 2_900, others: 0, afterTwoSeconds: 401 },
])('with TLS, $holders holders leave $pace', async ({ holders, others, afterTwoSeconds }) => {
  const { time, seen } = dismissalOf({ holders, others }, true);
  await time.run(2_000);
  expect(seen).toEqual({ holders: afterTwoSeconds, others: 0, done: 0 });
  await time.run(13_000);
  expect(seen).toEqual({ holders, others, done: 1 });
});

it('a stalled node neither catches up in one burst nor exceeds the time limit', async () => {
  const { time, seen } = dismissalOf({ holders: 1_000, others: 0 });
  time.stall(15_000);
  await time.run(1_000);
  expect(seen).toEqual({ holders: 42, others: 0, done: 1 });
});

it('the one connection of a proxy causes no wait', () => {
  expect(dismissalOf({ holders: 1, others: 0 }).seen).toEqual({ holders: 1, others: 0, done: 1 });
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
