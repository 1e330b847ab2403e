/**
 * A worker that acquires an account's lease, reads the balance, computes a new one and writes it. It performs one step
 * per IPC message, so that `play.js` controls the timing.
 */
import { connect } from 'fencepost';
import { callStore } from './ask.js';

const [name = '', endpoints = '', store = '', mode = '', domain = ''] = process.argv.slice(2);
const client = connect({ endpoints: endpoints.split(','), holder: `worker ${name}` });
const guarded = mode === 'guarded';

/** @type {Awaited<ReturnType<typeof client.acquire>> | undefined} */
let lease;

/** @param {object} message */
function say(message) {
  return new Promise((resolve) => {
    process.send?.(message, resolve);
  });
}

/** The lease fields that the store's guard needs. */
function credentials() {
  if (lease === undefined) throw new Error('no lease');
  const { token, cluster, incarnation } = lease;
  return { domain, token: token.toString(), cluster, incarnation };
}

/** @param {{ do: string, amount?: number, pauseMs?: number, ttlMs?: number }} order */
async function act(order) {
  switch (order.do) {
    case 'acquire':
      lease = await client.acquire(domain, { ttlMs: order.ttlMs ?? 3_000, waitMs: 20_000 });
      // Raise the fence before the first read, so that an earlier holder cannot write after it.
      if (guarded) await callStore(store, '/guarded/open', { lease: credentials() });
      return { type: 'acquired', token: lease.token.toString() };
    case 'pay': {
      if (lease === undefined) throw new Error('no lease');
      const before = Number((await callStore(store, `/${encodeURIComponent(domain)}`)).value);
      const believes = lease.isHeld();
      const after = before - (order.amount ?? 0);
      await say({ type: 'computed', before, after, believes });
      // Garbage collection, swapping or a suspended machine can pause the process between the lease check and the
      // write. No check in this process can detect a pause that comes after it.
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, order.pauseMs ?? 0);
      const write = { key: encodeURIComponent(domain), value: String(after) };
      const outcome = guarded
        ? await callStore(store, '/guarded/write', { lease: credentials(), ...write })
        : await callStore(store, '/plain/write', write);
      return { type: 'paid', outcome, state: lease.state };
    }
    case 'release':
      await lease?.release();
      return { type: 'released' };
    default:
      throw new Error(`unknown worker command ${order.do}`);
  }
}

process.on('message', (/** @type {any} */ order) => {
  act(order).then(say, (error) => say({ type: 'error', message: String(error?.message ?? error) }));
});
// Exit together with the parent process.
process.on('disconnect', () => process.exit());
