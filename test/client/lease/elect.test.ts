/** Tests a candidate, which campaigns, leads while its lease is held, and campaigns again after a loss. */
import { getEventListeners } from 'node:events';
import { describe, expect, test } from 'vitest';
import type { Revision } from '../../../src/base/revision.js';
import { ClosedError } from '../../../src/client/errors.js';
import type { ElectOptions } from '../../../src/client/lease/elect.js';
import type { Lease } from '../../../src/client/lease/lease.js';
import { FenceError } from '../../../src/guard/core/sql-errors.js';
import { WorkTimeoutError } from '../../../src/guard/core/timeout.js';
import { notGranted } from '../../support/answers.js';
import {
  successReply,
  type Arrived,
  BASE,
  clientWorld,
  grantEverything,
  REFUSED,
  errorReply,
  settle,
  within,
} from '../world.js';

const TTL = 3_000;

/** One term of leadership, which the test controls. */
interface Term {
  readonly lease: Lease;
  readonly stop: AbortSignal;
  readonly end: (value: string) => void;
  readonly fail: (error: unknown) => void;
}

function candidate(options: ElectOptions = {}, callTimeoutMs = 2_000) {
  const world = clientWorld({ callTimeoutMs });
  const terms: Term[] = [];
  const elected = world.client.elect('scheduler', { ttlMs: TTL, ...options }, (lease, stop) => {
    return new Promise<string>((end, fail) => terms.push({ lease, stop, end, fail }));
  });
  // Each test awaits the promise only at its end. This handler prevents an unhandled rejection until then.
  elected.catch(() => undefined);
  const term = (at: number): Term => {
    const found = terms[at];
    if (found === undefined) throw new Error(`there were ${terms.length} terms`);
    return found;
  };
  return { ...world, terms, term, elected };
}

/** Makes the cluster respond to renewals that the lease has ended. */
function usurp({ net }: ReturnType<typeof clientWorld>): void {
  const ended = {
    lease: undefined,
    reason: 'force_released',
    by: 'op',
    note: '',
    currentToken: 0 as Revision,
  } as const;
  net.respond = ({ call }: Arrived) =>
    call.type === 'renew'
      ? successReply({ type: 'renew', results: call.leases.map(() => ({ type: 'ended', ended }) as const) })
      : grantEverything()({ call });
}

describe('elect', () => {
  test('queues for up to a day, leads, returns the result of lead, and releases the lease', async () => {
    const { time, net, term, elected } = candidate({ metadata: { zone: 'eu' } });
    await time.run(100);
    expect(net.last('acquire').call).toMatchObject({
      waitMs: 86_400_000,
      waitForever: true,
      ttlMs: TTL,
      metadata: [['zone', 'eu']],
    });
    await time.run(10 * TTL);
    expect(term(0).lease.isHeld()).toBe(true);
    expect(term(0).stop.aborted).toBe(false);
    term(0).end('done');
    expect(await within(time, 100, elected)).toBe('done');
    expect(net.of('release')).toHaveLength(1);
    expect(time.timers).toBe(0);
  });

  test('campaigns again if a check has ended lead in jeopardy, also after a renewal', async () => {
    const { time, terms, term } = candidate();
    await time.run(100);
    time.stall(0.75 * TTL);
    const checked = Promise.try(() => {
      term(0).lease.check();
    });
    await expect(checked).rejects.toMatchObject({ code: 'LEASE_LOST', jeopardy: true });
    await time.run(100);
    expect(term(0).lease.state).toBe('held');
    await checked.catch((cause: unknown) => {
      term(0).fail(new Error('the step failed', { cause }));
    });
    await time.run(100);
    expect(terms).toHaveLength(2);
  });

  test('campaigns again after a loss, under a new token, but only once lead has returned', async () => {
    const world = candidate();
    const { time, net, terms, term, elected } = world;
    await time.run(100);
    usurp(world);
    await time.run(TTL);
    expect(term(0).stop.aborted).toBe(true);
    expect(term(0).stop.reason).toMatchObject({ code: 'LEASE_LOST', ended: { reason: 'force_released' } });
    await time.run(TTL);
    expect(net.of('acquire')).toHaveLength(1);
    expect(terms).toHaveLength(1);
    let token = BASE + 500;
    const grant = grantEverything();
    net.respond = (arrived) => {
      const reply = grant(arrived);
      if (reply.type !== 'answer' || reply.answer.type !== 'acquire' || reply.answer.outcome.type !== 'granted')
        return reply;
      const lease = { ...reply.answer.outcome.lease, token: ++token as Revision };
      return { ...reply, answer: { ...reply.answer, outcome: { type: 'granted', lease } } };
    };
    term(0).end('stopped, and too late for this to count');
    await time.run(500);
    expect(terms).toHaveLength(2);
    expect(term(1).lease.token).toBeGreaterThan(term(0).lease.token);
    expect(term(0).lease.isHeld()).toBe(false);
    term(1).end('second');
    expect(await within(time, 100, elected)).toBe('second');
  });

  test.each([
    ['the reason of the signal', (reason: unknown) => reason],
    ['an AbortError', () => new DOMException('This operation was aborted', 'AbortError')],
    [
      'an AbortError that only inherits from Error.prototype',
      () => Object.assign(Object.create(Error.prototype) as Error, { name: 'AbortError' }),
    ],
    ['an error caused by the reason', (reason: unknown) => new Error('cut short', { cause: reason })],
  ])('campaigns again after a loss when lead throws %s', async (_, error) => {
    const world = candidate();
    const { time, net, terms, term } = world;
    await time.run(100);
    usurp(world);
    await time.run(TTL);
    net.respond = grantEverything();
    term(0).fail(error(term(0).stop.reason));
    await time.run(500);
    expect(terms).toHaveLength(2);
  });

  test.each([
    ['held', false],
    ['lost', true],
  ])('rejects with any other error of lead while the lease is %s', async (_, lost) => {
    const world = candidate();
    const { time, net, terms, term, elected } = world;
    await time.run(100);
    if (lost) usurp(world);
    await time.run(TTL);
    term(0).fail(new TypeError('a defect'));
    await expect(within(time, 100, elected)).rejects.toThrow('a defect');
    expect(net.of('release')).toHaveLength(lost ? 0 : 1);
    expect(terms).toHaveLength(1);
    expect(time.timers).toBe(0);
  });
});

