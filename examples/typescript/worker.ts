/** Acquires the lease on DOMAIN and writes STEPS rows to the ledger, one a second. */
import { setTimeout as sleep } from 'node:timers/promises';
import { connect, FencepostError, type Lease, LeaseLostError } from 'fencepost';
import { isStale, postgresFence } from 'fencepost/guard/postgres';
import pg from 'pg';

const ENDPOINTS = (process.env['FENCEPOST_ENDPOINTS'] ?? '127.0.0.1:7101,127.0.0.1:7102,127.0.0.1:7103').split(',');
const TTL_MS = 6_000;
const WAIT_MS = 600_000;
const INSERT = "insert into ledger (domain, token, worker, step) values ($1, $2, 'typescript', $3)";

const [domain, steps = '', ...rest] = process.argv.slice(2);
if (domain === undefined || !/^\d+$/.test(steps) || rest.length > 0) {
  console.error('usage: worker.js DOMAIN STEPS');
  process.exit(2);
}

// This worker reports a loss itself, so it drops the client's warning.
const client = connect({ endpoints: ENDPOINTS, logger: { debug: () => undefined, warn: () => undefined } });
const pool = new pg.Pool();
const guard = postgresFence(pool);

console.log(`waiting for ${domain}`);
try {
  await client.withLease(domain, { ttlMs: TTL_MS, waitMs: WAIT_MS }, async (lease) => {
    process.exitCode = (await work(lease)) ? 0 : 3;
    console.log((await stillHeld(lease)) ? 'releasing' : 'lost', domain);
  });
} catch (error) {
  if (!(error instanceof FencepostError)) throw error;
  const isLost = error instanceof LeaseLostError;
  if (!isLost) console.error(`not granted: ${error.message}`);
  process.exitCode = isLost ? 3 : 1;
} finally {
  await Promise.all([client.close(), pool.end()]);
}

/** Returns whether every step was written. */
async function work(lease: Lease): Promise<boolean> {
  for (let step = 1; step <= Number(steps); step++) {
    if (!(await stillHeld(lease))) return false;
    console.log(`step ${step} under token ${String(lease.token)}`);
    await sleep(1_000); // Your work. A pause can follow any check of the lease, so the database decides.
    try {
      await guard.fenced(lease, (tx) => tx.query(INSERT, [lease.domain, lease.token, step]));
    } catch (error) {
      if (!isStale(error)) throw error;
      console.log(`refused by the database: token ${String(lease.token)} is stale`);
      return false;
    }
  }
  return true;
}

/** After a short pause a lease is in jeopardy. This waits until the next renewal or the safe deadline decides. */
async function stillHeld(lease: Lease): Promise<boolean> {
  while (lease.state === 'jeopardy') await sleep(50);
  return lease.isHeld();
}
