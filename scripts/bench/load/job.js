/** The transaction of a job, as the SQL guide writes it. */
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';

/** @typedef {(lease: import('../../../dist/client/index.js').Lease) => Promise<void>} Job */

/**
 * @param {string} build the directory of a built package
 * @param {string} url
 * @returns {Promise<Job>}
 */
export async function openJob(build, url) {
  /** @type {typeof import('../../../dist/guard/postgres/index.js')} */
  const { postgresFence } = await import(pathToFileURL(join(build, 'dist/guard/postgres/index.js')).href);
  const { Pool } = createRequire(import.meta.url)('pg');
  // In the other drivers, `require` does not verify the certificate either.
  const pool = new Pool({ connectionString: url.replace('=require', '=no-verify'), max: 16, idleTimeoutMillis: 0 });
  // The server stops before this process.
  const guard = postgresFence(pool.on('error', () => {}));
  return (lease) =>
    guard.fenced(lease, async (tx) => {
      const { rows } = await tx.query('select total from orders where id = $1 for update', [lease.domain]);
      await tx.query('update orders set total = $2 where id = $1', [lease.domain, Number(rows[0]?.['total']) + 1]);
    });
}
