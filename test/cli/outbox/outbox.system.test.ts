import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer, type IncomingHttpHeaders } from 'node:http';
import { createRequire } from 'node:module';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { startTestServer, type TestServer } from '../../../src/testing/index.js';
import { freePort } from '../../../src/testing/processes/ports.js';
import { FencedDatabase } from '../../guard/postgres/database.js';
import { fencepost } from '../../support/processes/package.js';
import { POSTGRES } from '../../support/third-party/postgres.js';
import { addressOf, doctor, fence, FOLDER } from '../fence/support.js';
import { run } from '../kit.js';
import { describeEach } from '../../support/matrix.js';

const { Webhook } = createRequire(`${FOLDER}/`)('standardwebhooks') as {
  Webhook: new (secret: string) => { verify(body: string, headers: object): unknown };
};
const SECRETS = [24, 64].map((bytes) => `whsec_${randomBytes(bytes).toString('base64')}`);
const NO_ID = '00000000-0000-0000-0000-000000000000';

/** A receiver whose response is that of `respond`. */
async function receiver(respond: (body: string) => [number, Record<string, string>?, string?]) {
  const requests: { body: string; headers: IncomingHttpHeaders }[] = [];
  const server = createServer((request, response) => {
    text(request).then(
      (body) => {
        requests.push({ body, headers: request.headers });
        const [status, headers, reply] = respond(body);
        response.writeHead(status, headers).end(reply);
      },
      () => response.destroy(),
    );
  });
  const port = await freePort();
  await once(server.listen(port, '127.0.0.1'), 'listening');
  return { requests, url: `http://127.0.0.1:${port}/hidden`, [Symbol.dispose]: () => server.close() };
}

it.each([
  ['run', {}, /--at is missing.*the queue is missing.*--post is missing/s],
  ['run a//b --at redis://x --post x/hidden', {}, /not the scheme redis.*queue must be.*starts with https/s],
  ['run q --post https://u:hidden@127.0.0.1 --secret-file hidden', {}, /cannot be read.*no user or password/s],
  [
    'run q',
    { FENCEPOST_WEBHOOK_SECRET: 'hidden', FENCEPOST_WEBHOOK_AUTHORIZATION: 'hidden\nx' },
    /24 to 64.*one line/s,
  ],
  ['run q', { FENCEPOST_WEBHOOK_SECRET: '' }, /FENCEPOST_WEBHOOK_SECRET must hold/],
  ['run q --post http://127.0.0.1 --proxy u:hidden@127.0.0.1', {}, /--proxy must be a URL/],
  ['run q --post http://127.0.0.1', { NODE_USE_ENV_PROXY: '1', HTTP_PROXY: 'hidden' }, /HTTP_PROXY must be a URL/],
  ['run q --post http://127.0.0.1 --post-cert-file hidden', {}, /give both.*with https.*cannot be read/s],
  [`run q --post-cert-file ${import.meta.filename} --post-key-file ${import.meta.filename}`, {}, /key as PEM/],
  ['run q --post http://example.invalid', { FENCEPOST_WEBHOOK_AUTHORIZATION: 'Bearer hidden' }, /in clear/],
  ['run q --concurrency 0', {}, /--concurrency must be .*1 to 1.?000/],
  ['discard q', {}, /either ids of messages or --parked or --cancelled/],
  ['retry q whsec_hidden --post x', {}, /--post applies only to run.*is not a UUID/s],
])('rejects outbox %s without quoting a secret', async (line, environment, message) => {
  const { code, err } = await run(`outbox ${line}`, undefined, { environment });
  expect([code, err]).toEqual([2, expect.stringMatching(message)]);
  expect(err).not.toContain('hidden');
});

