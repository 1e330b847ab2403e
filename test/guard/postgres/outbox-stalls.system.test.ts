/** What can hold up the outbox: the dispatcher gets past it, or the database names it. */
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { postgres } from '../../../src/cli/admin/postgres/store.js';
import {
  DeliveryError,
  type DispatcherOptions,
  outboxDispatcher,
  type PostgresPool,
  type StoredMessage,
} from '../../../src/guard/postgres/outbox.js';
import { TcpProxy } from '../../support/tcp-proxy.js';
import { POSTGRES } from '../../support/third-party/postgres.js';
import { until } from '../../support/until.js';
import { FencedDatabase } from './database.js';
import { describeEach } from '../../support/matrix.js';

const LEASE = { domain: 'outbox/pay', token: 1n, cluster: 'prod', incarnation: 'a'.repeat(32) };
const LARGE = 300_000;

describeEach(POSTGRES)('$name', (kind) => {
  describe.skipIf(kind.bin === undefined)('the outbox', () => {
    let db: FencedDatabase;
    let arrived: StoredMessage[];

    beforeAll(async () => {
      db = await FencedDatabase.start(kind);
      await db.pool.query(postgres.migration().sql);
    }, 120_000);
    afterAll(() => db[Symbol.asyncDispose]());
    beforeEach(async () => {
      arrived = [];
      await db.clear();
      await db.pool.query('truncate fencing.outbox, fencing.outbox_turn, fencing.outbox_queue');
    });

    const put = (domain: string, length = 1, pool = db.pool) =>
      pool.query(`select fencing.advance('${domain}', 5);
        select fencing.outbox_put('pay', '${domain}', to_jsonb(repeat('x', ${length})))`);
    const deliver = (message: StoredMessage): Promise<void> => {
      arrived.push(message);
      return Promise.resolve();
    };
    const dispatcher = (options: Partial<DispatcherOptions> = {}, pool: PostgresPool = db.pool) =>
      outboxDispatcher(pool, { queue: 'pay', deliver, workTimeoutMs: 600_000, ...options });
    const running = (options: Partial<DispatcherOptions>, pool?: PostgresPool) => {
      const [stop, loss] = [new AbortController(), new AbortController()];
      const lease = { ...LEASE, signal: loss.signal };
      const ended = dispatcher(options, pool).run(lease, stop.signal);
      onTestFinished(async () => {
        stop.abort();
        loss.abort();
        await ended;
      });
      return { stop, loss, ended };
    };
    const proxyTo = async (port: () => number) => {
      const proxy = await TcpProxy.start(() => ({ host: '127.0.0.1', port: port() }));
      onTestFinished(() => proxy.close());
      return { proxy, pool: db.server.pool({ port: proxy.port }) };
    };
    const causes = () => db.one("select array(select cause from fencing.outbox_stalls('pay'))");
    const untilEmpty = () =>
      until('an empty outbox', async () => (await db.one('select count(*)::int from fencing.outbox')) === 0);

    it('leaves a standby once its address leads to the primary', async () => {
      await dispatcher().deliverDue(LEASE);
      await using standby = await db.server.standby();
      let target = standby;
      const { pool } = await proxyTo(() => target.connection.port);
      await put('a');
      running({ onRetry: () => (target = db.server) }, pool);
      await untilEmpty();
      const { rows } = await standby.pool().query("select cause from fencing.outbox_stalls('pay')");
      expect(rows).toContainEqual({ cause: 'read_only' });
    });

    it('neither counts nor parks a claim whose response was lost', async () => {
      for (const length of [1, 2]) await put('a', length);
      const { proxy, pool } = await proxyTo(() => db.server.connection.port);
      const blockAfterFirst = (message: StoredMessage): Promise<void> => {
        if (arrived.length === 0) proxy.block('toClient');
        return deliver(message);
      };
      running({ deliver: blockAfterFirst, maxAttempts: 1, onRetry: () => undefined }, pool);
      const attempts = 'select array_agg(attempts)::text from fencing.outbox';
      await until('the second claim', async () => (await db.one(attempts)) === '{1}');
      proxy.reset();
      proxy.heal();
      await untilEmpty();
      expect(arrived.map(({ attempt }) => attempt)).toEqual([1, 1]);
    });

    it('ignores a failure that arrives during a later attempt', async () => {
      await put('a');
      const start = "select fencing.advance('outbox/pay', 1)";
      for (let at = 0; at < 2; at++) await db.pool.query(`${start}; select fencing.outbox_claim('pay', 1, 10)`);
      await db.pool.query(`${start}; set local fencing.outbox_options = '{"attempt": 1}';
        select fencing.outbox_mark('pay', id, 'late', 0) from fencing.outbox`);
      expect(await db.one('select json_build_array(state, error) from fencing.outbox')).toEqual(['pending', null]);
    });

    it('fills its places past the domains that have nothing to send', async () => {
      for (const domain of ['locked', 'superseded', 'exhausted', 'delayed', 'discarded', 'a', 'b', 'c'])
        await put(domain);
      await db.pool.query(`update fencing.outbox set cancel_if_superseded = true, token = 4 where domain = 'superseded';
        update fencing.outbox set attempts = 1 where domain = 'exhausted';
        update fencing.outbox set retry_at = now() + interval '1 h' where domain = 'delayed';
        delete from fencing.outbox where domain = 'discarded'`);
      const operator = await db.pool.connect();
      onTestFinished(() => {
        operator.release(true);
      });
      await operator.query("begin; select from fencing.outbox where domain = 'locked' for update");
      await dispatcher({ concurrency: 2, maxAttempts: 1, onParked: () => undefined }).deliverDue(LEASE);
      expect(arrived.map(({ domain }) => domain)).toEqual(['a', 'b']);
      expect(await db.one('select json_object_agg(domain, state) from fencing.outbox_set_aside')).toEqual({
        superseded: 'cancelled',
        exhausted: 'parked',
      });
    });

    it.each([1, 30])('delivers up to %i at once, and each domain in order', async (concurrency) => {
      const domains = concurrency + 5;
      // A producer at this level adds a turn for every message.
      await db.pool.query(`begin isolation level repeatable read;
        insert into fencing.outbox (queue, domain, token, payload, cancel_if_superseded)
          select 'pay', 'd/' || n % ${domains}, 1, to_jsonb(n / ${domains}), false
          from generate_series(0, ${3 * domains - 1}) n;
        commit`);
      const inFlight = new Set<string>();
      const received = new Map<string, unknown[]>();
      let peak = 0;
      const slowly = async ({ domain, payload }: StoredMessage): Promise<void> => {
        received.set(domain, [...(received.get(domain) ?? []), inFlight.has(domain) ? 'overlap' : payload]);
        peak = Math.max(peak, inFlight.add(domain).size);
        await db.one('select 1');
        inFlight.delete(domain);
      };
      running({ deliver: slowly, concurrency });
      await untilEmpty();
      expect([...received.values()]).toEqual(Array.from({ length: domains }, () => [0, 1, 2]));
      expect([peak, await db.one('select count(*)::int from fencing.outbox_turn')]).toEqual([concurrency, 0]);
    });

    it("merges a domain's many turns within the limit of one transaction", { tags: ['full'] }, async () => {
      await db.pool.query(`begin isolation level repeatable read;
        insert into fencing.outbox (queue, domain, token, payload, cancel_if_superseded)
          select 'pay', 'a', 1, '1', false from generate_series(1, 30000);
        commit`);
      expect(await dispatcher({ concurrency: 1_000 }).deliverDue(LEASE)).toMatchObject({ value: 1 });
      expect(await db.one('select count(*)::int from fencing.outbox_turn')).toBe(1);
    });

    it('parks the messages of all its places within the limit of one transaction', { tags: ['full'] }, async () => {
      const concurrency = 1_000;
      await db.pool.query(`insert into fencing.outbox (queue, domain, token, payload, cancel_if_superseded)
        select 'pay', 'd/' || n, 1, '1', false from generate_series(1, ${concurrency}) n`);
      const reported = new Set<string>();
      const outages: unknown[] = [];
      running({
        concurrency,
        deliver: () => Promise.reject(new DeliveryError('x'.repeat(10_000), { park: true })),
        onParked: ({ id }) => reported.add(id),
        onRetry: (error) => outages.push(error),
      });
      await until('the reports', () => reported.size === concurrency || outages.length > 0);
      expect(outages).toEqual([]);
    });

    it('claims nothing from a schema that would not delete the delivered messages', async () => {
      const used = dispatcher();
      await used.deliverDue(LEASE);
      await put('a');
      await db.pool.query('drop function fencing.outbox_delete');
      for (const each of [used, dispatcher()])
        await expect(each.deliverDue(LEASE)).rejects.toThrow('run fencepost fence migrate');
      await db.pool.query(postgres.migration().sql);
      expect(await db.one('select attempts from fencing.outbox')).toBe(0);
    });

    describe('with large payloads', () => {
      it('delivers small messages while their transfer hangs, and keeps each domain in order', async () => {
        for (let at = 0; at < 20; at++) await put(`large/${at}`, LARGE);
        for (const domain of ['large/0', 'small', 'small']) await put(domain);
        const { proxy, pool } = await proxyTo(() => db.server.connection.port);
        proxy.choke(LARGE / 2);
        running({}, pool);
        await until('the small messages', () => arrived.length >= 2);
        expect(arrived.map(({ domain }) => domain)).toEqual(['small', 'small']);
        proxy.heal();
        await untilEmpty();
        const lengths = arrived.filter(({ domain }) => domain === 'large/0').map(({ json }) => json.length - 2);
        expect([arrived.length, lengths]).toEqual([23, [LARGE, 1]]);
        expect(await db.one('select count(*)::int from fencing.outbox_large')).toBe(0);
      });

      it('stores why a transfer has failed', async () => {
        await put('a', LARGE);
        const { proxy, pool } = await proxyTo(() => db.server.connection.port);
        proxy.choke(LARGE / 2);
        const batch = dispatcher({}, pool).deliverDue(LEASE);
        await until('the transfer', () => proxy.choked > 0);
        proxy.reset();
        await batch;
        expect(await db.one('select error from fencing.outbox')).toContain('the large payload could not be read');
      });

      it.each([
        [LARGE, 1],
        [200_000, 6],
      ])('gives an older dispatcher payloads of %i bytes, %i at a time', async (length, count) => {
        for (let at = 0; at < 8; at++) await put(`d${at}`, length);
        const claim = `select (select count(payload)::int from fencing.outbox_claim('pay', 16, 10))
          from fencing.advance('outbox/pay', 1)`;
        expect(await db.one(claim)).toBe(count);
      });

      it('is rejected above the limit', async () => {
        const length = 16 * 2 ** 20 - 2;
        await expect(put('a', length + 1)).rejects.toThrow(/16777217 bytes.*limit is 16 MiB/);
        await put('a', length);
        await dispatcher().deliverDue(LEASE);
        expect(arrived[0]?.json.length).toBe(length + 2);
      });
    });

    it.each([
      ['its time has passed', 'update fencing.outbox_queue set paused_until = now()'],
      ['its message is retried', "update fencing.outbox set retry_at = now() where domain = 'long'"],
      ['its message is discarded', "delete from fencing.outbox where domain = 'long'"],
    ])('keeps the longest pause, also under a successor, until %s', async (_, sql) => {
      for (const domain of ['long', 'short']) await put(domain);
      const throttled = async ({ domain }: StoredMessage): Promise<void> => {
        if (domain === 'short') await until('the pause', async () => String(await causes()).includes('paused'));
        throw new DeliveryError('slow down', { pauseMs: domain === 'long' ? 3_600_000 : 1 });
      };
      await dispatcher({ deliver: throttled }).deliverDue(LEASE);
      await put('other');
      const successor = { ...LEASE, token: 2n };
      expect(await dispatcher().deliverDue(successor)).toMatchObject({ value: 0 });
      expect(await causes()).toEqual(['paused', 'failing']);
      await db.pool.query(sql);
      await dispatcher().deliverDue(successor);
      expect(arrived.map(({ domain }) => domain)).toContain('other');
    });

    it.each([
      ['the delivery', 600_000, ['0']],
      ['the grace', 1, ['1 Error: cut', '0']],
      ['the lease', 600_000, ['1 Error: cut', '0']],
    ])('claims nothing after a stop, and waits for the end of %s', async (what, stopGraceMs, left) => {
      for (const domain of ['a', 'a']) await put(domain);
      let finish: (() => void) | undefined;
      const hang = (_: StoredMessage, signal: AbortSignal) =>
        new Promise<void>((resolve, reject) => {
          finish = resolve;
          signal.addEventListener('abort', () => {
            reject(new Error('cut'));
          });
        });
      const { stop, loss, ended } = running({ deliver: hang, stopGraceMs });
      const respond = await until('the delivery', () => finish);
      stop.abort();
      await db.one('select 1');
      if (what === 'the delivery') respond();
      if (what === 'the lease') loss.abort();
      await ended;
      const attempts = "select array_agg(concat_ws(' ', attempts, error) order by position) from fencing.outbox";
      expect(await db.one(attempts)).toEqual(left);
    });

    describe('names the cause of a stall', () => {
      const OVERDUE = "update fencing.outbox_turn set due_at = now() - interval '1 h'";
      const MANY_COMMITS = 'do $$ begin for i in 0..5000 loop perform pg_current_xact_id(); commit; end loop; end $$';
      beforeEach(async () => {
        await dispatcher().deliverDue(LEASE);
        for (const length of [1, 2]) await put('a', length);
      });

      it.each([
        [[], 'select'],
        [['no_sender'], "update fencing.outbox_queue set served_at = now() - interval '1 h'"],
        [['parked'], `update fencing.outbox set state = 'parked', keep_order = true where payload = '"x"'`],
        [[], `update fencing.outbox set state = 'parked' where payload = '"x"'`],
        [['unscheduled'], 'delete from fencing.outbox_turn'],
        [['slow'], OVERDUE],
      ])('%j after: %s', async (expected, sql) => {
        await db.pool.query(sql);
        expect(await causes()).toEqual(expected);
      });

      it.each([
        [['locked'], 'begin; select from fencing.outbox for update'],
        [['slow'], "begin; select fencing.advance('outbox/pay', 1); select fencing.outbox_claim('pay', 1, 9)"],
        [['slow', 'old_snapshot'], 'begin isolation level repeatable read; select'],
      ])('%j during: %s', async (expected, sql) => {
        await db.pool.query(`update fencing.outbox set retry_at = now() - interval '2 h'; ${OVERDUE}`);
        const other = await db.pool.connect();
        onTestFinished(() => {
          other.release(true);
        });
        await other.query(sql);
        if (expected.includes('old_snapshot')) await db.pool.query(MANY_COMMITS);
        expect(await causes()).toEqual(expected);
      });
    });

    it('shows that it has a sender while all places are taken', { tags: ['full'] }, async () => {
      for (let at = 0; at < 16; at++) await put(`d${at}`);
      const responses: (() => void)[] = [];
      running({ deliver: () => new Promise((respond) => responses.push(respond)) });
      await until('all deliveries', () => responses.length === 16);
      await db.pool.query('update fencing.outbox_queue set served_at = null');
      await until('a heartbeat', async () => String(await causes()) === '', { everyMs: 250 });
      for (const respond of responses) respond();
    });
  });
});
