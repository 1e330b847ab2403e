import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { createRandom, nextInt } from '../../../src/base/random.js';
import { admit, fenceOf, MAX_JUMP } from '../../../src/guard/core/fence.js';
import { outcomeOf } from '../../../src/guard/core/fenced.js';
import {
  type FencedLease,
  fencedScript,
  type GuardEvent,
  type RedisCommand,
  RedisCommandError,
  redisFence,
  type RedisFence,
} from '../../../src/guard/redis/index.js';
import { REDIS_DRIVERS, REDIS_MISSING, type RedisConnection, RedisServer } from '../../support/third-party/redis.js';
import { TcpProxy } from '../../support/tcp-proxy.js';
import { until } from '../../support/until.js';
import { viaJson } from '../json.js';
import { OBSERVED, observed } from '../outcomes.js';
import { D, lease } from '../lease.js';

const KEY = '{orders/eu}:stock';
const FENCE = 'fencepost:fence:{orders/eu}';
const A = 'a'.repeat(32);
const B = 'b'.repeat(32);

if (REDIS_MISSING !== undefined) it.skip(`redisFence (${REDIS_MISSING})`);
else
  describe.each(REDIS_DRIVERS)('redisFence over $name', (driver) => {
    let server: RedisServer;
    let redis: RedisConnection;
    let fence: RedisFence;
    beforeAll(async () => {
      server = await RedisServer.start();
    });
    afterAll(() => server[Symbol.asyncDispose]());
    beforeEach(async () => {
      redis = await driver.connect(server.port);
      fence = redisFence(redis.client);
      await redis.send('FLUSHALL');
    });
    afterEach(async () => {
      await redis[Symbol.asyncDispose]();
    });
    const set = (value: string | number, key = KEY): RedisCommand => ['SET', key, value];
    const stored = (key = KEY) => redis.send('GET', key);

    describe('with commands', () => {
      it('raises the fence and returns all replies in order', async () => {
        const commands: RedisCommand[] = [set(9), ['INCRBY', KEY, 2], ['GET', 'nothing'], ['LRANGE', 'none', 0, -1]];
        expect(await outcomeOf(fence.fenced(lease(5), commands))).toEqual({
          status: 'applied',
          value: ['OK', 11, null, []],
          earlierIncarnation: undefined,
        });
        expect(await fence.fence(D)).toEqual({ token: 5n, issuer: 'fencepost:prod', incarnation: A });
        expect(await redis.send('PTTL', FENCE)).toBe(-1);
      });

      it('passes bytes and long strings through unchanged', async () => {
        const bytes = Buffer.from([0, 255, 13, 10, 128]);
        const long = 'ä€'.repeat(100_000);
        await fence.fenced(lease(5), [
          ['SET', KEY, bytes],
          ['SET', 'long', long],
        ]);
        expect(await redis.send('STRLEN', KEY)).toBe(5);
        expect(await stored('long')).toBe(long);
      });

      it('stops at the first failure and reports it, keeping the earlier writes and the raised fence', async () => {
        const commands: RedisCommand[] = [set('text'), ['INCR', KEY], ['SET', 'other', 'x']];
        const error: unknown = await outcomeOf(fence.fenced(lease(6), commands)).catch((cause: unknown) => cause);
        expect(error).toBeInstanceOf(RedisCommandError);
        expect(error).toMatchObject({ at: 1, replies: ['OK'] });
        expect(String(error)).toMatch(/command 2 of 3 \(INCR\) failed: ERR value is not an integer.*The 1 before it/);
        expect([await stored(), await stored('other')]).toEqual(['text', null]);
        expect(await outcomeOf(fence.fenced(lease(5), []))).toEqual({ status: 'stale', fence: 6n });
        await expect(fence.fenced(lease(6), [['NOSUCH', KEY]])).rejects.toThrow(/command 1 of 1 \(NOSUCH\)/);
      });

      it('sends nothing if a command is invalid, and lists every problem', async () => {
        const wrong = [
          [''],
          ['SET', KEY, undefined],
          ['flushall'],
          ['INCRBY', KEY, NaN],
          ['DEL', ...Array<string>(7_000).fill('k')],
        ];
        for (const work of [['INCR', KEY], () => 1])
          await expect(fence.fenced(lease(5), work as never)).rejects.toThrow('must be a list of commands');
        await expect(fence.fenced(lease(5), wrong as unknown as RedisCommand[])).rejects.toThrow(
          new TypeError(
            'invalid Redis commands: command 1 of 5 has no name; ' +
              'command 2 of 5 (SET): value 3 must be a string, a finite number or a Buffer, not undefined; ' +
              'command 3 of 5 (flushall) would delete or move the fences; ' +
              'command 4 of 5 (INCRBY): value 3 must be a string, a finite number or a Buffer, not NaN; ' +
              'command 5 of 5 (DEL) has 7001 parts; at most 7000 are allowed',
          ),
        );
        expect(await fence.fence(D)).toBeUndefined();
      });

      it('accepts commands and operations up to the size limits, and rejects a larger operation', async () => {
        const keys = Array.from({ length: 6_999 }, (_, at) => `k${at}`);
        const many = Array.from({ length: 7_500 }, (_, at) => set(at));
        expect((await outcomeOf(fence.fenced(lease(5), [['DEL', ...keys]]))).status).toBe('applied');
        expect((await outcomeOf(fence.fenced(lease(5), many))).status).toBe('applied');
        expect(await stored()).toBe('7499');
        const tooMany = 'the operation has 30004 values; at most 30000 are allowed: split it';
        await expect(fence.fenced(lease(5), [...many, set(1)])).rejects.toThrow(`invalid Redis commands: ${tooMany}`);
        const call = fencedScript('return 1')(['k'], Array<string>(30_003).fill('x'));
        await expect(fence.fenced(lease(5), call)).rejects.toThrow(`invalid script call: ${tooMany}`);
      });
    });

    describe('a script', () => {
      const take = fencedScript(`
        local left = tonumber(redis.call('GET', KEYS[1]) or '0') - tonumber(ARGV[1])
        if left < 0 then return nil end
        redis.call('SET', KEYS[1], left)
        return {left, KEYS[2] or 'no second key', #ARGV}`);

      it('gets its own keys and arguments, and returns its result', async () => {
        await fence.fenced(lease(5), [set(10)]);
        expect(await fence.fenced(lease(6), take([KEY], [3]))).toEqual([7, 'no second key', 1]);
        expect(await fence.fenced(lease(6), take([KEY, 'b'], [3, 'x']))).toEqual([4, 'b', 2]);
        expect(await fence.fenced(lease(6), take([KEY], [30]))).toBeFalsy();
        expect(viaJson(await fence.fence(D))).toMatchObject({ token: '6' });
        expect(await outcomeOf(fence.fenced(lease(5), take([KEY], [1])))).toEqual({ status: 'stale', fence: 6n });
        expect(await stored()).toBe('4');
      });

      it('that fails throws the server error, and its earlier writes remain', async () => {
        const failing = fencedScript("redis.call('SET', KEYS[1], 'half') redis.call('INCR', KEYS[1])");
        await expect(fence.fenced(lease(6), failing([KEY]))).rejects.toThrow(/value is not an integer/);
        expect(await stored()).toBe('half');
        expect(await outcomeOf(fence.fenced(lease(5), []))).toEqual({ status: 'stale', fence: 6n });
        for (const failed of ["redis.error_reply('NO stock')", "redis.pcall('INCR', KEYS[1])"])
          await expect(fence.fenced(lease(6), fencedScript(`return ${failed}`)([KEY]))).rejects.toThrow(
            /NO stock|integer/,
          );
        await expect(fence.fenced(lease(6), fencedScript('this is no Lua')([]))).rejects.toThrow(/compiling script/);
      });

      it('call that is invalid is rejected with every problem listed', async () => {
        const call = take([7 as unknown as string], [Infinity, {} as string]);
        await expect(fence.fenced(lease(5), call)).rejects.toThrow(
          'invalid script call: ARGV: value 1 must be a string, a finite number or a Buffer, not Infinity; ' +
            'ARGV: value 2 must be a string, a finite number or a Buffer, not [object Object]; KEYS[1] must be a string',
        );
      });

      it('is sent again in full after the server flushes its script cache', async () => {
        await fence.fenced(lease(5), [set(1)]);
        await redis.send('SCRIPT', 'FLUSH');
        expect((await outcomeOf(fence.fenced(lease(5), [set(2)]))).status).toBe('applied');
        expect(await stored()).toBe('2');
      });
    });

    it('decides on the server exactly as `admit` does', async () => {
      const reporting = redisFence(redis.client, OBSERVED);
      const random = createRandom(7);
      const edges = [1n, 9n, 10n, 10n ** 10n, 2n ** 53n, MAX_JUMP, 10n ** 18n, 2n ** 62n, 2n ** 63n - 3n];
      const seen = new Set<string>();
      for (let round = 0; round < 400; round++) {
        const pick = (): bigint => edges[nextInt(random, 0, edges.length - 1)] ?? 1n;
        const near = (token: bigint): bigint => {
          const moved = token + BigInt(nextInt(random, -2, 2));
          return moved < 1n ? 1n : moved > 2n ** 63n - 1n ? 2n ** 63n - 1n : moved;
        };
        const before = lease(near(pick()));
        const step = [0n, MAX_JUMP, -MAX_JUMP, 10n ** 10n, pick()][nextInt(random, 0, 4)] ?? 0n;
        const next = lease(near(before.token + step), {
          incarnation: nextInt(random, 0, 3) === 0 ? B : A,
          cluster: nextInt(random, 0, 9) === 0 ? 'other' : 'prod',
        });
        const verdict = admit(fenceOf(before), next);
        await reporting.reset(before);
        const outcome = await observed(() => reporting.fenced(next, [set(round)]));
        const admitted = verdict.status === 'admitted';
        seen.add(verdict.status === 'rejected' ? verdict.reason : verdict.status);
        if (!admitted) expect(outcome).toEqual(verdict);
        else {
          expect(outcome).toEqual({
            status: 'applied',
            value: ['OK'],
            earlierIncarnation: verdict.earlierIncarnation,
          });
        }
        expect(await fence.fence(D)).toEqual(admitted ? fenceOf(next) : fenceOf(before));
        expect((await stored()) === String(round)).toBe(admitted);
      }
      expect([...seen].sort()).toEqual(['admitted', 'incarnation', 'issuer', 'jump', 'stale']);
    });

    it('checks all domains of an operation before it raises any fence', async () => {
      const other = (token: number, more: Partial<FencedLease> = {}) => lease(token, { domain: 'parts', ...more });
      await fence.fenced([lease(5), other(7)], [set(1)]);
      expect(await outcomeOf(fence.fenced([lease(9), other(6)], [set(2)]))).toEqual({ status: 'stale', fence: 7n });
      expect((await fence.fence(D))?.token).toBe(5n);
      const reporting = redisFence(redis.client, OBSERVED);
      const restored = await observed(() => reporting.fenced([other(8, { incarnation: B }), lease(9)], [set(3)]));
      expect(restored).toMatchObject({ status: 'applied', earlierIncarnation: A });
      expect([(await fence.fence(D))?.token, (await fence.fence('parts'))?.token]).toEqual([9n, 8n]);
      await expect(fence.fenced([lease(9), lease(9)], [])).rejects.toThrow(/only one lease per domain/);
    });

    it.each([
      ['a text', [['SET', FENCE, '5']], /WRONGTYPE/],
      ['no incarnation', [['HSET', FENCE, 'token', '5', 'issuer', 'i']], /is not there/],
      [
        'a token of other letters',
        [['HSET', FENCE, 'token', '5e3', 'issuer', 'i', 'incarnation', A]],
        /its token is 5e3/,
      ],
      ['leading zeros', [['HSET', FENCE, 'token', '05', 'issuer', 'i', 'incarnation', A]], /its token is 05/],
      [
        'a token that none is as great as',
        [['HSET', FENCE, 'token', String(2n ** 63n), 'issuer', 'fencepost:prod', 'incarnation', A]],
        /its token is 9223372036854775808/,
      ],
      ['20 digits', [['HSET', FENCE, 'token', '1'.repeat(20), 'issuer', 'i', 'incarnation', A]], /its token is 1{20}/],
      [
        'a time to live',
        [
          ['HSET', FENCE, 'token', '5', 'issuer', 'fencepost:prod', 'incarnation', A],
          ['EXPIRE', FENCE, '100000'],
        ],
        /it has a time to live/,
      ],
    ])('rejects a stored fence with %s until it is reset', async (_, commands, message) => {
      for (const [name = '', ...args] of commands) await redis.send(name, ...args);
      await expect(fence.fenced(lease(6), [set('x')])).rejects.toThrow(message);
      await expect(fence.fenced(lease(6), [])).rejects.toThrow(`the fence of ${D}, in ${FENCE}, is damaged`);
      // `fence` does not report it as valid, and `allowIssuer` does not repair it.
      await expect(fence.fence(D)).rejects.toThrow(message);
      await expect(fence.allowIssuer(D, 'next')).rejects.toThrow(message);
      expect(await stored()).toBeNull();
      await fence.reset(lease(6));
      expect((await outcomeOf(fence.fenced(lease(6), [set('x')]))).status).toBe('applied');
      expect(await outcomeOf(fence.fenced(lease(5), []))).toEqual({ status: 'stale', fence: 6n });
    });

    it('allows another issuer only for a domain that has a fence', async () => {
      expect(await fence.allowIssuer(D, 'next')).toBe(false);
      await fence.fenced(lease(5), []);
      expect(await fence.allowIssuer(D, 'next')).toBe(true);
      expect(await outcomeOf(fence.fenced(lease(6), []))).toMatchObject({ status: 'rejected', reason: 'issuer' });
      expect((await outcomeOf(fence.fenced(lease(6, { cluster: 'next', incarnation: B }), []))).status).toBe('applied');
    });

    it('accepts a lease of another kind of issuer, and keeps the issuers apart', async () => {
      const etcd = (token: number) => lease(token, { issuer: 'etcd:prod' });
      expect((await outcomeOf(fence.fenced(etcd(6), [set('etcd')]))).status).toBe('applied');
      expect(await fence.fence(D)).toEqual({ token: 6n, issuer: 'etcd:prod', incarnation: A });
      expect(await outcomeOf(fence.fenced(etcd(5), [set('late')]))).toEqual({ status: 'stale', fence: 6n });
      expect(await outcomeOf(fence.fenced(lease(7), [set('other')]))).toMatchObject({
        status: 'rejected',
        reason: 'issuer',
      });
      await fence.allowIssuer(D, 'zookeeper:prod');
      expect(await outcomeOf(fence.fenced(etcd(7), [set('other')]))).toMatchObject({
        status: 'rejected',
        reason: 'issuer',
      });
      expect(await stored()).toBe('etcd');
      expect((await outcomeOf(fence.fenced(lease(7, { issuer: 'zookeeper:prod' }), []))).status).toBe('applied');
    });

    it('treats a stored bare cluster name as a Fencepost issuer', async () => {
      await redis.send('HSET', FENCE, 'token', '6', 'issuer', 'prod', 'incarnation', A);
      expect(await outcomeOf(fence.fenced(lease(5), []))).toEqual({ status: 'stale', fence: 6n });
      for (const other of [{ issuer: 'etcd:prod' }, { cluster: 'next' }])
        expect(await outcomeOf(fence.fenced(lease(7, other), []))).toMatchObject({
          status: 'rejected',
          reason: 'issuer',
        });
      for (const token of [6, 7])
        expect((await outcomeOf(fence.fenced(lease(token), [set(token)]))).status).toBe('applied');
      expect(await fence.fence(D)).toEqual({ token: 7n, issuer: 'fencepost:prod', incarnation: A });
    });

    it('reports each outcome to the observer once, and no operation that throws', async () => {
      const events: GuardEvent[] = [];
      const watched = redisFence(redis.client, { observer: (event) => events.push(event) });
      await watched.fenced(lease(6), []);
      await watched.fenced(lease(6), [set('text')]);
      await expect(watched.fenced(lease(6), [['INCR', KEY]])).rejects.toThrow(RedisCommandError);
      await outcomeOf(watched.fenced(lease(5), fencedScript('return 1')([])));
      await outcomeOf(watched.fenced(lease(7, { cluster: 'next' }), []));
      await watched.reset(lease(6));
      const applied = { leases: [lease(6)], outcome: { status: 'applied', value: undefined } };
      expect(events).toMatchObject([
        applied,
        applied,
        { leases: [lease(5)], outcome: { status: 'stale', fence: 6n } },
        { outcome: { status: 'rejected', reason: 'issuer' } },
      ]);
    });

    it('needs no access to keys other than the fence and the data', async () => {
      await redis.send('ACL', 'SETUSER', 'default', 'resetkeys', `~${FENCE}`, `~${KEY}`);
      try {
        await fence.reset(lease(5));
        expect((await outcomeOf(fence.fenced(lease(6), [set(1)]))).status).toBe('applied');
      } finally {
        await redis.send('ACL', 'SETUSER', 'default', 'allkeys');
      }
    });

    it('throws when the response is lost, and applies the operation once', async () => {
      const proxy = await TcpProxy.start(server.port);
      const lossy = await driver.connect(proxy.port);
      try {
        const through = redisFence(lossy.client);
        await through.fenced(lease(5), []);
        proxy.block('toClient');
        const lost = expect(through.fenced(lease(5), [['INCR', KEY]])).rejects.toThrow(/retries|closed|reset/i);
        await until('the increment', async () => (await stored()) === '1');
        proxy.reset();
        proxy.heal();
        await lost;
        // Any command that the driver resends arrives before this one.
        await until('a new connection', () =>
          lossy.send('SET', 'marker', '1').then(
            () => true,
            () => false,
          ),
        );
        expect(await stored()).toBe('1');
      } finally {
        await lossy[Symbol.asyncDispose]();
        await proxy.close();
      }
    });

    it('rejects a connection that adds a key prefix', async () => {
      await using prefixed = await driver.connect(server.port, 'app:');
      const through = redisFence(prefixed.client);
      await expect(through.fenced(lease(5), [set('x')])).rejects.toThrow(
        /writes app:fencepost:fence:.*without a keyPrefix/,
      );
      // Otherwise an operator would read and reset a key that no run checks.
      for (const act of [through.fence(D), through.allowIssuer(D, 'next'), through.reset(lease(5))])
        await expect(act).rejects.toThrow(/without a keyPrefix/);
      expect(await redis.send('DBSIZE')).toBe(0);
    });
  });
