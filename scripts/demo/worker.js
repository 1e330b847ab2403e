/** Pays from one account, again and again. The argument is the URL of the account at the demo's store. */
import { setTimeout as sleep } from 'node:timers/promises';
import { connect, LeaseLostError } from 'fencepost';

const [account = ''] = process.argv.slice(2);
// The demo tells of the lost lease itself, so the client's warning would be a duplicate.
const client = connect({ logger: { debug: () => undefined, warn: () => undefined } });

for (;;) {
  await client
    .withLease('account', { ttlMs: 3_000, waitMs: 60_000 }, async ({ domain, token, cluster, incarnation }) => {
      // Tokens are strings in JSON, because some parsers would round such large numbers.
      const lease = { domain, token: String(token), cluster, incarnation };
      const balance = Number(await post('read', { lease })) - 10;
      // Garbage collection, swapping or a suspended machine can pause the process here, after any check of its lease.
      await sleep(1_000);
      console.log(`writes the balance ${balance} under token ${token}: ${await post('pay', { lease, balance })}`);
    })
    .catch(continueAfterLoss);
}

/** @param {unknown} error */
function continueAfterLoss(error) {
  if (!(error instanceof LeaseLostError)) throw error;
}

/**
 * @param {string} action
 * @param {object} body
 * @returns {Promise<string>}
 */
async function post(action, body) {
  const response = await fetch(`${account}/${action}`, { method: 'POST', body: JSON.stringify(body) });
  if (!response.ok) throw new Error(await response.text());
  return response.text();
}
