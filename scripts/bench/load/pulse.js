/** The load of the workload `halfway`. Its commands return at once, so a cycle that hangs delays no other. */

/** @typedef {import('./loops.js').Client} Client */

const counts = { granted: 0, lost: 0 };

/**
 * Acquires a lease of the default TTL, and counts its loss.
 * @param {Client} client
 * @param {string} name
 */
export async function keep(client, name) {
  const lease = await client.acquire(name);
  lease.signal.addEventListener('abort', () => counts.lost++);
}

/**
 * Begins one cycle, and returns the counts so far. A cycle that fails shows as a missing grant.
 * @param {Client} client
 * @param {{ name: string, filler: string }} cycle
 */
export function pulse(client, { name, filler }) {
  const cycle = async () => {
    const lease = await client.acquire(name, { metadata: { filler } });
    counts.granted++;
    await lease.release();
  };
  cycle().catch(() => undefined);
  return counts;
}
