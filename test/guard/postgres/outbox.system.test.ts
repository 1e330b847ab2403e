/** Tests the outbox: messages that are written in the same transaction as their data, and their dispatcher. */
import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { outcomeOf } from '../../../src/guard/core/fenced.js';
import {
  type FencedLease,
  postgresFence,
  type PostgresFence,
  type PostgresPool,
} from '../../../src/guard/postgres/index.js';
import {
  DeliveryError,
  type DispatcherOptions,
  enqueue,
  enqueueStatement,
  outboxDispatcher,
  outboxDomain,
  type OutboxEntry,
  type OutboxMessage,
} from '../../../src/guard/postgres/outbox.js';
import { postgres } from '../../../src/cli/admin/postgres/store.js';
import { POSTGRES } from '../../support/third-party/postgres.js';
import { until } from '../../support/until.js';
import { viaJson } from '../json.js';
import { D } from '../lease.js';
import { readCompressed } from '../../suites/compat/compressed.js';
import { FencedDatabase, refused } from './database.js';
import { describeEach } from '../../support/matrix.js';

const OUTBOX = readFileSync('sql/postgres/outbox.sql', 'utf8');
const US = 'orders/us';
const lease = (token: number, domain: string): FencedLease => ({
  domain,
  token: BigInt(token),
  cluster: 'prod',
  incarnation: 'a'.repeat(32),
});
const mailer = (token: number): FencedLease => lease(token, outboxDomain('mail'));

/** A receiver that accepts each id once and records every arrival. */
class Receiver {
  readonly arrived: OutboxMessage[] = [];
  readonly taken = new Map<string, unknown>();
  readonly deliver = (message: OutboxMessage): Promise<void> => {
    this.arrived.push(message);
    expect(viaJson(message)).toMatchObject({ token: String(message.token) });
    if (!this.taken.has(message.id)) this.taken.set(message.id, message.payload);
    return Promise.resolve();
  };
  get payloads(): unknown[] {
    return this.arrived.map(({ payload }) => payload);
  }
}

