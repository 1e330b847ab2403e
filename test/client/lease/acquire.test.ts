import { describe, expect, test } from 'vitest';
import type { Domain } from '../../../src/base/ids.js';
import type { Revision } from '../../../src/base/revision.js';
import type { FencepostError } from '../../../src/client/errors.js';
import { notGranted } from '../../support/answers.js';
import {
  successReply,
  BASE,
  clientWorld as setUp,
  grantEverything,
  granted,
  held,
  errorReply,
  requestId,
  settle,
  SILENT,
  within,
} from '../world.js';

const TTL = 15_000;

describe('acquire', () => {
  test('reads a header first, so that the first request id has a seen revision', async () => {
    const { time, net, client } = setUp();
    const lease = await within(time, 100, client.acquire('orders/eu', { ttlMs: TTL, metadata: { b: '2', a: '1' } }));
    expect(net.arrived.map((arrived) => arrived.call.type)).toEqual(['get', 'acquire']);
    expect(net.last('get').call).toMatchObject({ freshness: 'local' });
    expect(net.last('acquire').call).toMatchObject({
      domain: 'orders/eu',
      holder: 'tester',
      ttlMs: TTL,
      seenRevision: BASE + 7,
      metadata: [
        ['a', '1'],
        ['b', '2'],
      ],
    });
    expect(lease.token).toBe(BigInt(BASE + 101));
    expect(lease).toMatchObject({ domain: 'orders/eu', cluster: 'test', state: 'held', ttlMs: TTL });
    expect(lease.isHeld()).toBe(true);
    await within(time, 100, client.acquire('orders/us'));
    expect(net.of('get')).toHaveLength(1);
    expect(net.last('acquire').call.seenRevision).toBe(BASE + 101);
    expect(net.of('acquire').map(({ call }) => call.requestId)).toEqual([requestId(1), requestId(2)]);
  });

  test('shares one header read among the first hundred acquires of a new client', async () => {
    const { time, net, client } = setUp();
    const names = Array.from({ length: 100 }, (_, at) => `d${at}`);
    const all = Promise.all(names.map((name) => client.acquire(name)));
    const leases = await within(time, 100, all);
    expect(new Set(leases.map((lease) => lease.token)).size).toBe(100);
    expect(net.of('get')).toHaveLength(1);
    expect(net.of('acquire').every(({ call }) => call.seenRevision >= BASE + 7)).toBe(true);
  });

  test('continues a shared header read under its own timeout when another acquire aborts', async () => {
    const { time, net, client } = setUp({ callTimeoutMs: 2_000 });
    net.respond = () => SILENT;
    const abort = new AbortController();
    const first = client.acquire('a', { signal: abort.signal });
    const gone = expect(first).rejects.toMatchObject({ code: 'ABORTED', outcome: 'not-done' });
    await time.run(1_500);
    const second = client.acquire('b');
    await settle();
    abort.abort();
    await gone;
    // The first read times out at 2 000 ms. The second acquire has until 3 500 ms.
    await time.run(1_000);
    net.respond = grantEverything();
    expect((await within(time, 900, second)).isHeld()).toBe(true);
  });

  test('throws NOT_GRANTED for a held domain (tryAcquire returns undefined) and withdraws nothing', async () => {
    const { time, net, client } = setUp();
    const answer = net.respond;
    net.respond = (arrived) =>
      arrived.call.type === 'acquire' ? successReply(held(arrived.call.requestId)) : answer(arrived);
    await expect(within(time, 100, client.acquire('d'))).rejects.toMatchObject({ code: 'NOT_GRANTED', reason: 'held' });
    await expect(within(time, 100, client.acquire('d'))).rejects.toThrow(
      /^d was not granted: it is held by another client/,
    );
    await expect(within(time, 100, client.tryAcquire('d'))).resolves.toBeUndefined();
    expect(net.of('withdraw')).toEqual([]);
  });

  test('throws for a different number of slots even in tryAcquire, because no retry can help', async () => {
    const { time, net, client } = setUp();
    const answer = net.respond;
    net.respond = (arrived) =>
      arrived.call.type === 'acquire'
        ? successReply({ type: 'acquire', requestId: arrived.call.requestId, outcome: notGranted('slots_differ') })
        : answer(arrived);
    await expect(within(time, 100, client.slots('gpu', 3).tryAcquire())).rejects.toMatchObject({
      name: 'NotGrantedError',
      reason: 'slots_differ',
      retryable: false,
    });
  });

  test('takes at most waitMs plus one call timeout, whether its first or second call gets no response', async () => {
    for (const silentAt of ['get', 'acquire'] as const) {
      const { time, net, client } = setUp({ callTimeoutMs: 5_000 });
      const answer = net.respond;
      let header = false;
      net.respond = (arrived) => {
        if (arrived.call.type === silentAt || arrived.call.type === 'withdraw') return undefined;
        // The header comes late, and its time counts too.
        if (header) return answer(arrived);
        header = true;
        time.runtime.timers.set(900, () => {
          const reply = answer(arrived);
          if (reply !== undefined) arrived.reply(reply);
        });
        return undefined;
      };
      const startMs = time.reading.monotonicMs;
      const failed = within(time, 9_000, client.acquire('d', { waitMs: 2_000 }));
      await expect(failed).rejects.toMatchObject({ code: 'UNREACHABLE' });
      expect(time.reading.monotonicMs - startMs).toBeLessThanOrEqual(7_020);
    }
  });

  test('reports every invalid option at once', async () => {
    const { client } = setUp();
    const wrong = { ttlMs: 0, waitMs: -1, coolDownMs: 600_001, slots: 0, metadata: { k: '\ud800' } };
    const bad = client.acquire('a//b', wrong);
    await expect(bad).rejects.toMatchObject({ code: 'INVALID_OPTIONS' });
    await expect(bad).rejects.toThrow(
      /domain "a\/\/b".*ttlMs.*waitMs.*coolDownMs.*0 to 600000.*slots.*1 to 1000.*metadata/,
    );
    await expect(client.acquire('d', { slots: 1_001 })).rejects.toThrow(
      /slots must be an integer from 1 to 1000, not 1001/,
    );
    await expect(client.acquire('d'.repeat(248), { slots: 2 })).rejects.toThrow(
      /exceeds the limit of 247 bytes for a name with slots/,
    );
    await expect(client.acquire('d#1')).rejects.toMatchObject({ code: 'INVALID_OPTIONS' });
    expect(() => setUp({ endpoints: ['nonsense', 'a:0', 'a:1', 'a:1'], holder: '', callTimeoutMs: 1 })).toThrow(
      /"nonsense".*"a:0".*"a:1" is listed twice.*holder.*callTimeoutMs/,
    );
  });
});

