import { createHash } from 'node:crypto';
import { expect, it } from 'vitest';
import type { EndedView } from '../../../src/base/api.js';
import { CRASH_END, type LifelineCall } from '../../../src/base/lifeline.js';
import { createClient } from '../../../src/client/client.js';
import type { OpenLifeline } from '../../../src/client/lifeline/attempts.js';
import { foreignStatus, type Reply } from '../../../src/client/rpc/channel.js';
import type { WatchEnd } from '../../../src/client/watch/channel.js';
import { FakeWatches } from '../watch/world.js';
import {
  errorReply,
  FakeNet,
  FakeTime,
  grantEverything,
  header,
  REFUSED,
  settle,
  SILENT,
  successReply,
} from '../world.js';

const TERMS = { ttlMs: 900_000, crashGraceMs: 1_000 };
const UNIMPLEMENTED = foreignStatus('unknownMethod', 'no such method');

function world() {
  const [time, net] = [new FakeTime(), new FakeNet()];
  const grant = grantEverything();
  net.respond = (arrived) => {
    const reply = grant(arrived);
    if (reply.type === 'answer' && reply.answer.type === 'acquire' && reply.answer.outcome.type === 'granted')
      Object.assign(reply.answer.outcome.lease, { crashGraceMs: TERMS.crashGraceMs });
    return reply;
  };
  const attempts: (LifelineCall & { endpoint: string; closed: boolean; listener: Parameters<OpenLifeline>[2] })[] = [];
  let latest: Parameters<OpenLifeline>[2];
  const open: OpenLifeline = (endpoint, call, listener) => {
    const attempt = { ...call, endpoint, closed: false, listener };
    attempts.push(attempt);
    latest = listener;
    return { pause: () => undefined, resume: () => undefined, close: () => (attempt.closed = true) };
  };
  const warnings: string[] = [];
  const runtime = { ...time.runtime, warn: (line: string) => warnings.push(line) };
  const client = createClient({ endpoints: ['c:1', 'a:1', 'b:1'] }, runtime, {
    open: net.open,
    openWatch: new FakeWatches().open,
    openLifeline: open,
  });
  const confirm = (paceMs = 0) => {
    latest.message({ header: header({ paceMs }) });
    return settle();
  };
  /** Checks that `count` rises after exactly `ms`. */
  const expectAfter = async (ms: number, count = () => attempts.length) => {
    const before = count();
    if (ms > 0) await time.run(ms - 1);
    expect(count()).toBe(before);
    await time.run(Math.min(ms, 1));
    expect(count()).toBe(before + 1);
  };
  const expectRetry = (reply: Reply, ms: number) => {
    latest.end(reply as WatchEnd);
    return expectAfter(ms);
  };
  const hold = async () => (await Promise.all([client.acquire('a', TERMS), confirm()]))[0];
  return { time, net, client, attempts, warnings, confirm, expectAfter, expectRetry, hold };
}

it('only leases with the option share one lifeline, which avoids the leader', async () => {
  const { client, net, attempts, hold } = world();
  await client.acquire('plain');
  expect(attempts).toEqual([]);
  await hold();
  await client.acquire('b', TERMS);
  const route = createHash('sha256').update('a:1,b:1,c:1').digest('hex');
  expect(attempts).toMatchObject([{ endpoint: 'a:1', route, number: 1, resumed: false }]);
  expect(net.of('acquire').map(({ call }) => call.lifelineId)).toEqual([undefined, attempts[0]?.id, attempts[0]?.id]);
});

it('all leases of a worker get the grace', async () => {
  const { client, net, time } = world();
  const { respond } = net;
  net.respond = (arrived) =>
    arrived.call.type === 'list' ? successReply({ type: 'list', domains: [], next: '' }) : respond(arrived);
  client.group('g', { shards: 1, ...TERMS }, () => undefined).catch(() => undefined);
  await time.run(1_000);
  expect(new Set(net.of('acquire').map(({ call }) => call.crashGraceMs))).toEqual(new Set([1_000]));
});