describeEach(POSTGRES)('$name', (kind) => {
  describe.skipIf(kind.bin === undefined)('the outbox', () => {
    let db: FencedDatabase;
    let fence: PostgresFence;

    beforeAll(async () => {
      db = await FencedDatabase.start(kind);
      await db.pool.query(OUTBOX);
    }, 120_000);
    afterAll(() => db[Symbol.asyncDispose]());
    beforeEach(async () => {
      // A guard of an earlier test would notice that its fences are gone.
      fence = postgresFence(db.pool);
      await db.clear();
      await db.pool.query('truncate fencing.outbox, fencing.outbox_turn');
    });

    /** Changes the data and enqueues a message in one transaction, as a producer does. */
    const put = (token: number, payload: unknown, more: Partial<OutboxEntry> = {}) => {
      const { domain = D } = more;
      return outcomeOf(
        fence.fenced(lease(token, domain), async (tx) => {
          await tx.change('update stock set qty = qty - 1 where domain = $1', [domain]);
          return enqueue(tx, { queue: 'mail', domain, payload, ...more });
        }),
      );
    };
    const dispatcher = (deliver: (message: OutboxMessage, signal: AbortSignal) => Promise<void>, maxAttempts = 10) =>
      outboxDispatcher(db.pool, { queue: 'mail', deliver, maxAttempts, keepOrder: false });
    const waiting = () => db.one("select count(*)::int from fencing.outbox where state = 'pending'");
    const due = () => db.pool.query('update fencing.outbox set retry_at = clock_timestamp()');

    it('stores an error outside ASCII for a role that may not use PL/pgSQL', async () => {
      await db.pool.query(`create role hardened login; revoke usage on language plpgsql from public;
        grant usage on schema fencing to hardened; grant execute on all functions in schema fencing to hardened`);
      onTestFinished(async () => {
        await db.pool.query('grant usage on language plpgsql to public');
      });
      await put(5, 'a');
      const deliver = () => Promise.reject(new Error('5 €…'));
      await outboxDispatcher(db.server.pool({ user: 'hardened' }), { queue: 'mail', deliver }).deliverDue(mailer(5));
      expect(await db.one('select error from fencing.outbox')).toBe('Error: 5 €…');
    });
    const setAside = async (): Promise<unknown[]> =>
      (await db.pool.query<object>('select payload, state, error from fencing.outbox_set_aside')).rows;
    const applied = (value: number) => ({ status: 'applied', value, earlierIncarnation: undefined });

    const mailWith = (options: Omit<DispatcherOptions, 'queue'>, pool: PostgresPool = db.pool) =>
      outboxDispatcher(pool, { queue: 'mail', ...options });
    const running = (options: Omit<DispatcherOptions, 'queue'>, pool?: PostgresPool) => {
      const stop = new AbortController();
      const ended = mailWith(options, pool).run(mailer(1), stop.signal);
      onTestFinished(async () => {
        stop.abort();
        await ended;
      });
    };

    it('can be applied again without data loss, and requires the matching fencing.sql', async () => {
      await put(5, 'kept');
      await db.pool.query(OUTBOX);
      expect(await waiting()).toBe(1);
      await db.pool.query('update fencing.settings set version = 1');
      await expect(db.pool.query(OUTBOX)).rejects.toThrow(/apply fencing.sql of the same package first/);
      await db.pool.query('update fencing.settings set version = $1', [postgres.migration().version]);
    });

    describe('the producer', () => {
      it('writes neither data nor message if the work throws or the lease is stale or of another domain', async () => {
        expect(await put(6, 'first')).toMatchObject({ status: 'applied' });
        const failed = outcomeOf(
          fence.fenced(lease(6, D), async (tx) => {
            await enqueue(tx, { queue: 'mail', domain: D, payload: 'never' });
            throw new Error('no stock');
          }),
        );
        await expect(failed).rejects.toThrow('no stock');
        expect(await put(5, 'late')).toEqual({ status: 'stale', fence: 6n });
        const foreign = outcomeOf(
          fence.fenced(lease(6, D), async (tx) => {
            await tx.query('update stock set qty = 0');
            return enqueue(tx, { queue: 'mail', domain: US, payload: 'foreign' });
          }),
        );
        await refused(foreign, 'FT002');
        expect(await db.one('select json_agg(payload) from fencing.outbox')).toEqual(['first']);
        expect(await db.one('select sum(qty)::int from stock')).toBe(29);
      });

      it('has its message delivered even after its tenure has ended', async () => {
        const receiver = new Receiver();
        const done = await put(5, { to: 'ann', cents: 2 ** 53 - 1 });
        await fence.fenced(lease(6, D), () => undefined);
        expect(await dispatcher(receiver.deliver).deliverDue(mailer(1))).toEqual(applied(1));
        const id = done.status === 'applied' ? done.value : '';
        expect(receiver.arrived).toEqual([
          { id, domain: D, token: 5n, payload: { to: 'ann', cents: 2 ** 53 - 1 }, attempt: 1 },
        ]);
        expect(await waiting()).toBe(0);
      });

      it('may have a message cancelled if its tenure ends before the claim; an operator can resend it', async () => {
        const receiver = new Receiver();
        await put(5, 'too late', { cancelIfSuperseded: true });
        await put(5, 'in time', { cancelIfSuperseded: true, domain: US });
        await fence.fenced(lease(6, D), () => undefined);
        const mail = dispatcher(receiver.deliver);
        await mail.deliverDue(mailer(1));
        expect(receiver.payloads).toEqual(['in time']);
        const error = 'superseded by token 6 before it was claimed';
        expect(await setAside()).toEqual([{ payload: 'too late', state: 'cancelled', error }]);
        expect(await db.one('select fencing.outbox_retry(id) from fencing.outbox')).toBe(true);
        await mail.deliverDue(mailer(1));
        expect(receiver.payloads).toEqual(['in time', 'too late']);
      });
    });

    it('records the error of a failed delivery, whatever was thrown', async () => {
      const thrown = [
        new Error('bad \0 byte'),
        Object.create(null),
        new Error('a', { cause: new AggregateError(['b']) }),
      ];
      await put(5, 'x');
      const mail = dispatcher(() => {
        throw thrown.shift();
      });
      const error = () => db.one('select error from fencing.outbox');
      expect(await mail.deliverDue(mailer(1))).toEqual(applied(1));
      expect(await error()).toBe('Error: bad \ufffd byte');
      await due();
      expect(await mail.deliverDue(mailer(1))).toEqual(applied(1));
      expect(await error()).toBe('failed with something that has no text');
      await due();
      await mail.deliverDue(mailer(1));
      expect(await error()).toBe('Error: a; caused by AggregateError; caused by b');
    });

    it('notes earlier attempts on a cancelled message, because it may have arrived', async () => {
      await put(5, 'tried', { cancelIfSuperseded: true });
      const mail = dispatcher(() => Promise.reject(new Error('timed out')));
      await mail.deliverDue(mailer(1));
      await fence.fenced(lease(6, D), () => undefined);
      await mail.deliverDue(mailer(1));
      const error = 'superseded by token 6 before it was claimed again, after 1 attempts: Error: timed out';
      expect(await setAside()).toEqual([{ payload: 'tried', state: 'cancelled', error }]);
    });

    describe('delivery', () => {
      it('keeps the transaction order in each domain across retries, while other domains continue', async () => {
        const receiver = new Receiver();
        let broken = true;
        const mail = dispatcher((message) => {
          if (broken && message.payload === 'eu 1') throw new Error('mailbox full');
          return receiver.deliver(message);
        });
        for (const at of [1, 2, 3]) {
          await put(5, `eu ${at}`);
          await put(5, `us ${at}`, { domain: US });
        }
        expect(await mail.deliverDue(mailer(1))).toEqual(applied(2));
        for (const left of [1, 1, 0]) expect(await mail.deliverDue(mailer(1))).toEqual(applied(left));
        expect(receiver.payloads).toEqual(['us 1', 'us 2', 'us 3']);
        expect(await db.one('select error from fencing.outbox where payload = \'"eu 1"\'')).toBe('Error: mailbox full');
        broken = false;
        await due();
        for (const left of [1, 1, 1, 0]) expect(await mail.deliverDue(mailer(1))).toEqual(applied(left));
        expect(receiver.payloads.slice(3)).toEqual(['eu 1', 'eu 2', 'eu 3']);
      });

      it('doubles the delay with each attempt, then parks the message and continues with the next', async () => {
        const receiver = new Receiver();
        const mail = dispatcher(
          (message) =>
            message.payload === 'bad' ? Promise.reject(new Error('no such user')) : receiver.deliver(message),
          3,
        );
        await put(5, 'bad');
        await put(5, 'good');
        for (const [attempts, seconds] of [
          [1, 1],
          [2, 2],
          [3, 4],
        ]) {
          await due();
          const before = await db.one('select clock_timestamp()::text');
          expect(await mail.deliverDue(mailer(1))).toEqual(applied(1));
          const sql = `select json_build_array(attempts, retry_at - make_interval(secs => $1) between $2 and clock_timestamp())
            from fencing.outbox order by position limit 1`;
          expect(await db.one(sql, [seconds, before])).toEqual([attempts, true]);
        }
        expect(await setAside()).toEqual([{ payload: 'bad', state: 'parked', error: 'Error: no such user' }]);
        expect(receiver.payloads).toEqual([]);
        await mail.deliverDue(mailer(1));
        expect(receiver.payloads).toEqual(['good']);
      });

      it('does not count a message as sent by a generator that never ran', async () => {
        await put(5, 'lazy');
        await dispatcher(
          function* () {
            yield 1;
          } as never,
          1,
        ).deliverDue(mailer(1));
        expect(await setAside()).toMatchObject([
          { state: 'parked', error: expect.stringContaining('generator') as string },
        ]);
      });

      it('parks a message that used up its attempts without being marked', async () => {
        await put(5, 'poison');
        await db.pool.query('update fencing.outbox set attempts = 3');
        expect(await dispatcher(() => Promise.resolve(), 3).deliverDue(mailer(1))).toEqual(applied(0));
        const error = 'claimed, and no dispatcher lived to mark it';
        expect(await setAside()).toEqual([{ payload: 'poison', state: 'parked', error }]);
      });
    });

    it('offers every digit of a payload, and fails a delivery that reads the rounded one', async () => {
      const json = '{"a": 1541815603606036481, "b": 0.12345678901234567890}';
      const exact = '["1541815603606036481", 9007199254740991, 1000000000000000000000000, 0.10000000000000000000]';
      const statements = [json, exact, json].map((each) => enqueueStatement({ queue: 'mail', domain: D, json: each }));
      await fence.write(lease(5, D), statements);
      let sent = '';
      await mailWith({ deliver: (message) => Promise.resolve(void (sent = message.json)) }).deliverDue(mailer(1));
      expect(sent).toBe(json);
      using warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
      const careless = dispatcher(new Receiver().deliver);
      await careless.deliverDue(mailer(1));
      expect(await waiting()).toBe(1);
      await careless.deliverDue(mailer(1));
      expect(await db.one('select error from fencing.outbox')).toContain('use message.json');
      await due();
      await careless.deliverDue(mailer(1));
      expect(warn).toHaveBeenCalledExactlyOnceWith(expect.stringContaining('use message.json'));
    });

    it('rejects a queue that no dispatcher can serve in the new function, and warns in the old one', async () => {
      await refused(db.write(`select fencing.enqueue('order mails', '${D}', '1')`, 5), '22023');
      const notices: unknown[] = [];
      const pool = db.server
        .pool()
        .on('connect', (client) => client.on('notice', ({ message }) => notices.push(message)));
      await pool.query(`select fencing.advance('${D}', 5); select fencing.outbox_put('order mails', '${D}', '1')`);
      expect(notices).toEqual([expect.stringContaining("no dispatcher can serve the queue 'order mails'")]);
      expect(await waiting()).toBe(1);
    });

    describe('a failed message', () => {
      const fail = () => Promise.reject(new Error('down'));

      it.each([
        ['select fencing.outbox_retry(id) from fencing.outbox_set_aside', ['paid', 'shipped']],
        ["delete from fencing.outbox where state = 'parked'", ['shipped']],
      ])('keeps the default span and order under a dispatcher with other options, until: %s', async (sql, payloads) => {
        using warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
        await put(5, 'paid');
        await put(5, 'shipped');
        await mailWith({ deliver: fail }).deliverDue(mailer(1));
        await due();
        expect(await mailWith({ deliver: fail, maxAttempts: 1 }).deliverDue(mailer(2))).toEqual(applied(1));
        expect(await setAside()).toEqual([]);
        await db.pool.query("update fencing.outbox set retry_at = now(), give_up_at = give_up_at - interval '72 h'");
        await mailWith({ deliver: fail }).deliverDue(mailer(2));
        expect(warn).toHaveBeenCalledExactlyOnceWith(expect.stringMatching(/attempt 3: "Error: down".*later messages/));
        const receiver = new Receiver();
        expect(await dispatcher(receiver.deliver).deliverDue(mailer(2))).toEqual(applied(0));
        await db.pool.query(sql);
        for (let at = 0; at < 2; at++) await dispatcher(receiver.deliver).deliverDue(mailer(2));
        expect(receiver.payloads).toEqual(payloads);
      });

      it('causes a warning when the defaults let it block its domain', async () => {
        using warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
        await put(5, 'paid');
        await mailWith({ deliver: fail }).deliverDue(mailer(1));
        expect(warn).not.toHaveBeenCalled();
        await db.pool.query('update fencing.outbox set attempts = 9, retry_at = now()');
        await mailWith({ deliver: fail }).deliverDue(mailer(1));
        expect(warn).toHaveBeenCalledExactlyOnceWith(expect.stringMatching(/has failed 10 times: "Error: down"/));
        await due();
        const deliver = () => Promise.reject(new DeliveryError('no user', { park: true }));
        await mailWith({ deliver, onParked: vi.fn() }).deliverDue(mailer(1));
        expect(warn).toHaveBeenLastCalledWith(expect.stringMatching(/is parked.*later messages/));
      });

      it('is reported when its delivery or a claim parks it', async () => {
        await put(5, 'poison');
        await db.pool.query('update fencing.outbox set attempts = 10');
        await put(5, 'hopeless');
        const onParked = vi.fn();
        const deliver = () => Promise.reject(new DeliveryError("no user '\\", { park: true }));
        await mailWith({ deliver, onParked, maxAttempts: 10, keepOrder: false }).deliverDue(mailer(1));
        expect(onParked.mock.calls.flat()).toMatchObject([
          { domain: D, attempts: 10, error: 'claimed, and no dispatcher lived to mark it' },
          { domain: D, attempts: 1, error: "DeliveryError: no user '\\" },
        ]);
      });
    });

    describe('a claim', () => {
      const CLAIM = "select fencing.advance('outbox/mail', 1); select fencing.outbox_claim('mail', 16, 10)";
      const PUT = `select fencing.advance('${D}', 5); select fencing.outbox_put('mail', '${D}', '2')`;

      it.each([
        ['read committed', 'read committed', 'after'],
        ['serializable', 'read committed', 'after'],
        ['read committed', 'repeatable read', 'during'],
      ])(
        'keeps the turn of a producer at %s, if it runs at %s and that commits %s it',
        async (putAt, claimAt, when) => {
          const receiver = new Receiver();
          const mail = dispatcher(receiver.deliver);
          await put(5, 1);
          await mail.deliverDue(mailer(1));
          const [producer, claimer] = [db.server.pool({ max: 1 }), db.server.pool({ max: 1 })];
          await producer.query(`begin isolation level ${putAt}; ${PUT}`);
          await claimer.query(`begin isolation level ${claimAt}; select`);
          if (when === 'during') await producer.query('commit');
          await claimer.query(`${CLAIM}; ${CLAIM}; commit`);
          await producer.query('commit');
          for (const count of [1, 0]) expect(await mail.deliverDue(mailer(1))).toEqual(applied(count));
          expect(await db.one('select count(*)::int from fencing.outbox_turn')).toBe(0);
        },
      );

      it.each([1, 5_000])('reads few rows of a backlog in %i domains, with any statistics', async (domains) => {
        const pool = db.server.pool({ max: 1 });
        const rowsRead = async () => {
          const sql = `select sum(pg_stat_get_xact_tuples_returned(oid))::int as read
            from pg_class where relname like 'outbox%'`;
          const read = async () => (await pool.query<{ read: number }>(sql)).rows[0]?.read ?? NaN;
          await pool.query("begin; select fencing.advance('outbox/mail', 1)");
          const before = await read();
          await pool.query("select fencing.outbox_mark('mail', id) from fencing.outbox_claim('mail', 16, 10)");
          return read()
            .then((after) => after - before)
            .finally(() => pool.query('commit'));
        };
        await db.pool.query('vacuum analyze fencing.outbox, fencing.outbox_turn');
        for (let at = 0; at < 7; at++) await put(5, at).then(rowsRead);
        await pool.query(`insert into fencing.outbox (queue, domain, token, payload, cancel_if_superseded)
          select 'mail', 'd/' || n % ${domains}, 1, '1', true from generate_series(1, 5000) n`);
        for (const sql of ['select', 'analyze fencing.outbox, fencing.outbox_turn']) {
          await pool.query(sql);
          await put(5, 'last');
          expect(await rowsRead()).toSatisfy((rows: number) => rows > 0 && rows < 1_000);
        }
      });
    });

    describe('the dispatcher', () => {
      it('serves other domains while a delivery hangs, and neither repeats nor parks that one', async () => {
        await put(5, 'hangs');
        for (let at = 0; at < 20; at++) await put(5, at, { domain: US });
        let finish = (): void => undefined;
        const deliver = ({ domain }: OutboxMessage) =>
          domain === D ? new Promise<void>((done) => (finish = done)) : Promise.resolve();
        running({ deliver, maxAttempts: 1, workTimeoutMs: 600_000 });
        await until('the other domain', async () => (await waiting()) === 1);
        expect(await db.one("select json_agg(state || ' ' || attempts) from fencing.outbox")).toEqual(['pending 1']);
        finish();
      });

      it('outlasts its database without repeating a delivery, but throws an error that cannot pass', async () => {
        await put(5, 1);
        await put(5, 2);
        const receiver = new Receiver();
        const errors = ['ECONNREFUSED', '57P03', undefined].map((code) => Object.assign(new Error('away'), { code }));
        const pool: PostgresPool = {
          query: (text, values) => db.pool.query(text, values),
          connect() {
            const error = receiver.arrived.length === 1 ? errors.pop() : undefined;
            return error === undefined ? db.pool.connect() : Promise.reject(error);
          },
        };
        const onRetry = vi.fn();
        running({ deliver: receiver.deliver, onRetry }, pool);
        await until('both', async () => (await waiting()) === 0);
        expect([receiver.payloads, onRetry.mock.calls.length]).toEqual([[1, 2], 3]);
        const stranger = mailWith(receiver, db.server.pool({ user: 'stranger' }));
        await refused(stranger.run(mailer(1), new AbortController().signal), '28000');
        const secure = mailWith(receiver, db.server.pool({ ssl: true }));
        await expect(secure.run(mailer(1), new AbortController().signal)).rejects.toThrow('does not support SSL');
      });

      it.each(['first', 'later'])('uses no attempt for a %s transaction that it has given up', async (which) => {
        const pool = db.server.pool({ max: 1 });
        const stop = new AbortController();
        const mail = mailWith({ deliver: new Receiver().deliver, onRetry: stop.abort.bind(stop) }, pool);
        if (which === 'later') await mail.deliverDue(mailer(1));
        await put(5, 1);
        const taken = await pool.connect();
        vi.useFakeTimers({ toFake: ['setTimeout'] });
        const ended = mail.run(mailer(1), stop.signal);
        vi.runOnlyPendingTimers().useRealTimers();
        await ended;
        taken.release();
        expect((await pool.query('select attempts from fencing.outbox')).rows).toEqual([{ attempts: 0 }]);
      });

      it('asks for fence migrate on an old schema, and then delivers its messages at the first attempt', async () => {
        await db.pool.query('create database old');
        const pool = db.server.pool({ database: 'old' });
        // The dump changes the settings of its session.
        const loader = db.server.pool({ database: 'old' });
        await loader.query(readCompressed('test/suites/compat/fixtures/format-8/fences/postgres/dump.sql.gz'));
        await pool.query("delete from fencing.fence where domain = 'outbox/mail'");
        const receiver = new Receiver();
        const mail = mailWith({ deliver: receiver.deliver }, pool);
        const early = mail.deliverDue(mailer(1));
        await expect(early).rejects.toMatchObject({ code: 'NOT_MIGRATED' });
        await expect(early).rejects.toThrow('run fencepost fence migrate');
        await pool.query(postgres.migration().sql);
        for (const order of [1, 2]) {
          expect(await mail.deliverDue(mailer(1))).toEqual(applied(1));
          expect(receiver.arrived.at(-1)).toMatchObject({ payload: { order }, attempt: 1 });
        }
      });

      it('raises its fence again after a failover has lost it', async () => {
        const mail = dispatcher(new Receiver().deliver);
        expect(await mail.deliverDue(mailer(2))).toEqual(applied(0));
        await db.pool.query("delete from fencing.fence where domain = 'outbox/mail'");
        await put(5, 'after the failover');
        expect(await mail.deliverDue(mailer(2))).toEqual(applied(1));
        await expect(mail.deliverDue(mailer(1))).rejects.toMatchObject({ outcome: { status: 'stale', fence: 2n } });
      });

      it('resends under the same id if its predecessor died between sending and marking', async () => {
        const receiver = new Receiver();
        await put(5, 'once');
        let sent = false;
        const dying: PostgresPool = {
          query: (text, values) => db.pool.query(text, values),
          connect: () => (sent ? Promise.reject(new Error('the process is gone')) : db.pool.connect()),
        };
        const first = outboxDispatcher(dying, {
          queue: 'mail',
          deliver: async (message) => {
            await receiver.deliver(message);
            sent = true;
          },
        });
        await expect(first.deliverDue(mailer(1))).rejects.toThrow('the process is gone');
        expect(await waiting()).toBe(1);
        await dispatcher(receiver.deliver).deliverDue(mailer(2));
        expect(receiver.arrived.map(({ attempt }) => attempt)).toEqual([1, 2]);
        expect([...receiver.taken.values()]).toEqual(['once']);
        expect(await waiting()).toBe(0);
      });

      it.each(['delivered', 'failed'])('that was paused past its lease cannot mark a message as %s', async (how) => {
        await put(5, 'once');
        const held: (() => void)[] = [];
        const pausing = dispatcher(async () => {
          await new Promise<void>((done) => held.push(done));
          if (how === 'failed') throw new Error('no answer');
        });
        const first = outcomeOf(pausing.deliverDue(mailer(1)));
        await until('the first to send', () => held.length === 1);
        const second = pausing.deliverDue(mailer(2));
        await until('the second to send', () => held.length === 2);
        held[0]?.();
        expect(await first).toEqual({ status: 'stale', fence: 2n });
        const row = 'select json_build_array(claimed_by, attempts, error, state) from fencing.outbox';
        expect(await db.one(row)).toEqual([2, 2, null, 'pending']);
        held[1]?.();
        expect(await second).toEqual(applied(1));
        expect(await waiting()).toBe(how === 'failed' ? 1 : 0);
      });

      it('may mark only what it has claimed itself', async () => {
        await put(5, 'mine');
        const { rows } = await db.pool.query<{ id: string }>('select id from fencing.outbox');
        const marked = await outcomeOf(
          fence.fenced(mailer(3), async (tx) => {
            return (await tx.query("select fencing.outbox_mark('mail', $1) as done", [rows[0]?.id])).rows;
          }),
        );
        expect(marked).toMatchObject({ status: 'applied', value: [{ done: false }] });
        expect(await waiting()).toBe(1);
        for (const sql of [
          "fencing.outbox_claim('mail', 1, 1)",
          `fencing.outbox_mark('mail', '${rows[0]?.id ?? ''}')`,
        ]) {
          await refused(db.pool.query(`select ${sql}`), 'FT002');
          // A lease of another queue is rejected too.
          const other = outcomeOf(fence.fenced(lease(9, 'outbox/sms'), (tx) => tx.query(`select ${sql}`)));
          await refused(other, 'FT002');
        }
      });

      it('times out a slow delivery and aborts its signal', async () => {
        await put(5, 'slow');
        let told: unknown;
        const mail = outboxDispatcher(db.pool, {
          queue: 'mail',
          workTimeoutMs: 30,
          deliver: (_, signal) =>
            new Promise(() => {
              signal.addEventListener('abort', () => {
                told = signal.reason;
              });
            }),
        });
        expect(await mail.deliverDue(mailer(1))).toEqual(applied(1));
        expect(String(told)).toBe('Error: not delivered within 30 ms');
        expect(await db.one('select error from fencing.outbox')).toBe('Error: not delivered within 30 ms');
      });

      it('runs until it is aborted or its lease is rejected', async () => {
        const receiver = new Receiver();
        const mail = dispatcher(receiver.deliver);
        const stop = new AbortController();
        const first = mail.run(mailer(1), stop.signal);
        await put(5, 'one');
        await until('the first', () => receiver.payloads.length === 1);
        stop.abort();
        await first;
        const second = outcomeOf(mail.run(mailer(2), new AbortController().signal));
        await put(5, 'two');
        await until('the second', () => receiver.payloads.length === 2);
        await fence.fenced(mailer(3), () => undefined);
        expect(await second).toEqual({ status: 'stale', fence: 3n });
      });

      it('needs only the documented grants, which allow no other access', async () => {
        await db.pool.query(`
          drop role if exists producer, dispatcher; create role producer login; create role dispatcher login;
          select fencing.grant_access('producer'), fencing.grant_access('dispatcher');
          revoke execute on function fencing.outbox_claim, fencing.outbox_mark from producer`);
        const [producer, dispatching] = ['producer', 'dispatcher'].map((user) => db.server.pool({ user }));
        if (producer === undefined || dispatching === undefined) throw new Error('no pool');
        await postgresFence(producer).fenced(lease(5, D), (tx) =>
          enqueue(tx, { queue: 'mail', domain: D, payload: 1 }),
        );
        const receiver = new Receiver();
        const options = { queue: 'mail', deliver: receiver.deliver };
        await expect(outboxDispatcher(producer, options).deliverDue(mailer(1))).rejects.toThrow(/may not use/);
        expect(await outboxDispatcher(dispatching, options).deliverDue(mailer(1))).toEqual(applied(1));
        for (const pool of [producer, dispatching]) {
          await refused(pool.query('select * from fencing.outbox'), '42501');
          await refused(pool.query("select fencing.outbox_retry('00000000-0000-0000-0000-000000000000')"), '42501');
        }
      });
    });

    it('says what to do when outbox.sql is missing', async () => {
      await db.pool.query('drop function fencing.outbox_put');
      await expect(put(5, 'nowhere')).rejects.toThrow(/is missing from this database: run fencepost fence migrate/);
      await db.pool.query(OUTBOX);
    });
  });
});
