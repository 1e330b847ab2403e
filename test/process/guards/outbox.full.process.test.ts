/**
 * Tests the outbox with a side effect that cannot be undone: sending a mail. It runs three nodes, a database, and a
 * mail server that accepts each id once. Producer and dispatcher processes are killed, or paused past their TTL, at
 * the worst moment.
 */
import { readFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { FencedDatabase } from '../../guard/postgres/database.js';
import { POSTGRES } from '../../servers/postgres.js';
import { MailServer } from '../../support/mail-server.js';
import { until } from '../../support/until.js';
import { ProcessCluster } from '../harness/cluster.js';
import { ROOT } from '../harness/package.js';
import type { OutboxReport, OutboxConfig, OutboxTask } from './outbox-child.js';
import { bundle, IpcChild } from '../harness/ipc-child.js';

const OUTBOX = readFileSync('src/guard/postgres/outbox.sql', 'utf8');

describe.each(POSTGRES)('$name', (kind) => {
  describe.skipIf(kind.bin === undefined)('with a mail outbox', () => {
    let cluster: ProcessCluster;
    let db: FencedDatabase;
    let programs: string;
    let mails: MailServer;
    const children: IpcChild<OutboxReport, OutboxTask>[] = [];

    beforeAll(async () => {
      [cluster, db, programs] = await Promise.all([
        ProcessCluster.started({ nodes: 1 }),
        FencedDatabase.start(kind, []),
        bundle('outbox', 'process/guards/outbox-child.ts'),
      ]);
      await db.pool.query(OUTBOX);
    });
    afterAll(async () => {
      await db[Symbol.asyncDispose]();
      await cluster[Symbol.asyncDispose]();
      await rm(programs, { recursive: true, force: true });
    });
    beforeEach(async () => {
      mails = await MailServer.start();
      await db.pool.query(`
        truncate fencing.outbox; drop table if exists orders;
        create table orders (id int, status text); insert into orders values (7, 'paid')`);
    });
    afterEach(async () => {
      await Promise.all(children.splice(0).map((child) => child.kill()));
      await mails[Symbol.asyncDispose]();
    });

    const start = (role: OutboxConfig['role'], name: string, guarded = true) => {
      const order: OutboxConfig = {
        role,
        name,
        package: ROOT,
        endpoints: cluster.endpoints,
        connection: db.server.connection,
        ttlMs: 3_000,
        waitMs: 60_000,
        url: mails.url,
        guarded,
      };
      const child = new IpcChild<OutboxReport, OutboxTask>(join(programs, 'outbox-child.mjs'), order);
      children.push(child);
      return child;
    };
    /** Commits a mail to the outbox. */
    const put = async (status: string): Promise<void> => {
      const sql = `begin; select fencing.advance('orders/8', 1);
        select fencing.outbox_put('mail', 'orders/8', '{"text": "order 8 is ${status}"}'); commit`;
      await db.pool.query(sql);
    };
    const emptied = () =>
      until('an empty outbox', async () => (await db.one('select count(*)::int from fencing.outbox')) === 0);
    /** Both producers read the order. The second cancels it while the first is paused. Then the first ships it. */
    const shippedLate = async (guarded: boolean): Promise<string> => {
      const first = start('producer', 'first', guarded);
      await first.next('read');
      first.signal('SIGSTOP');
      const second = start('producer', 'second', guarded);
      expect(await second.next('read')).toMatchObject({ status: 'paid' });
      second.tell({ status: 'cancelled' });
      expect(await second.next('wrote')).toMatchObject({ status: 'applied' });
      first.tell({ status: 'shipped' });
      first.signal('SIGCONT');
      const { status } = await first.next('wrote');
      await start('dispatcher', 'mailer').next('leads');
      await emptied();
      return status;
    };

    it('a stale producer sends no mail', async () => {
      expect(await shippedLate(true)).toBe('stale');
      expect(mails.texts).toEqual(['order 7 is cancelled']);
      expect(await db.one('select status from orders')).toBe('cancelled');
    });

    it('a stale producer without the guard sends a second, conflicting mail', async () => {
      expect(await shippedLate(false)).toBe('applied');
      expect(mails.texts).toEqual(['order 7 is cancelled', 'order 7 is shipped']);
    });

    it('a mail is resent and accepted once, in order, if its dispatcher is killed before marking it', async () => {
      mails.hold('first');
      const first = start('dispatcher', 'first');
      await first.next('leads');
      await put('packed');
      await put('shipped');
      await until('the mail', () => mails.arrivals.length === 1);
      await first.kill();
      await start('dispatcher', 'second').next('leads');
      await emptied();
      const [sent, again] = mails.arrivals;
      expect([sent?.from, again?.from, again?.id]).toEqual(['first', 'second', sent?.id]);
      expect(mails.texts).toEqual(['order 8 is packed', 'order 8 is shipped']);
    });

    it('a dispatcher that is paused before marking a mail is rejected, and its successor marks it', async () => {
      mails.hold('first');
      mails.hold('second');
      const first = start('dispatcher', 'first');
      const { token } = await first.next('leads');
      await put('packed');
      await until('the mail', () => mails.arrivals.length === 1);
      first.signal('SIGSTOP');
      const second = start('dispatcher', 'second');
      expect(BigInt((await second.next('leads')).token)).toBeGreaterThan(BigInt(token));
      await until('the mail again', () => mails.arrivals.length === 2);
      // The first dispatcher finds the mail server's response waiting when it resumes.
      mails.release('first');
      first.signal('SIGCONT');
      expect(await first.next('refused')).toMatchObject({ status: 'stale' });
      expect(await db.one('select attempts from fencing.outbox')).toBe(2);
      mails.release('second');
      await emptied();
      expect(mails.texts).toEqual(['order 8 is packed']);
    });
  });
});