describe.each([
  ['a stale error', new FenceError({ status: 'stale', fence: 1n })],
  ["a driver's stale error inside that of an ORM", new Error('query failed', { cause: { code: 'FT001' } })],
  ["a guard's timeout", new WorkTimeoutError('too slow')],
])('a leader that throws %s', (_, error) => {
  test('campaigns again after a pause past the TTL', async () => {
    const { time, terms, term } = candidate();
    await time.run(100);
    time.stall(2 * TTL);
    term(0).fail(error);
    await time.run(500);
    expect(terms).toHaveLength(2);
  });

  test.each([
    ['force_released', 2],
    ['expired', 2],
    ['released', 1],
  ] as const)('and whose release finds the lease %s has %i terms', async (reason, count) => {
    const { time, net, terms, term } = candidate();
    await time.run(100);
    const { respond } = net;
    const ended = { lease: undefined, reason, by: '', note: '', currentToken: 0 as Revision };
    net.respond = (arrived) =>
      arrived.call.type === 'release' ? successReply({ type: 'release', released: false, ended }) : respond(arrived);
    term(0).fail(error);
    await time.run(500);
    expect(terms).toHaveLength(count);
  });
});

describe('a candidate that gives up', () => {
  test('returns undefined and withdraws its request if it was waiting', async () => {
    const quit = new AbortController();
    const { time, net, client, elected } = candidate({ signal: quit.signal });
    const { respond: answer } = net;
    net.respond = (arrived) => (arrived.call.type === 'acquire' ? undefined : answer(arrived));
    await time.run(100);
    quit.abort();
    expect(await within(time, 100, elected)).toBeUndefined();
    expect(net.of('withdraw')).toHaveLength(1);
    await within(time, 100, client.close());
    expect(time.timers).toBe(0);
  });

  test('signals lead, and holds the lease until lead has returned', async () => {
    const quit = new AbortController();
    const { time, net, term, elected } = candidate({ signal: quit.signal });
    await time.run(100);
    quit.abort(new Error('SIGTERM'));
    await time.run(2 * TTL);
    expect(term(0).stop.reason).toMatchObject({ message: 'SIGTERM' });
    expect(term(0).lease.isHeld()).toBe(true);
    expect(net.of('release')).toEqual([]);
    term(0).end('tidied');
    expect(await within(time, 100, elected)).toBe('tidied');
    expect(getEventListeners(quit.signal, 'abort')).toEqual([]);
    expect(getEventListeners(term(0).lease.signal, 'abort')).toEqual([]);
    expect(net.of('release')).toHaveLength(1);
  });

  test('returns undefined when lead throws the abort reason', async () => {
    const quit = new AbortController();
    const { time, term, elected } = candidate({ signal: quit.signal });
    await time.run(100);
    quit.abort();
    term(0).fail(term(0).stop.reason);
    expect(await within(time, 100, elected)).toBeUndefined();
  });

  test('sends nothing if its signal was aborted before the start', async () => {
    const { time, net, elected } = candidate({ signal: AbortSignal.abort() });
    expect(await within(time, 100, elected)).toBeUndefined();
    expect(net.arrived).toEqual([]);
  });

  test('signals lead and rejects with CLOSED when its client closes', async () => {
    const { time, client, term, elected } = candidate();
    await time.run(100);
    const closing = client.close();
    await settle();
    expect(term(0).stop.reason).toBeInstanceOf(ClosedError);
    term(0).fail(term(0).stop.reason);
    await within(time, 100, closing);
    await expect(elected).rejects.toBeInstanceOf(ClosedError);
    await expect(client.elect('d', {}, () => 1)).rejects.toMatchObject({ code: 'CLOSED', outcome: 'not-done' });
  });
});

