/** Prepares a database for a program whose connections carry a lease. docs/internals/protected-tables.md has the design. */
import { codeOf, ResourceError } from '../../admin/resource-error.js';
import type { PostgresConnection, Row } from './connection.js';
import { type ConnectionLease, type Environment, leaseText, leaseVariables, sessionMark } from './lease-option.js';

/** Shows whether the option reaches the server. No lease has this domain, because `#` must precede a slot's number. */
const PROBE: ConnectionLease = { domain: '#probe', token: 1n, issuer: 'none', incarnation: 'none' };

/** Lists the sessions with the mark `$1` that hold a lock. A session without one blocks nobody. */
const MARKED_SESSIONS = `
  select a.pid, a.usename as role from pg_stat_activity a
  where a.datname = current_database() and a.pid <> pg_backend_pid()
    and $1 = any(string_to_array(a.application_name, ' ')) and a.pid in (select l.pid from pg_locks l)`;

/** Returns the `PGOPTIONS` that {@link checkDatabase} expects of a connection. The program will inherit `environment`. */
export function probeOptions(environment: Environment): string {
  return leaseVariables(PROBE, environment).PGOPTIONS;
}

/** Returns the error to report if a connection with {@link probeOptions} could not be opened. */
export function probeFailure(error: unknown): unknown {
  // PgBouncer has one code for all its errors, so only the text tells this one from a failed login.
  const rejectsOption = error instanceof ResourceError && error.message.includes('unsupported startup parameter');
  return rejectsOption ? optionError('the server of --fence', 'rejects') : error;
}

/** Rejects with a `ResourceError` unless this database can check the lease of a program's connection. */
export async function checkDatabase(connection: PostgresConnection): Promise<void> {
  // A null restores the value from the start of the connection, which is the only one that the tables accept.
  const [row] = await connection.query("select set_config('fencing.lease', null, true) as leases");
  if (!String(row?.['leases']).startsWith(leaseText(PROBE))) throw optionError(connection.displayAddress, 'drops');
  await connection.requireFunction('fencing.claim_for_write');
  const [denied] = await connection.query(
    "select current_user as role where not has_function_privilege('fencing.start'::regproc, 'execute')",
  );
  if (denied === undefined) return;
  const role = String(denied['role']);
  throw new ResourceError(
    'REFUSED',
    `the role ${role} may not raise a fence: as the schema's owner, run fencepost fence migrate --grant ${role}`,
  );
}

/**
 * Commits a raise of the fence, and ends the sessions that earlier holders have left with locks. Waits up to the TTL
 * and the timeout together for their transactions. Returns warnings for the user, or rejects with a `ResourceError`.
 */
export async function raiseFence(
  connection: PostgresConnection,
  lease: ConnectionLease,
  { ttlMs, timeoutMs }: { readonly ttlMs: number; readonly timeoutMs: number },
): Promise<string[]> {
  return await connection.transaction(async () => {
    await lockFence(connection, lease, { waitMs: ttlMs + timeoutMs, timeoutMs });
    // No successor can have started while the fence is locked at this token, so every marked session is stale.
    const survivors: string[] = [];
    for (const session of await connection.query(MARKED_SESSIONS, [sessionMark(lease)]))
      if (!(await terminate(connection, session))) survivors.push(survivorWarning(session));
    return survivors;
  });
}

async function lockFence(
  connection: PostgresConnection,
  { domain, token, issuer, incarnation }: ConnectionLease,
  { waitMs, timeoutMs }: { readonly waitMs: number; readonly timeoutMs: number },
): Promise<void> {
  const leases = JSON.stringify([{ domain, token: String(token), issuer, incarnation }]);
  await connection.query(`set local statement_timeout to ${waitMs}`);
  // The second call keeps a pause of this process from blocking a successor for as long as that one waits.
  const [row] = await connection.query(
    'select fencing.start(least($1, 86400000), $2) as report, fencing.limit_transaction($3)',
    [waitMs, leases, timeoutMs],
  );
  const { status, message } = JSON.parse(String(row?.['report'])) as { status: string; message: string };
  if (status !== 'raised' && status !== 'ready')
    throw new ResourceError('REFUSED', `${connection.displayAddress} rejected the lease: ${message}`);
  await connection.query('select fencing.finish(pg_current_xact_id()::text)');
}

/** Returns false if this role may not end the session. */
async function terminate(connection: PostgresConnection, { pid }: Row): Promise<boolean> {
  await connection.query('savepoint terminate');
  try {
    await connection.query('select pg_terminate_backend($1)', [pid]);
    return true;
  } catch (error) {
    const isDenied = error instanceof ResourceError && codeOf(error.cause) === '42501';
    if (!isDenied) throw error;
    await connection.query('rollback to terminate');
    return false;
  }
}

function optionError(server: string, action: 'rejects' | 'drops'): ResourceError {
  return new ResourceError(
    'REFUSED',
    `${server} ${action} the connection option that carries the lease. Connect the command ` +
      'and --fence directly to PostgreSQL, not to a pooler. If the address has a parameter "options", move it to PGOPTIONS',
  );
}

function survivorWarning({ pid, role }: Row): string {
  return (
    `Session ${String(pid)} of an earlier holder still has locks, which may block the command. To let the next run end ` +
    `such a session, give --fence the role ${String(role)}, or one with pg_signal_backend.`
  );
}
