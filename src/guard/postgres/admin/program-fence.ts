/** Prepares a database for a program whose connections carry a lease. docs/internals/protected-tables.md has the design. */
import { codeOf, ResourceError } from '../../admin/resource-error.js';
import type { OpenOptions } from '../../admin/store.js';
import { PostgresConnection, type Row } from './connection.js';
import { type ConnectionLease, type Environment, leaseText, leaseVariables, sessionMark } from './lease-option.js';

/** Shows whether the option reaches the server. No lease has this domain, because `#` must precede a slot's number. */
const PROBE: ConnectionLease = { domain: '#probe', token: 1n, issuer: 'none', incarnation: 'none' };

/** Lists the tables that may check the domain `$1`. Any row of a table with a domain column may belong to it. */
const TABLES = `
  select distinct t.relation, t.args[0] as mode from fencing.triggers() t
  where t.enabled in ('A', 'O') and (t.args[1] = 'column' or t.args[2] = $1)`;

const OTHER_DOMAINS = `
  select distinct t.args[2] as domain from fencing.triggers() t where t.args[1] = 'domain' and t.args[2] <> $1 order by 1 limit 5`;

/** Lists the sessions with the mark `$1` that hold a lock. A session without one blocks nobody. */
const MARKED_SESSIONS = `
  select a.pid, a.usename as role from pg_stat_activity a
  where a.datname = current_database() and a.pid <> pg_backend_pid()
    and $1 = any(string_to_array(a.application_name, ' ')) and a.pid in (select l.pid from pg_locks l)`;

/** Lists the sessions without a mark that have locked rows of those tables, and have since been idle for `$2` ms. */
const IDLE_LOCKERS = `
  select a.pid, min(t.relation::text) as relation
  from pg_stat_activity a join pg_locks l on l.pid = a.pid join (${TABLES}) t on t.relation = l.relation
  where a.datname = current_database() and a.application_name not like 'fence:%' and l.mode <> 'AccessShareLock'
    and a.state = 'idle in transaction' and a.state_change < clock_timestamp() - $2 * interval '1 ms'
  group by a.pid order by a.pid limit 3`;

/** One connection to the database of a program. Every method rejects with a `ResourceError`. */
export class ProgramFence {
  readonly #connection: PostgresConnection;
  readonly #timeoutMs: number;

  /** `environment` is the one that the program will inherit. */
  constructor(address: string, options: OpenOptions, environment: Environment) {
    this.#connection = new PostgresConnection(address, options, leaseVariables(PROBE, environment).PGOPTIONS);
    this.#timeoutMs = options.timeoutMs;
  }

  /** Connects as the program will, and fails unless this database can check the lease of such a connection. */
  async open(): Promise<void> {
    await this.#connection.open().catch((error: unknown) => {
      // PgBouncer has one code for all its errors, so only the text tells this one from a failed login.
      const rejectsOption = error instanceof ResourceError && error.message.includes('unsupported startup parameter');
      throw rejectsOption ? this.#optionError('rejects') : error;
    });
    // A null restores the value from the start of the connection, which is the only one that the tables accept.
    const [row] = await this.#connection.query("select set_config('fencing.lease', null, true) as leases");
    if (!String(row?.['leases']).startsWith(leaseText(PROBE))) throw this.#optionError('drops');
    await this.#connection.requireFunction('fencing.claim_for_write');
    const [denied] = await this.#connection.query(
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
   * and the timeout together for their transactions. Returns warnings for the user.
   */
  async raise(lease: ConnectionLease, ttlMs: number): Promise<string[]> {
    const warnings = await this.#connection.transaction(async () => {
      await this.#lockFence(lease, ttlMs + this.#timeoutMs);
      // No successor can have started while the fence is locked at this token, so every marked session is stale.
      const survivors: string[] = [];
      for (const session of await this.#connection.query(MARKED_SESSIONS, [sessionMark(lease)]))
        if (!(await this.#terminate(session))) survivors.push(survivorWarning(session));
      return survivors;
    });
    return [...warnings, ...(await this.#tableWarnings(lease.domain, ttlMs))];
  }

  /** Closes the connection, also during a query. Never rejects. */
  async close(): Promise<void> {
    await this.#connection.close();
  }

  async #lockFence({ domain, token, issuer, incarnation }: ConnectionLease, waitMs: number): Promise<void> {
    const leases = JSON.stringify([{ domain, token: String(token), issuer, incarnation }]);
    await this.#connection.query(`set local statement_timeout to ${waitMs}`);
    // The second call keeps a pause of this process from blocking a successor for as long as that one waits.
    const [row] = await this.#connection.query(
      'select fencing.start(least($1, 86400000), $2) as report, fencing.limit_transaction($3)',
      [waitMs, leases, this.#timeoutMs],
    );
    const { status, message } = JSON.parse(String(row?.['report'])) as { status: string; message: string };
    if (status !== 'raised' && status !== 'ready')
      throw new ResourceError('REFUSED', `${this.#connection.displayAddress} rejected the lease: ${message}`);
  }

  /** Returns false if this role may not end the session. */
  async #terminate({ pid }: Row): Promise<boolean> {
    await this.#connection.query('savepoint terminate');
    try {
      await this.#connection.query('select pg_terminate_backend($1)', [pid]);
      return true;
    } catch (error) {
      const isDenied = error instanceof ResourceError && codeOf(error.cause) === '42501';
      if (!isDenied) throw error;
      await this.#connection.query('rollback to terminate');
      return false;
    }
  }

  async #tableWarnings(domain: string, ttlMs: number): Promise<string[]> {
    // `protect.sql` is optional.
    const canProtect = await this.#connection.has('fencing.protection');
    const tables = canProtect ? await this.#connection.query(TABLES, [domain]) : [];
    if (!tables.some(({ mode }) => mode === 'enforce')) {
      const observed = tables.length === 0 ? '' : ', except in observe mode';
      // After a typo, the suggested command would take a table away from its real domain.
      const others = canProtect ? await this.#connection.query(OTHER_DOMAINS, [domain]) : [];
      const names = others.map((row) => String(row['domain'])).join(', ');
      const spelling = names === '' ? '' : ` Check the spelling: the protected domains include ${names}.`;
      return [
        `No table of ${this.#connection.displayAddress} is protected for ${domain}${observed}, so a stale command can ` +
          `still write.${spelling} For a table without protection, run: fencepost fence migrate --protect TABLE=${domain}`,
      ];
    }
    // A holder whose lease has expired was silent for most of its TTL.
    const lockers = await this.#connection.query(IDLE_LOCKERS, [domain, ttlMs / 2]);
    return lockers.map(lockerWarning);
  }

  #optionError(action: 'rejects' | 'drops'): ResourceError {
    return new ResourceError(
      'REFUSED',
      `${this.#connection.displayAddress} ${action} the connection option that carries the lease. Connect the command ` +
        'and --fence directly to PostgreSQL, not to a pooler. If the address has a parameter "options", move it to PGOPTIONS',
    );
  }
}

function survivorWarning({ pid, role }: Row): string {
  return (
    `Session ${String(pid)} of an earlier holder still has locks, which may block the command. To let the next run end ` +
    `such a session, give --fence the role ${String(role)}, or one with pg_signal_backend.`
  );
}

function lockerWarning({ pid, relation }: Row): string {
  return (
    `Session ${String(pid)} is idle with locks in ${String(relation)}, which may block the command. If it belongs to ` +
    `an earlier holder, end it: select pg_terminate_backend(${String(pid)})`
  );
}
