import { createRequire } from 'node:module';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { connect } from '../../../src/client/index.js';
import type * as outbox from '../../../src/guard/postgres/outbox.js';
import { buildRelease } from '../../suites/compat/history.js';
import { RELEASES } from '../../suites/compat/releases.js';
import { ROOT } from '../../support/processes/package.js';
import { ofDomain, type Route, startRoute } from './route.js';

const DOMAINS = ['a', 'b', 'c'];

async function post({ receiverUrl, secret }: Route, { id, payload }: outbox.OutboxMessage): Promise<void> {
  const { Webhook } = createRequire(join(ROOT, 'test/support/third-party/package.json'))('standardwebhooks') as {
    Webhook: new (secret: string) => { sign(id: string, at: Date, body: string): string };
  };
  const [body, now] = [JSON.stringify(payload), new Date()];
  const headers = {
    'webhook-id': id,
    'webhook-timestamp': String(Math.floor(now.getTime() / 1000)),
    'webhook-signature': new Webhook(secret).sign(id, now, body),
  };
  await fetch(receiverUrl, { method: 'POST', headers, body });
}

it('the dispatcher of 0.4.0 and `outbox run` take turns, and each resends what the other left', async (context) => {
  const release = await buildRelease(RELEASES[3], context);
  const { outboxDispatcher } = release.load('fencepost/guard/outbox') as typeof outbox;
  const route = await startRoute(context, 1);
  const pool = route.database.pool({ user: 'app' });
  await using client = connect({ endpoints: route.cluster.endpoints });
  const sent: string[] = [];
  const produce = async (): Promise<void> => {
    for (const domain of [...DOMAINS, ...DOMAINS, ...DOMAINS]) {
      const json = JSON.stringify({ n: sent.length, from: domain });
      await pool.query(
        `select fencing.advance('${domain}', 1); select fencing.outbox_put('pay', '${domain}', '${json}')`,
      );
      sent.push(json);
    }
  };
  /** A turn empties the queue. The receiver then dies before a response, which leaves a backlog with failed messages. */
  const turn = async (): Promise<void> => {
    const receiver = await route.startReceiver();
    if (sent.length > 0) await receiver.untilOutput(/duplicate/);
    await produce();
    await receiver.until('an empty outbox', route.isEmpty);
    const received = route.received().map((body) => body.replaceAll(' ', ''));
    for (const domain of DOMAINS) expect(ofDomain(received, domain)).toEqual(ofDomain(sent, domain));
    receiver.signal('SIGUSR2');
    await produce();
    expect(await receiver.untilExit()).toBe('SIGKILL');
  };

  await route.migrate(release);
  for (let round = 0; round < 2; round++) {
    await client.withLease('outbox/pay', { waitMs: 90_000 }, async (lease) => {
      const stop = new AbortController();
      const dispatcher = outboxDispatcher(pool, { queue: 'pay', deliver: (message) => post(route, message) });
      await Promise.all([
        dispatcher.run(lease, stop.signal),
        turn().finally(() => {
          stop.abort();
        }),
      ]);
    });
    if (round === 0) await route.migrate();
    const current = route.startDispatcher();
    await turn();
    await current.kill();
  }
});
