/** The workers of one group in a load process. Each has its own client. */
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';

const POLL_MS = 5;
const GIVE_UP_MS = 60_000;

/** @type {Map<number, { quit: AbortController, running: Set<number>, left: Promise<void> }>} */
const workers = new Map();
let starts = 0;

/**
 * Makes the clients `from` to `to` − 1 the workers, and waits until they run `owned` shards in even shares.
 * @param {readonly import('./loops.js').Client[]} clients
 * @param {{ from: number, to: number, owned: number, shards: number, ttlMs: number }} target
 */
export async function settleGroup(clients, { from, to, owned, ...options }) {
  const [startMs, startsBefore] = [performance.now(), starts];
  const leaving = [];
  for (const [at, client] of clients.entries()) {
    const worker = workers.get(at);
    if (at >= from && at < to) workers.set(at, worker ?? join(client, options));
    else if (worker !== undefined) {
      worker.quit.abort();
      workers.delete(at);
      leaving.push(worker.left);
    }
  }
  await Promise.all(leaving);
  while (!isSettled(owned)) {
    if (performance.now() - startMs > GIVE_UP_MS) throw new Error(`the group has not settled in ${GIVE_UP_MS} ms`);
    await sleep(POLL_MS);
  }
  return { ms: performance.now() - startMs, moves: starts - startsBefore };
}

/**
 * @param {import('./loops.js').Client} client
 * @param {{ shards: number, ttlMs: number }} options
 */
function join(client, options) {
  const quit = new AbortController();
  /** @type {Set<number>} */
  const running = new Set();
  const left = client.group('bench', { ...options, signal: quit.signal }, async (shard, _lease, stop) => {
    starts++;
    running.add(shard);
    await once(stop, 'abort');
    running.delete(shard);
  });
  return { quit, running, left };
}

/** @param {number} owned */
function isSettled(owned) {
  const shares = [...workers.values()].map(({ running }) => running.size);
  return shares.reduce((sum, share) => sum + share, 0) === owned && Math.max(...shares) - Math.min(...shares) <= 1;
}
