import { describe, expect, test } from 'vitest';
import type { Call, GetCall } from '../../../src/base/api.js';
import type { Domain, NodeId } from '../../../src/base/ids.js';
import type { Revision } from '../../../src/base/revision.js';
import { Timeline } from '../../../src/client/clock.js';
import { AbortedError, type FencepostError } from '../../../src/client/errors.js';
import type { CallOutcome, OpenCall } from '../../../src/client/rpc/open-call.js';
import { Transport } from '../../../src/client/rpc/retry.js';
import type { Timers } from '../../../src/client/runtime.js';
import { domainAnswer } from '../../support/answers.js';
import {
  BASE,
  FakeNet,
  FakeTime,
  OTHER_INCARNATION,
  REFUSED,
  SILENT,
  successReply,
  errorReply,
  requestId,
} from '../world.js';

const ENDPOINTS = ['a:1', 'b:1', 'c:1'];
const GET: GetCall = { type: 'get', domain: 'd' as Domain, freshness: 'linearizable' };
const GOT = domainAnswer('d' as Domain);
const n = (name: string) => name as NodeId;

function setUp(endpoints = ENDPOINTS, earlyMs = 0) {
  const time = new FakeTime();
  const net = new FakeNet();
  const timeline = new Timeline(time.runtime.clocks);
  const timers: Timers = { set: (delayMs, fire) => time.runtime.timers.set(delayMs - earlyMs, fire) };
  const transport = new Transport(endpoints, { timeline, timers, random: () => time.randomValue, open: net.open });
  const tried = (): string[] => net.arrived.map((arrived) => arrived.endpoint);
  return { time, net, transport, tried };
}

async function finished<C extends Call>(time: FakeTime, open: OpenCall<C>, withinMs: number): Promise<CallOutcome<C>> {
  let outcome: CallOutcome<C> | undefined;
  const watch = open.result.then((result) => {
    outcome = result;
  });
  for (let ms = 0; ms < withinMs && outcome === undefined; ms += 10) await time.run(10);
  if (outcome === undefined) throw new Error(`the call was not over within ${withinMs} ms`);
  await watch;
  return outcome;
}

function errorOf(outcome: CallOutcome<Call>): FencepostError {
  if (outcome.type !== 'failed') throw new Error('the call succeeded');
  return outcome.error;
}

describe('choice of the endpoint', () => {
  test('moves to the next endpoint at once after a connection failure', async () => {
    const { time, net, transport, tried } = setUp();
    net.respond = ({ endpoint }) => (endpoint === 'a:1' ? SILENT : successReply(GOT));
    const outcome = await finished(time, transport.call(GET, 30_000), 100);
    expect(outcome.type).toBe('answer');
    expect(tried()).toEqual(['a:1', 'b:1']);
  });

  test('waits only a second for an unresponsive endpoint, and dates the response from the second send', async () => {
    const { time, net, transport, tried } = setUp();
    net.respond = ({ endpoint }) => (endpoint === 'a:1' ? undefined : successReply(GOT));
    const startMs = time.reading.monotonicMs;
    const outcome = await finished(time, transport.call(GET, 30_000), 1_500);
    expect(outcome.type === 'answer' && outcome.sentAt.monotonicMs - startMs).toBeGreaterThanOrEqual(1_000);
    expect(tried()).toEqual(['a:1', 'b:1']);
  });

  test('skips an unresponsive endpoint in the next calls, and tries it again later', async () => {
    const { time, net, transport, tried } = setUp(['a:1', 'b:1']);
    net.respond = ({ endpoint }) =>
      endpoint === 'a:1' ? SILENT : successReply(GOT, { node: n('n2'), leader: undefined });
    await finished(time, transport.call(GET, 30_000), 100);
    await finished(time, transport.call(GET, 30_000), 100);
    expect(tried()).toEqual(['a:1', 'b:1', 'b:1']);
    net.respond = ({ endpoint }) =>
      endpoint === 'b:1' ? SILENT : successReply(GOT, { node: n('n1'), leader: undefined });
    await time.run(600);
    const outcome = await finished(time, transport.call(GET, 30_000), 100);
    expect(outcome.type).toBe('answer');
    expect(tried().slice(3)).toEqual(['b:1', 'a:1']);
  });

  test('goes directly to the leader once its endpoint is known', async () => {
    const { time, net, transport, tried } = setUp();
    net.respond = ({ endpoint }) => successReply(GOT, { node: n(endpoint), leader: n('c:1') });
    for (let n = 0; n < 5; n++) await finished(time, transport.call(GET, 30_000), 100);
    // Each endpoint is asked for its name once, until the leader is found.
    expect(tried()).toEqual(['a:1', 'b:1', 'c:1', 'c:1', 'c:1']);
  });

  test('skips a leader that does not respond', async () => {
    const { time, net, transport, tried } = setUp();
    net.respond = ({ endpoint }) => successReply(GOT, { node: n(endpoint), leader: n('a:1') });
    await finished(time, transport.call(GET, 30_000), 100);
    net.respond = ({ endpoint }) =>
      endpoint === 'a:1' ? undefined : successReply(GOT, { node: n(endpoint), leader: n(endpoint) });
    await finished(time, transport.call(GET, 30_000), 1_500);
    await finished(time, transport.call(GET, 30_000), 100);
    expect(tried()).toEqual(['a:1', 'a:1', 'b:1', 'b:1']);
  });
});

