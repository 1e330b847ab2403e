// The load, which runs in a pod. It holds one lease throughout, while two loops compete for another. It prints each
// grant, and exits at a lost lease, a failed call, a second holder or a token that did not grow.
import assert from 'node:assert/strict';
import console from 'node:console';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from 'fencepost';

// The TTL exceeds the 30 s for which the cluster's DNS may return the address of a deleted pod.
const options = { ttlMs: 90_000, waitMs: 300_000 };
const client = connect({ callTimeoutMs: 120_000 });
const held = await client.acquire('load/held', options);
let [highest, busy] = [0n, false];

async function work({ token }) {
  held.signal.throwIfAborted();
  assert(!busy, 'two holders at once');
  assert(token > highest, `token ${token} follows ${highest}`);
  [highest, busy] = [token, true];
  console.log(`granted ${token}`);
  await sleep(1_000);
  busy = false;
}

async function compete() {
  const survive = (error) => {
    if (error.code !== 'LEASE_LOST') throw error;
  };
  for (;;) await client.withLease('load/contended', options, work).catch(survive);
}

await Promise.all([compete(), compete()]);
