/** A holder of an etcd lock. It renews its etcd lease, raises the fence, and writes when the test tells it to. */
import process from 'node:process';
import { setInterval } from 'node:timers';
import { outcomeOf } from 'fencepost/guard/http';
import { postgresFence } from 'fencepost/guard/postgres';
import pg from 'pg';

const { url, connection, qty, recipe } = JSON.parse(process.argv[2]);
const { lockInEtcd } = await import(recipe);
// An orphan must not outlive its test.
process.on('disconnect', () => process.exit());

const call = async (path, body) =>
  (await globalThis.fetch(`${url}/v3/${path}`, { method: 'POST', body: JSON.stringify(body) })).json();
const fence = postgresFence(new pg.Pool(connection), { limitMs: 60_000 });
const { ID } = await call('lease/grant', { TTL: 5 });
setInterval(() => void call('lease/keepalive', { ID }).catch(() => undefined), 500);

const lease = await lockInEtcd(url, 'orders/eu', ID);
process.on('message', async () => {
  const { status } = await outcomeOf(
    fence.fenced(lease, (tx) => tx.query('update stock set qty = $1 where id = 1', [qty])),
  );
  process.send({ type: 'wrote', status });
});
process.send({ type: 'opened', status: (await outcomeOf(fence.fenced(lease, () => undefined))).status });