describe('the error table', () => {
  test.each(['NO_LEADER', 'LEADER_CHANGED', 'SHUTTING_DOWN', 'TOO_MANY_HELD_CALLS', 'NOT_FORMED'] as const)(
    '%s is retried on another node with the same request id',
    async (reason) => {
      const { time, net, transport, tried } = setUp();
      net.respond = ({ endpoint }) =>
        endpoint === 'a:1' ? errorReply(reason, { retryDelayMs: 50 }) : successReply({ type: 'withdraw' });
      const outcome = await finished(
        time,
        transport.call({ type: 'withdraw', domain: GET.domain, requestId: requestId(9) }, 30_000),
        200,
      );
      expect(outcome.type).toBe('answer');
      expect(tried()).toEqual(['a:1', 'b:1']);
      expect(net.of('withdraw').map((arrived) => arrived.call.requestId)).toEqual([requestId(9), requestId(9)]);
    },
  );

  test('OVERLOADED is retried on the same node after the requested delay', async () => {
    const { time, net, transport, tried } = setUp(['a:1']);
    let times = 0;
    net.respond = () => (++times === 1 ? errorReply('OVERLOADED', { retryDelayMs: 400 }) : successReply(GOT));
    const open = transport.call(GET, 30_000);
    await time.run(250);
    expect(tried()).toEqual(['a:1']);
    expect((await finished(time, open, 300)).type).toBe('answer');
  });

  test.each(['INVALID_REQUEST', 'REQUEST_ID_REUSED', 'INTERNAL'] as const)('%s is not retried', async (reason) => {
    const { time, net, transport, tried } = setUp();
    net.respond = () => errorReply(reason);
    const outcome = await finished(time, transport.call(GET, 30_000), 50);
    expect(errorOf(outcome).code).toBe(reason);
    expect(tried()).toHaveLength(1);
  });

  test("an operator's call is retried only if it certainly had no effect", async () => {
    const { time, net, transport, tried } = setUp();
    const call = { type: 'forceRelease', domain: GET.domain, token: 5 as Revision, note: 'x' } as const;
    net.respond = () => SILENT;
    const first = errorOf(await finished(time, transport.call(call, 30_000), 50));
    expect(first).toMatchObject({ code: 'UNREACHABLE', outcome: 'unknown' });
    expect(tried()).toHaveLength(1);
    net.respond = ({ endpoint }) =>
      endpoint === 'c:1'
        ? successReply({ type: 'forceRelease', released: true, currentToken: 0 as Revision })
        : errorReply('NO_LEADER', { outcome: 'not-done' });
    expect((await finished(time, transport.call(call, 30_000), 500)).type).toBe('answer');
  });

  test('a call that cannot be repeated waits for a slow node until its own timeout', async () => {
    const { time, net, transport } = setUp();
    const open = transport.call({ type: 'forceRelease', domain: GET.domain, token: 5 as Revision, note: 'x' }, 30_000);
    await time.run(20_000);
    net.arrived[0]?.reply(successReply({ type: 'forceRelease', released: true, currentToken: 0 as Revision }));
    expect((await finished(time, open, 50)).type).toBe('answer');
  });

  test('any call that reached no node is retried and is not-done, and the error names each endpoint', async () => {
    const { time, net, transport, tried } = setUp();
    net.respond = () => REFUSED;
    const call = { type: 'forceRelease', domain: GET.domain, token: 5 as Revision, note: 'x' } as const;
    const error = errorOf(await finished(time, transport.call(call, 2_000), 2_100));
    expect(error).toMatchObject({
      code: 'UNREACHABLE',
      outcome: 'not-done',
      message: 'no node responded (a:1: connection refused; b:1: connection refused; c:1: connection refused)',
    });
    expect(tried().length).toBeGreaterThan(3);
    expect(errorOf(await finished(time, transport.once(GET, 100, 'b:1'), 50))).toMatchObject({
      outcome: 'not-done',
      message: 'b:1: connection refused',
    });
  });

  test('one attempt with an unknown outcome makes the outcome of the whole call unknown', async () => {
    const { time, net, transport } = setUp();
    let times = 0;
    net.respond = () => (++times === 1 ? SILENT : errorReply('INVALID_REQUEST'));
    const error = errorOf(await finished(time, transport.call(GET, 30_000), 200));
    expect(error).toMatchObject({ code: 'INVALID_REQUEST', outcome: 'unknown' });
  });
});