/** Sets up a grant that arrives after a third of its TTL, so the client renews it before returning it. */
async function lateGrant() {
  const { time, net, client } = setUp();
  await within(time, 100, client.acquire('other'));
  const answer = net.respond;
  net.respond = (arrived) => (arrived.call.type === 'withdraw' ? answer(arrived) : undefined);
  const acquiring = client.acquire('d', { ttlMs: 3_000 });
  await settle();
  time.stall(1_001);
  net.last('acquire').reply(successReply(granted('d' as Domain, requestId(2), BASE + 500, 3_000)));
  await time.run(10);
  return { time, net, acquiring };
}

describe('the deadline counts from the send of the call that got the response', () => {
  test('a retry after a lost response has the same id and its own send time', async () => {
    const { time, net, client } = setUp();
    const answer = net.respond;
    await within(time, 100, client.acquire('other'));
    const startMs = time.reading.monotonicMs;
    let times = 0;
    net.respond = (arrived) => (arrived.call.type === 'acquire' && ++times === 1 ? undefined : answer(arrived));
    const lease = await within(time, 2_000, client.acquire('d', { ttlMs: TTL }));
    const [, first, second] = net.of('acquire');
    expect(second?.call.requestId).toBe(first?.call.requestId);
    net.respond = () => undefined;
    // The lease lasts until 14 550 ms after the second send, which was a second after the first.
    time.stall(startMs + 1_000 + 14_549 - time.reading.monotonicMs);
    expect(lease.state).not.toBe('lost');
    time.stall(1);
    expect(lease.state).toBe('lost');
  });

  test('a grant whose call took longer than TTL/3 is renewed before it is returned', async () => {
    const { time, net, client } = setUp();
    await within(time, 100, client.acquire('other'));
    net.respond = () => undefined;
    const acquiring = client.acquire('d', { ttlMs: 3_000 });
    await settle();
    time.stall(1_001);
    net.last('acquire').reply(successReply(granted('d' as Domain, requestId(2), BASE + 500, 3_000)));
    await time.run(100);
    expect(net.last('renew').call.leases).toEqual([{ domain: 'd', token: BASE + 500 }]);
    const renewedAtMs = time.reading.monotonicMs - 100;
    net.last('renew').reply(successReply({ type: 'renew', results: [{ type: 'live', ttlMs: 3_000 }] }));
    const lease = await within(time, 10, acquiring);
    time.stall(renewedAtMs + 2_909 - time.reading.monotonicMs);
    expect(lease.state).not.toBe('lost');
    time.stall(1);
    expect(lease.state).toBe('lost');
  });

  test('the renewal of a late grant does not count if its response is read after the deadline', async () => {
    const { time, net, acquiring } = await lateGrant();
    // The process is paused past the deadline. It then reads the response before the call's timer fires.
    time.stall(2_000);
    net.last('renew').reply(successReply({ type: 'renew', results: [{ type: 'live', ttlMs: 3_000 }] }));
    net.respond = grantEverything();
    expect((await within(time, 500, acquiring)).isHeld()).toBe(true);
    expect(net.of('withdraw').map(({ call }) => call.requestId)).toEqual([requestId(2)]);
    expect(net.last('acquire').call.requestId).toBe(requestId(3));
  });

  test('a late grant that no node confirms is withdrawn, and the acquire asks again', async () => {
    const { time, net, acquiring } = await lateGrant();
    const grant = grantEverything();
    net.respond = (arrived) => (arrived.call.type === 'renew' ? undefined : grant(arrived));
    expect((await within(time, 3_000, acquiring)).isHeld()).toBe(true);
    expect(net.of('withdraw').map(({ call }) => call.requestId)).toEqual([requestId(2)]);
  });

  test('a late grant that has expired is withdrawn, not returned; the next attempt has a new id', async () => {
    const { time, net, acquiring } = await lateGrant();
    net.last('renew').reply(
      successReply({
        type: 'renew',
        results: [
          {
            type: 'ended',
            ended: { lease: undefined, reason: 'expired', by: '', note: '', currentToken: 0 as Revision },
          },
        ],
      }),
    );
    net.respond = grantEverything();
    const lease = await within(time, 500, acquiring);
    expect(lease.isHeld()).toBe(true);
    expect(net.last('acquire').call.requestId).toBe(requestId(3));
    expect(net.of('withdraw').map(({ call }) => call.requestId)).toEqual([requestId(2)]);
    expect(net.of('release')).toEqual([]);
  });

  test('the acquire fails with TIMED_OUT and not-done if every grant has already ended', async () => {
    const { time, net, client } = setUp({ callTimeoutMs: 1_000 });
    const answer = net.respond;
    net.respond = (arrived) => {
      const { call } = arrived;
      if (call.type !== 'acquire') return answer(arrived);
      const ended = { lease: undefined, reason: 'expired', by: '', note: '', currentToken: 0 as Revision } as const;
      return successReply({ type: 'acquire', requestId: call.requestId, outcome: { type: 'ended', ended } });
    };
    await expect(within(time, 1_500, client.tryAcquire('d'))).rejects.toMatchObject({
      name: 'ClusterError',
      code: 'TIMED_OUT',
      outcome: 'not-done',
    });
  });

  test('an `ended` response yields no handle; the next attempt has a new id', async () => {
    const { time, net, client } = setUp();
    const answer = net.respond;
    let times = 0;
    net.respond = (arrived) => {
      if (arrived.call.type !== 'acquire' || ++times > 1) return answer(arrived);
      const ended = {
        lease: undefined,
        reason: 'force_released',
        by: 'op',
        note: '',
        currentToken: 0 as Revision,
      } as const;
      return successReply({ type: 'acquire', requestId: arrived.call.requestId, outcome: { type: 'ended', ended } });
    };
    const lease = await within(time, 2_000, client.acquire('d'));
    expect(lease.isHeld()).toBe(true);
    expect(net.of('acquire').map(({ call }) => call.requestId)).toEqual([requestId(1), requestId(2)]);
  });
});