describeEach(POSTGRES)('$name', (kind) => {
  describe.skipIf(kind.bin === undefined)('fencepost outbox', () => {
    let db: FencedDatabase;
    let node: TestServer;
    const at = (user: string) => addressOf(db.server).replace('postgres@', `${user}@`);
    const outbox = (line: string, user = 'postgres') =>
      run(`outbox ${line} --at ${at(user)}`, undefined, { folder: FOLDER });
    const put = (json: string, domain = 'a') =>
      db.write(`select fencing.enqueue('pay', '${domain}', '${json}')`, 5, domain);
    const sender = (url: string, flags: string[] = [], user = 'app') =>
      fencepost(['outbox', 'run', 'pay', '--at', at(user), '--post', url, ...flags], {
        env: {
          TZ: 'Asia/Tokyo',
          FENCEPOST_ENDPOINTS: node.endpoints.join(),
          FENCEPOST_WEBHOOK_SECRET: SECRETS.join('\r\n'),
          FENCEPOST_WEBHOOK_AUTHORIZATION: 'Bearer hidden',
        },
      });

    beforeAll(async () => {
      [db, node] = await Promise.all([FencedDatabase.start(kind), startTestServer()]);
      await db.pool.query('create role app login; create role stranger login');
      await fence(`migrate --grant app --at ${at('postgres')}`);
    }, 120_000);
    afterAll(() => Promise.all([db[Symbol.asyncDispose](), node.stop()]));
    beforeEach(() => db.pool.query('truncate fencing.outbox, fencing.outbox_turn'));

    it("posts what the standard's library verifies, and hands over to a standby at a signal", async () => {
      using shop = await receiver(() => [204]);
      const json = '{"to": "Zoë 😀", "account": 1541815603606036481}';
      await put(json);
      const id = await db.one('select id from fencing.outbox');
      await using first = sender(shop.url);
      const { body, headers } = await first.until('the message', () => shop.requests[0]);
      expect(body).toBe(json);
      expect(headers).toMatchObject({ 'webhook-id': id, 'idempotency-key': id, authorization: 'Bearer hidden' });
      for (const secret of SECRETS) expect(new Webhook(secret).verify(body, headers)).toMatchObject({ to: 'Zoë 😀' });
      await using second = sender(shop.url);
      await second.until('the standby', () => second.stderr.includes('standby'));
      await first.kill('SIGTERM');
      expect(first.exit).toBe(0);
      await put('2');
      await second.until('the next message', () => shop.requests.at(-1)?.body === '2');
      await second.kill('SIGTERM');
    });

    it.each([
      ['LATIN1', 'Ungültig', 'Ungültig'],
      ['LATIN1', 'x'.repeat(201), `${'x'.repeat(200)}...`],
      ['LATIN1', "5 € isn't $mark$", "5 \\u{20ac} isn't $mark$"],
      ['UTF8', "5 € isn't $mark$", "5 € isn't $mark$"],
    ])('stores an error page in %s, and retries (%#)', async (encoding, page, stored) => {
      const database = `pages_${randomBytes(4).toString('hex')}`;
      await db.pool.query(`create database ${database} encoding '${encoding}' template template0`);
      const address = new URL(database, at('postgres')).href;
      await fence(`migrate --at ${address}`);
      const pool = db.server.pool({ database });
      await pool.query("select fencing.advance('a', 5), fencing.enqueue('pages', 'a', '1')");
      using shop = await receiver(() => [502, {}, page]);
      await using dispatcher = fencepost(['outbox', 'run', 'pages', '--at', address, '--post', shop.url], {
        env: { FENCEPOST_ENDPOINTS: node.endpoints.join(), FENCEPOST_WEBHOOK_SECRET: SECRETS.join('\n') },
      });
      const storedError = async () =>
        (await pool.query<{ error: string }>('select error from fencing.outbox where error is not null')).rows[0];
      const { error } = await dispatcher.until('the stored error', storedError);
      expect(error.split('starts with: ')[1]).toBe(stored);
      await pool.query('update fencing.outbox set retry_at = now()');
      await dispatcher.until('the retry', () => shop.requests.length > 1);
      await dispatcher.kill('SIGTERM');
      expect(dispatcher.exit).toBe(0);
    });

    it('honours Retry-After in all forms, for up to a day, and retries for three days', async () => {
      const date = 'Sun, 06 Nov 1994 08:00:00 GMT';
      const values = ['3600', date.replace('08', '10'), '9'.repeat(400), 'soon', 'Sun Nov  6 11:00:00 1994'];
      using shop = await receiver((body) => [429, { date, 'retry-after': values[Number(body)] ?? '' }]);
      for (const index of values.keys()) await put(String(index), `d${index}`);
      await using child = sender(shop.url);
      await child.until('the errors', async () => (await db.one('select count(error)::int from fencing.outbox')) === 5);
      const hoursTo = (column: string) =>
        db.one(
          `select json_agg(round(extract(epoch from ${column} - now()) / 3600) order by position) from fencing.outbox`,
        );
      expect(await hoursTo('retry_at')).toEqual([1, 2, 24, 0, 3]);
      expect(await hoursTo('give_up_at')).toEqual([72, 72, 72, 72, 72]);
      await child.kill('SIGTERM');
    });

    it('pauses the queue in sight of the operator, until a retry', async () => {
      let status = 429;
      using shop = await receiver(() => [status, { 'retry-after': '3600' }]);
      for (let index = 0; index < 40; index++) await put('1', `d${index}`);
      const address = `127.0.0.1:${await freePort()}`;
      await using child = sender(shop.url, ['--metrics-address', address]);
      await child.until('the pause', async () => (await outbox('status', 'app')).out.includes('paused:'));
      const inFlight = 'select count(*)::int from fencing.outbox where attempts > 0 and error is null';
      await child.until('the errors', async () => (await db.one(inFlight)) === 0);
      expect((await outbox('status', 'app')).out).toMatch(/stalled +paused: .* another \d+ s.*status 429/);
      const metrics = await (await fetch(`http://${address}/metrics`)).text();
      expect(metrics.match(/(?<=cause=")\w+(?=.* 1$)/gm)).toEqual(['paused', 'failing']);
      // The 16th rejection starts the pause, and up to 15 further requests are in flight by then.
      const rejected = shop.requests.length;
      expect(rejected).toBeLessThan(32);
      status = 200;
      await outbox('retry pay --all');
      await child.until('all', () => shop.requests.length === rejected + 40);
      await child.kill('SIGTERM');
    });

    it('delays only the domain with --pause-per-domain', async () => {
      using shop = await receiver(() => [429, { 'retry-after': '3600' }]);
      for (let index = 0; index < 40; index++) await put('1', `d${index}`);
      await using child = sender(shop.url, ['--pause-per-domain']);
      await child.until('every domain', () => shop.requests.length >= 40);
      await child.kill('SIGTERM');
      expect(shop.requests).toHaveLength(40);
    });

    it('tells status and the metrics that it cannot reach the cluster', async () => {
      using shop = await receiver(() => [200]);
      await db.pool.query('truncate fencing.outbox_queue');
      await put('1');
      const [closed, address] = [`127.0.0.1:${await freePort()}`, `127.0.0.1:${await freePort()}`];
      await using child = sender(shop.url, ['--endpoints', closed, '--timeout', '1s', '--metrics-address', address]);
      await child.until(
        'the note',
        async () => (await db.one('select count(note)::int from fencing.outbox_queue')) === 1,
      );
      expect((await outbox('status', 'app')).out).toMatch(new RegExp(`no_sender: .*One reported .*${closed}`));
      const metrics = await (await fetch(`http://${address}/metrics`)).text();
      expect(metrics).toContain('fencepost_outbox_stalled{cause="cluster",queue="pay"} 1');
    });

    it('parks a redirected message in sight of the operator, and keeps its successor until the retry', async () => {
      let status = 302;
      using shop = await receiver((body) => [body === '"paid"' ? status : 200, { location: '/hidden-too' }]);
      for (const json of ['"paid"', '"shipped"']) await put(json);
      const address = `127.0.0.1:${await freePort()}`;
      await using child = sender(shop.url, ['--retry-for', '1ms', '--metrics-address', address]);
      await child.until('the report', () => /parked: .* of a, .*status 302, and redirects are not/.test(child.stderr));
      await put('"other"', 'b');
      await child.until('the other', async () => (await db.one('select count(*)::int from fencing.outbox')) === 2);
      expect([...new Set(shop.requests.splice(0).map(({ body }) => body))]).toEqual(['"paid"', '"other"']);

      await db.pool.query("update fencing.outbox set created_at = now() - interval '5 h'");
      expect((await outbox('status', 'app')).out).toMatch(
        /pending +1\noldest +5 h.*\nparked +1\n[^]*a +parked +yes .*302/,
      );
      expect((await doctor(at('app'))).faults).toEqual(
        expect.arrayContaining(['outbox-parked pay', 'outbox-stuck pay']),
      );
      const metrics = await (await fetch(`http://${address}/metrics`)).text();
      expect(metrics).toContain('fencepost_outbox_messages{state="parked",queue="pay"} 1');
      expect(metrics).toMatch(/oldest_pending_seconds{queue="pay"} 18\d{3}\n/);
      const namesIn = (source: string) => [...new Set(source.match(/fencepost_outbox_\w+/g))].sort();
      expect(namesIn(metrics)).toEqual(namesIn(readFileSync('docs/operations/outbox.md', 'utf8')));
      expect(namesIn(metrics)).toEqual(namesIn(metrics + readFileSync('cluster/monitoring/alerts.yml', 'utf8')));

      status = 200;
      expect((await outbox('retry pay --all', 'app')).err).toContain('connect as the owner');
      expect((await outbox('retry pay --all')).out).toBe('due again  1');
      await child.until('both', () => shop.requests.length === 2);
      expect(shop.requests.map(({ body }) => body)).toEqual(['"paid"', '"shipped"']);
      await child.kill('SIGTERM');
      expect(child.output).not.toMatch(/hidden|whsec/);
    });

    it('shows the start of a rejection as plain text, and the command that unblocks the domain', async () => {
      const reply = `\u001b[2J\0 duplicate\r\nkey for Bearer hidden ${'😀'.repeat(30_000)}`;
      using shop = await receiver((body) => (body === '"paid"' ? [409, {}, reply] : [200]));
      for (const json of ['"paid"', '"shipped"']) await put(json);
      await using child = sender(shop.url);
      await child.until('a retry', () => shop.requests.length > 1);

      const { out } = await outbox('status', 'app');
      expect(out).toMatch(
        /failing .*status 409; the response starts with: \\u001b\[2J\ufffd duplicate key for Bearer … (😀){100,200}…\n/,
      );
      const [, discard = ''] = /fencepost outbox (discard pay \S+)/.exec(out) ?? [];
      expect((await outbox(discard)).code).toBe(0);
      await child.until('the next message', () => shop.requests.at(-1)?.body === '"shipped"');
      expect(child.output).toContain('status 409');
      expect(child.output).not.toContain('duplicate');
    });

    it('discards all named messages or none, or one state', async () => {
      for (const json of ['1', '1541815603606036481']) await put(json);
      await db.pool.query("update fencing.outbox set state = 'cancelled' where payload <> '1'");
      const id = String(await db.one("select id from fencing.outbox where payload = '1'"));
      expect(await outbox(`discard pay ${id} ${NO_ID}`)).toMatchObject({ code: 3, out: '' });
      expect((await outbox('retry pya --all')).err).toBe('the queue pya has no messages; these queues have some: pay');
      expect((await outbox('discard pay --parked')).out).toBe('discarded  0');
      expect((await outbox('retry pay --all')).out).toBe('due again  0');
      expect((await outbox('discard pay --cancelled')).out).toMatch(/a +1541815603606036481\ndiscarded {2}1$/);
      expect(JSON.parse((await outbox(`discard pay ${id.toUpperCase()} --json`)).out)).toEqual({
        queue: 'pay',
        messages: [{ id, domain: 'a', payload: '1' }],
      });
      expect((await outbox('status')).out).toBe('the outbox is empty');
    });

    it('exits while the queue of another database has the lease, also if its own was down at the start', async () => {
      await db.pool.query('create database other connection limit 0');
      await fence(`migrate --grant app --at ${new URL('other', at('postgres')).href}`);
      const other = new URL('other', at('app')).href;
      using shop = await receiver(() => [204]);
      await using first = sender(shop.url);
      await first.until('the lease', () => first.stderr.includes('sending'));
      await using second = fencepost(['outbox', 'run', 'pay', '--at', other, '--post', shop.url], {
        env: { FENCEPOST_ENDPOINTS: node.endpoints.join() },
      });
      await second.until('the outage', () => second.stderr.includes('unsigned'));
      await db.pool.query('alter database other connection limit -1');
      await first.until('the exit of the second', () => second.exit !== undefined);
      expect([second.exit, second.stderr]).toEqual([3, expect.stringContaining('a queue pay in another database')]);
      await first.kill('SIGTERM');
    });

    it('fails at its start without the grant', async () => {
      using shop = await receiver(() => [200]);
      const { code, stderr } = await sender(shop.url, [], 'stranger').result();
      expect([code, stderr]).toEqual([3, expect.stringContaining('fence migrate --grant ROLE')]);
    });
  });
});
