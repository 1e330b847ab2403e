/**
 * A small HTTP store with two accounts in LevelDB. `guarded` checks fencing tokens. `plain` ignores them, as most
 * services do.
 *
 *     POST /ACCOUNT/read    {lease}             returns the balance
 *     POST /ACCOUNT/pay     {lease, balance}    records a payment of 10, and the new balance
 *     GET  /ACCOUNT/audit                       fails unless the balance matches the payments
 */
import { once } from 'node:events';
import { createServer } from 'node:http';
import { json } from 'node:stream/consumers';
import { Level } from 'level';
import { isStale, levelFence } from 'fencepost/guard/leveldb';

const OPENING_BALANCE = 1_000;

/**
 * @param {string} directory
 * @returns {Promise<string>} the store's URL
 */
export async function startStore(directory) {
  /** @type {Level<string, string>} */
  const db = new Level(directory);
  await db.open();
  const guard = levelFence(db);
  const payments = { guarded: 0, plain: 0 };

  /** @param {string} account */
  const balanceOf = async (account) => Number((await db.get(account)) ?? OPENING_BALANCE);

  /** @param {'guarded' | 'plain'} account */
  async function audit(account) {
    const expected = OPENING_BALANCE - 10 * payments[account];
    const balance = await balanceOf(account);
    const report = `after ${payments[account]} payments of 10, the balance should be ${expected} and is ${balance}`;
    if (balance !== expected) throw new Error(report);
    return report;
  }

  /** @param {import('node:http').IncomingMessage} request */
  async function handle(request) {
    const [, name, action] = (request.url ?? '').split('/');
    const account = name === 'guarded' ? name : 'plain';
    if (action === 'audit') return audit(account);
    const body = /** @type {any} */ (await json(request));
    const lease = { ...body.lease, token: BigInt(body.lease.token) };
    if (action === 'read') {
      // The fence is raised before the read, so that an earlier holder cannot write after it.
      return String(await (account === 'guarded' ? guard.fenced(lease, () => balanceOf(account)) : balanceOf(account)));
    }
    if (account === 'guarded') {
      try {
        await guard.fenced(lease, (data) => {
          data.put(account, String(body.balance));
        });
      } catch (error) {
        if (isStale(error)) return 'REJECTED as stale';
        throw error;
      }
    } else await db.put(account, String(body.balance));
    payments[account]++;
    return 'applied';
  }

  const server = createServer((request, response) => {
    // A paused worker would otherwise wake with a connection that has timed out.
    response.setHeader('connection', 'close');
    handle(request).then(
      (text) => response.end(text),
      (error) => response.writeHead(500).end(error.message),
    );
  });
  await once(server.listen(0, '127.0.0.1').unref(), 'listening');
  return `http://127.0.0.1:${/** @type {import('node:net').AddressInfo} */ (server.address()).port}`;
}