describe('deadlines', () => {
  test('a call ends at its deadline with UNREACHABLE when no endpoint responds', async () => {
    const { time, net, transport, tried } = setUp();
    const startMs = time.reading.monotonicMs;
    const outcome = await finished(time, transport.call(GET, 5_000), 6_000);
    expect(errorOf(outcome)).toMatchObject({ code: 'UNREACHABLE', outcome: 'unknown', retryable: true });
    expect(time.reading.monotonicMs - startMs).toBeLessThanOrEqual(5_020);
    expect(new Set(tried())).toEqual(new Set(ENDPOINTS));
    expect(net.arrived.every((arrived) => arrived.timeoutMs <= 5_000)).toBe(true);
  });

  test.each([1_000, 2_000, 2_990, 3_050, 5_000, 10_000])(
    'a call reports NO_LEADER and not-done when nodes respond so just before each attempt times out (%s ms)',
    async (timeoutMs) => {
      // The timers fire slightly early, as `setTimeout` may.
      const { time, net, transport } = setUp(ENDPOINTS, 0.6);
      net.respond = (arrived) => {
        const { timeoutMs: limitMs } = arrived;
        if (limitMs < 20) return undefined;
        time.runtime.timers.set(limitMs - Math.min(50, limitMs / 4), () => {
          arrived.reply(errorReply('NO_LEADER', { outcome: 'not-done', retryDelayMs: 200 }));
        });
        return undefined;
      };
      const startMs = time.reading.monotonicMs;
      const error = errorOf(await finished(time, transport.call(GET, timeoutMs), timeoutMs + 100));
      expect(error).toMatchObject({ code: 'NO_LEADER', outcome: 'not-done' });
      expect(time.reading.monotonicMs - startMs).toBeLessThanOrEqual(timeoutMs + 10);
      expect(Math.min(...net.arrived.map((arrived) => arrived.timeoutMs))).toBeGreaterThanOrEqual(150);
    },
  );

  test("an attempt that the deadline cuts short does not hide the node's earlier error", async () => {
    const { time, net, transport } = setUp(['a:1']);
    let times = 0;
    net.respond = () => (++times === 1 ? errorReply('NO_LEADER', { outcome: 'not-done' }) : undefined);
    const error = errorOf(await finished(time, transport.call(GET, 500), 600));
    expect(error.code).toBe('NO_LEADER');
    expect(error.message).toContain('said NO_LEADER');
    expect(error.outcome).toBe('unknown');
  });

  test("a node's error is dropped when no node has responded since", async () => {
    const { time, net, transport } = setUp();
    let times = 0;
    net.respond = () => (++times === 1 ? errorReply('NO_LEADER') : SILENT);
    expect(errorOf(await finished(time, transport.call(GET, 5_000), 6_000)).code).toBe('UNREACHABLE');
    times = 0;
    net.respond = ({ endpoint }) => (endpoint === 'a:1' ? errorReply('NO_LEADER') : SILENT);
    expect(errorOf(await finished(time, transport.call(GET, 5_000), 6_000)).code).toBe('NO_LEADER');
  });

  test('a call with almost no time makes one attempt, and reports a timeout of 1 ms, not 0', async () => {
    const { time, net, transport } = setUp();
    const error = errorOf(await finished(time, transport.call(GET, 0.2), 50));
    expect(error.message).toContain('no response within 1 ms');
    expect(net.arrived).toHaveLength(1);
  });

  test('attempt timeouts double while no node responds, so that a slow cluster is not flooded', async () => {
    const { time, net, transport } = setUp();
    const open = transport.call(GET, 30_000);
    await time.run(31_000);
    await open.result;
    expect(net.arrived.slice(0, 4).map((arrived) => arrived.timeoutMs)).toEqual([1_000, 2_000, 4_000, 8_000]);
  });

  test('failing connections do not cause a busy loop', async () => {
    const { time, net, transport, tried } = setUp();
    net.respond = () => SILENT;
    const open = transport.call(GET, 10_000);
    await time.run(10_100);
    await open.result;
    expect(tried().length).toBeLessThan(150);
    expect(tried().length).toBeGreaterThan(20);
  });

  test('a cancelled call ends at once, and its late response is ignored', async () => {
    const { time, net, transport } = setUp();
    const open = transport.call(GET, 30_000);
    await time.run(10);
    open.cancel(new AbortedError('enough'));
    net.last('get').reply(successReply(GOT));
    expect(errorOf(await open.result).code).toBe('ABORTED');
    expect(time.timers).toBe(0);
  });

  test('close ends calls in flight with CLOSED, rejects new ones and leaves no timer', async () => {
    const { time, net, transport } = setUp();
    const open = transport.call(GET, 30_000);
    await time.run(10);
    transport.close();
    expect(errorOf(await open.result).code).toBe('CLOSED');
    expect(errorOf(await transport.call(GET, 30_000).result).code).toBe('CLOSED');
    expect(net.closed).toEqual(ENDPOINTS);
    expect(time.timers).toBe(0);
  });
});