describe('an abandoned request', () => {
  test('is withdrawn after a `held` response if an earlier copy may still be granted', async () => {
    const { time, net, client } = setUp();
    const answer = net.respond;
    await within(time, 100, client.acquire('other'));
    let copies = 0;
    net.respond = (arrived) => {
      if (arrived.call.type !== 'acquire') return answer(arrived);
      return ++copies === 1 ? undefined : successReply(held(arrived.call.requestId));
    };
    await expect(within(time, 2_000, client.tryAcquire('d'))).resolves.toBeUndefined();
    expect(net.of('withdraw').map(({ call }) => call.requestId)).toEqual([requestId(2)]);
  });

  test('is withdrawn at its deadline, and a later grant yields no handle', async () => {
    const { time, net, client } = setUp({ callTimeoutMs: 2_500 });
    await within(time, 100, client.acquire('other'));
    const answer = net.respond;
    net.respond = (arrived) => (arrived.call.type === 'acquire' ? undefined : answer(arrived));
    const acquiring = client.acquire('d');
    await expect(within(time, 3_000, acquiring)).rejects.toMatchObject({ code: 'UNREACHABLE', outcome: 'unknown' });
    for (const { reply } of net.of('acquire'))
      reply(successReply(granted('d' as Domain, requestId(2), BASE + 500, TTL)));
    await time.run(20_000);
    expect(net.of('withdraw').map(({ call }) => [call.domain, call.requestId])).toEqual([['d', requestId(2)]]);
    expect(net.of('renew').flatMap(({ call }) => call.leases.map((ref) => ref.domain))).not.toContain('d');
  });

  test('is withdrawn at once when its signal aborts, and a later grant yields no handle', async () => {
    const { time, net, client } = setUp();
    await within(time, 100, client.acquire('other'));
    const answer = net.respond;
    net.respond = (arrived) => (arrived.call.type === 'acquire' ? undefined : answer(arrived));
    const abort = new AbortController();
    const acquiring = client.acquire('d', { signal: abort.signal });
    await settle();
    abort.abort();
    net.last('acquire').reply(successReply(granted('d' as Domain, requestId(2), BASE + 500, TTL)));
    await expect(acquiring).rejects.toMatchObject({ code: 'ABORTED' });
    await settle();
    expect(net.last('withdraw').call).toMatchObject({ domain: 'd', requestId: requestId(2) });
  });

  test.each(Array.from({ length: 12 }, (_, turns) => turns))(
    'is released or withdrawn exactly once when the client closes %i microtasks after the grant',
    async (turns) => {
      const { time, net, client } = setUp();
      await (await within(time, 100, client.acquire('other'))).release();
      const { respond: answer } = net;
      net.respond = (arrived) => (arrived.call.type === 'acquire' ? undefined : answer(arrived));
      const acquiring = client.acquire('d').then(
        () => 'granted',
        (error: unknown) => (error as FencepostError).code,
      );
      await settle();
      net.last('acquire').reply(successReply(granted('d' as Domain, requestId(2), BASE + 500, TTL)));
      for (let turn = 0; turn < turns; turn++) await Promise.resolve();
      await within(time, 100, client.close());
      expect(['granted', 'CLOSED']).toContain(await acquiring);
      const given = [...net.of('withdraw'), ...net.of('release').filter(({ call }) => call.lease.domain === 'd')];
      expect(given).toHaveLength(1);
      expect(time.timers).toBe(0);
    },
  );

  test("is replaced after REQUEST_TOO_OLD by a new id with the node's revision", async () => {
    const { time, net, client } = setUp();
    const answer = net.respond;
    let times = 0;
    net.respond = (arrived) =>
      arrived.call.type === 'acquire' && ++times === 1
        ? errorReply('REQUEST_TOO_OLD', { revision: BASE + 90 })
        : answer(arrived);
    const lease = await within(time, 2_000, client.acquire('d'));
    expect(lease.isHeld()).toBe(true);
    expect(net.last('acquire').call).toMatchObject({ requestId: requestId(2), seenRevision: BASE + 90 });
    expect(net.last('withdraw').call.requestId).toBe(requestId(1));
  });
});