it('an acquire waits 1 s for the first attempt, which gets 3 s, and an open stream gets 25 s', async () => {
  const { client, net, confirm, expectAfter } = world();
  await expect(client.acquire('a', { ...TERMS, signal: AbortSignal.abort() })).rejects.toThrow('aborted');
  client.acquire('a', TERMS).catch(() => undefined);
  await expectAfter(1_000, () => net.of('acquire').length);
  await expectAfter(2_000 + 125);
  await expectAfter(3_000 + 250);
  await confirm();
  await expectAfter(25_000);
});

it('closes only the attempts before a confirmed one, and waits at four', async () => {
  const { time, attempts, warnings, hold, confirm } = world();
  const open = () => attempts.filter(({ closed }) => !closed).map(({ number }) => number);
  await hold();
  await time.run(120_000);
  expect(open()).toEqual([1, 2, 3, 4]);
  attempts[1]?.listener.message({ header: header() });
  await settle();
  expect(open()).toEqual([2, 3, 4, 5]);
  attempts[2]?.listener.end(SILENT as WatchEnd);
  await time.run(60_000);
  expect(open()).toEqual([2, 4, 5, 6]);
  await confirm();
  await time.run(20_000);
  expect([open(), warnings]).toEqual([[6], [expect.stringContaining('proxy buffers')]]);
});

it('backs off and warns behind a proxy that delivers a stream only at its end', async () => {
  const { client, attempts, warnings, expectAfter } = world();
  client.acquire('a', TERMS).catch(() => undefined);
  for (const backoffMs of [125, 250, 500, 1_000, 2_000]) {
    await expectAfter(3_000 + backoffMs);
    attempts.at(-2)?.listener.message({ header: header() });
    attempts.at(-2)?.listener.end(errorReply('REQUEST_ID_REUSED') as WatchEnd);
  }
  expect(warnings).toEqual([expect.stringContaining('proxy buffers')]);
});

it('a GOAWAY causes no jeopardy, unless the old stream breaks before the next is confirmed', async () => {
  const { net, attempts, hold, expectAfter } = world();
  const lease = await hold();
  attempts[0]?.listener.draining?.();
  await expectAfter(0);
  expect([lease.state, attempts[0]?.closed]).toEqual(['held', false]);
  attempts[0]?.listener.end(SILENT as WatchEnd);
  await settle();
  expect(lease.state).toBe('jeopardy');
  await expectAfter(200, () => net.of('renew').length);
});

it('backs off from a proxy that sends GOAWAY after every request', async () => {
  const { client, attempts, confirm, expectAfter } = world();
  client.acquire('a', TERMS).catch(() => undefined);
  for (const backoffMs of [125, 250, 500]) {
    attempts.at(-1)?.listener.draining?.();
    await confirm();
    await expectAfter(backoffMs);
  }
});

it('closes 30 s after the last lease, and starts again with a new id', async () => {
  const { time, attempts, hold, confirm, expectAfter } = world();
  await (await hold()).release();
  await time.run(20_000);
  await confirm();
  await expectAfter(10_000, () => attempts.filter(({ closed }) => closed).length);
  expect(time.timers).toBe(0);
  await hold();
  expect([attempts[1]?.number, attempts[1]?.id === attempts[0]?.id]).toEqual([1, false]);
});

it('outlasts the releases of a close', async () => {
  const { client, time, net, attempts, hold } = world();
  await hold();
  net.respond = () => undefined;
  const closing = client.close();
  await time.run(100);
  expect(attempts[0]?.closed).toBe(false);
  net.last('release').reply(successReply({ type: 'release', released: true, ended: undefined }));
  await closing;
  expect([attempts[0]?.closed, time.timers]).toEqual([true, 0]);
});