describe('a campaign', () => {
  test('continues while no node responds, and calls onRetry', async () => {
    const errors: string[] = [];
    const { time, net, terms, elected } = candidate({ onRetry: ({ code }) => errors.push(code) });
    net.respond = () => REFUSED;
    await time.run(30_000);
    expect(errors.length).toBeGreaterThan(5);
    expect(new Set(errors)).toEqual(new Set(['UNREACHABLE']));
    net.respond = grantEverything();
    await time.run(5_000);
    expect(terms).toHaveLength(1);
    terms[0]?.end('x');
    await within(time, 100, elected);
  });

  test('keeps its request id across a failover, and reports the error to onRetry', async () => {
    const errors: string[] = [];
    const { time, net, terms } = candidate({ onRetry: ({ code }) => errors.push(code) });
    net.respond = ({ call }) => (call.type === 'acquire' ? errorReply('NO_LEADER') : grantEverything()({ call }));
    await time.run(10_000);
    expect(errors).toContain('NO_LEADER');
    net.respond = grantEverything();
    await time.run(1_000);
    expect(new Set(net.of('acquire').map(({ call }) => call.requestId)).size).toBe(1);
    expect(terms).toHaveLength(1);
  });

  test.each(['queue_full', 'recovering', 'cool_down', 'wait_over'] as const)('continues after %s', async (reason) => {
    const errors: unknown[] = [];
    const { time, net, terms } = candidate({ onRetry: (error) => errors.push(error) });
    net.respond = ({ call }) =>
      call.type === 'acquire'
        ? successReply({ type: 'acquire', requestId: call.requestId, outcome: notGranted(reason) })
        : grantEverything()({ call });
    await time.run(5_000);
    expect(errors).toContainEqual(expect.objectContaining({ code: 'NOT_GRANTED', reason }));
    expect(errors.length).toBeGreaterThan(2);
    expect(errors.length).toBeLessThan(12);
    net.respond = grantEverything();
    await time.run(2_000);
    expect(terms).toHaveLength(1);
  });

  test.each([
    ['an option is invalid', { ttlMs: -1 }, undefined, 'INVALID_OPTIONS'],
    ['the error is not retryable', {}, errorReply('INVALID_REQUEST'), 'INVALID_REQUEST'],
  ] as const)('ends when %s', async (_, options, reply, code) => {
    const { time, net, elected } = candidate(options);
    net.respond = ({ call }) => (call.type === 'acquire' && reply !== undefined ? reply : grantEverything()({ call }));
    await expect(within(time, 1_000, elected)).rejects.toMatchObject({ code });
  });

  test('ends with the error that onRetry throws, withdraws its request and leaves no timer', async () => {
    const { time, net, client, elected } = candidate({
      onRetry: () => {
        throw new Error('enough');
      },
    });
    net.respond = ({ call }) =>
      call.type === 'acquire' ? errorReply('LEADER_CHANGED', { outcome: 'unknown' }) : grantEverything()({ call });
    await expect(within(time, 10_000, elected)).rejects.toThrow('enough');
    expect(net.of('withdraw')).toHaveLength(1);
    await within(time, 100, client.close());
    expect(time.timers).toBe(0);
  });
});