describe('OLD_CLUSTER', () => {
  test('a response from another incarnation with a lower revision is ignored for the next endpoint', async () => {
    const { time, net, transport, tried } = setUp();
    net.respond = () => successReply(GOT);
    await finished(time, transport.call(GET, 30_000), 50);
    net.respond = ({ endpoint }) =>
      endpoint === 'a:1'
        ? successReply(GOT, { incarnation: OTHER_INCARNATION, revision: BASE as Revision })
        : successReply(GOT, { node: n('n2'), revision: (BASE + 20) as Revision });
    const outcome = await finished(time, transport.call(GET, 30_000), 200);
    expect(outcome.type === 'answer' && outcome.header?.node).toBe('n2');
    expect(tried()).toEqual(['a:1', 'a:1', 'b:1']);
    expect(transport.seenRevision).toBe(BASE + 20);
  });

  test('is reported when every endpoint belongs to an older incarnation', async () => {
    const { time, net, transport } = setUp();
    net.respond = () => successReply(GOT);
    await finished(time, transport.call(GET, 30_000), 50);
    net.respond = () => successReply(GOT, { incarnation: OTHER_INCARNATION, revision: BASE as Revision });
    const error = errorOf(await finished(time, transport.call(GET, 30_000), 2_000));
    expect(error.code).toBe('OLD_CLUSTER');
    expect(error.message).toContain(OTHER_INCARNATION);
  });

  test('is reported for the first incarnation once another one with a higher revision has responded', async () => {
    const { time, net, transport } = setUp(['a:1']);
    net.respond = () => successReply(GOT);
    await finished(time, transport.call(GET, 30_000), 50);
    net.respond = () => successReply(GOT, { incarnation: OTHER_INCARNATION, revision: (BASE + 1_000) as Revision });
    expect((await finished(time, transport.call(GET, 30_000), 50)).type).toBe('answer');
    net.respond = () => successReply(GOT, { revision: (BASE + 999) as Revision });
    expect(errorOf(await finished(time, transport.call(GET, 30_000), 50)).code).toBe('OLD_CLUSTER');
  });
});

describe('in a large fleet', () => {
  test.for([
    [0, ['a:1', 'b:1']],
    [2_000, ['a:1', 'a:1']],
  ] as const)('a pace of %d ms decides whether a client looks for the leader', async ([paceMs, expected]) => {
    const { time, net, transport, tried } = setUp();
    net.respond = () => successReply(GOT, { leader: n('n2'), paceMs });
    await finished(time, transport.call(GET, 1_000), 100);
    await finished(time, transport.call(GET, 1_000), 100);
    expect(tried()).toEqual(expected);
  });

  test.for([
    { failsAtMs: 1_000, delayMs: 4_500 },
    { failsAtMs: 9_000, delayMs: 1_000 },
  ])('a poll that fails after $failsAtMs ms is retried within its slack and its timeout', async (row) => {
    const { time, net, transport } = setUp();
    time.randomValue = 0.5;
    transport.call(GET, 30_000, { pollMs: 4_000, slackMs: 6_000 });
    await time.run(row.failsAtMs);
    net.last('get').reply(SILENT);
    await time.run(row.delayMs - 1);
    expect(net.arrived).toHaveLength(1);
    await time.run(1);
    expect(net.arrived.map(({ timeoutMs }) => timeoutMs)).toEqual([10_000, 7_000]);
  });
});