it.for([
  { brokenMs: 500, renewals: 1 },
  { brokenMs: 501, renewals: 2 },
])('resumes and renews after a break: %j', async ({ brokenMs, renewals }) => {
  const { client, time, net, attempts, hold, confirm, expectAfter, expectRetry } = world();
  const [lease, plain] = [await hold(), await client.acquire('plain')];
  await expectRetry(SILENT, 0);
  await expectRetry(UNIMPLEMENTED, 125);
  expect([lease.state, plain.state]).toEqual(['jeopardy', 'held']);
  await expectAfter(75, () => net.of('renew').length);
  await time.run(brokenMs - 200);
  await confirm();
  expect([lease.state, net.of('renew').length]).toEqual(['held', renewals]);
  await expectRetry(errorReply('SHUTTING_DOWN'), 125);
  expect(attempts.map(({ endpoint, resumed }) => `${endpoint} ${resumed}`)).toEqual([
    'c:1 false',
    'a:1 true',
    'b:1 true',
    'c:1 false',
  ]);
});

it.for([{ wallMs: 400_000 }, { monotonicMs: 400_000, uptimeMs: 400_000, wallMs: 400_000 }])(
  'a lease is held during a break, but not after a jump of %j',
  async (jump) => {
    const { time, net, hold, confirm, expectRetry } = world();
    const lease = await hold();
    net.respond = () => undefined;
    await expectRetry(SILENT, 0);
    await confirm();
    expect([lease.state, lease.isHeld()]).toEqual(['jeopardy', true]);
    time.pause(jump);
    expect([lease.state, lease.isHeld()]).toEqual(['jeopardy', false]);
    await expectRetry(SILENT, 0);
    expect(lease.isHeld()).toBe(false);
  },
);

it('spreads its attempts over the pace, but a holder only over half its grace', async () => {
  const { time, hold, confirm, expectRetry } = world();
  time.randomValue = 0.6;
  const lease = await hold();
  await confirm(10_250);
  await expectRetry(SILENT, 300);
  await expectRetry(REFUSED, 200 + 180);
  await lease.release();
  await expectRetry(REFUSED, 200 + 6_000);
});

it("backs off after a node's errors, which endanger nothing", async () => {
  const { net, attempts, warnings, hold, expectRetry } = world();
  await hold();
  await expectRetry({ type: 'noResponse', reached: true, cause: 'replacingToken', why: 'denied' }, 125);
  await expectRetry(errorReply('NO_LEADER'), 250);
  expect(warnings).toEqual([]);
  for (const ms of [500, 1_000, 2_000, 4_000, 4_000]) await expectRetry(errorReply('PERMISSION_DENIED'), ms);
  expect(warnings).toEqual([expect.stringContaining('PERMISSION_DENIED')]);
  expect([net.of('renew'), attempts.at(-1)?.resumed]).toEqual([[], false]);
});

it('a client that starts while a node is down does not pardon its dead predecessor', async () => {
  const { client, attempts, expectRetry } = world();
  client.acquire('a', TERMS).catch(() => undefined);
  await expectRetry(REFUSED, 125);
  expect(attempts[1]?.resumed).toBe(false);
});

it.for([
  { cause: 'a proxy without the route', reply: UNIMPLEMENTED },
  { cause: 'an invalid request', reply: errorReply('INVALID_REQUEST') },
  { cause: 'the quota', reply: errorReply('QUOTA_EXCEEDED') },
])('warns once of $cause, and tries the next node after a minute', async ({ reply }) => {
  const { client, time, warnings, expectRetry } = world();
  time.randomValue = 0.5;
  client.acquire('a', TERMS).catch(() => undefined);
  await expectRetry(reply, 60_000);
  await expectRetry(reply, 60_000);
  expect(warnings).toEqual([expect.stringContaining('relies on its TTL')]);
});

it('an end by the grace is a loss even if only the release reveals it', async () => {
  const { client, net, warnings, hold } = world();
  await hold();
  const ended = { reason: 'expired', ...CRASH_END, currentToken: 0 } as EndedView;
  const work = () => (net.respond = () => successReply({ type: 'release', released: false, ended }));
  await expect(client.withLease('b', TERMS, work)).rejects.toMatchObject({
    ended: CRASH_END,
  });
  expect(warnings).toEqual([expect.stringContaining('crash grace')]);
});
