/** `--fence`, which makes PostgreSQL check the lease of a command that knows nothing of tokens. */
import { addAbortListener } from 'node:events';
import { errorMessage } from '../../base/error-message.js';
import type { Lease } from '../../client/lease/lease.js';
import { isAmbiguous, openFailure } from '../../guard/admin/open-failure.js';
import { ResourceError } from '../../guard/admin/resource-error.js';
import { LibpqAddress } from '../../guard/postgres/admin/libpq/address.js';
import { type Connected, Connector } from '../../guard/postgres/admin/libpq/connector.js';
import { checkDatabase, probeFailure, probeOptions, raiseFence } from '../../guard/postgres/admin/program-fence.js';
import {
  changeWarnings,
  faultWarning,
  lockerWarnings,
  surveyTables,
  type TableSurvey,
  unprotectedWarnings,
} from '../../guard/postgres/admin/program-tables.js';
import type { Io } from '../io.js';

/** The database of `--fence`, for one run of the command. Each method ends at once when its signal aborts. */
export class FencedDatabase {
  readonly #address: string;
  readonly #timeoutMs: number;
  readonly #io: Io;
  /** The domain's tables before the command. */
  #before: TableSurvey | undefined;

  constructor(address: string, timeoutMs: number, io: Io) {
    this.#address = address;
    this.#timeoutMs = timeoutMs;
    this.#io = io;
  }

  /**
   * Finds a wrong address before the lease is requested. A standby would otherwise find it only at its takeover.
   * Calls `warn` for each unknown parameter. Rejects with a `ResourceError`.
   */
  async check(signal: AbortSignal, warn: (warning: string) => void): Promise<void> {
    const address = new LibpqAddress(this.#address, this.#io.environment);
    const warnings = address.unknownParameters().map(parameterWarning);
    // Until the login has succeeded, such a name may be the rest of a password with an unescaped `?` or `&`.
    const mayShowPassword = isAmbiguous(this.#address) || address.given('password') !== undefined;
    if (!mayShowPassword) for (const warning of warnings) warn(warning);
    await this.#use(signal, 0, () => Promise.resolve());
    if (mayShowPassword) for (const warning of warnings) warn(warning);
  }

  /** Raises the fence to the lease's token. Returns warnings for the user, or rejects with a `ResourceError`. */
  async raise(lease: Lease, signal: AbortSignal): Promise<readonly string[]> {
    const { domain, ttlMs } = lease;
    // The survey of the tables may take one timeout.
    return await this.#use(signal, ttlMs + this.#timeoutMs, async ({ connection, warning }) => {
      const warnings = warning === undefined ? [] : [warning];
      warnings.push(...(await raiseFence(connection, lease, { ttlMs, timeoutMs: this.#timeoutMs })));
      const unprotected = await unprotectedWarnings(connection, domain);
      warnings.push(...(unprotected.length > 0 ? unprotected : await lockerWarnings(connection, domain, ttlMs)));
      try {
        this.#before = await surveyTables(connection, domain);
        return [...warnings, ...this.#before.faults.map(faultWarning)];
      } catch (error) {
        return [...warnings, uncheckedWarning(error)];
      }
    });
  }

  /** Returns warnings for the tables that the command has replaced or left without protection. Never rejects. */
  async review({ domain }: Lease, signal: AbortSignal): Promise<readonly string[]> {
    try {
      const after = await this.#use(signal, 0, ({ connection }) => surveyTables(connection, domain));
      return changeWarnings(this.#before, after);
    } catch (error) {
      return signal.aborted ? [] : [uncheckedWarning(error)];
    }
  }

  async #use<T>(signal: AbortSignal, waitMs: number, work: (connected: Connected) => Promise<T>): Promise<T> {
    const { connector, searchMs } = this.#prepare();
    const openAndWork = async (): Promise<T> => {
      let connected: Connected;
      try {
        connected = await connector.connect();
        await checkDatabase(connected.connection);
      } catch (error) {
        throw openFailure(this.#address, '--fence', probeFailure(error));
      }
      return await work(connected);
    };
    // The server's timeouts come first, and say more. This one covers a network that has become silent.
    const limitMs = searchMs + waitMs + this.#timeoutMs;
    const abandoned = Promise.withResolvers<never>();
    const abandon = (reason: string): void => {
      abandoned.reject(new ResourceError('NO_CONNECTION', `the database of --fence ${reason}`));
    };
    using _timer = setTimeout(abandon, limitMs, `did not respond within ${limitMs} ms: check it, or raise --timeout`);
    using _listener = addAbortListener(signal, () => {
      abandon('had not responded yet');
    });
    try {
      return await Promise.race([openAndWork(), abandoned.promise]);
    } finally {
      connector.close();
    }
  }

  #prepare(): { readonly connector: Connector; readonly searchMs: number } {
    const { folder, environment } = this.#io;
    try {
      const address = new LibpqAddress(this.#address, environment);
      const connector = new Connector(address, { folder, timeoutMs: this.#timeoutMs }, probeOptions(environment));
      return { connector, searchMs: connector.limitMs };
    } catch (error) {
      throw openFailure(this.#address, '--fence', error);
    }
  }
}

function uncheckedWarning(error: unknown): string {
  return `The protection of the tables could not be checked (${errorMessage(error)}). To check it, run fencepost fence doctor.`;
}

function parameterWarning(name: string): string {
  return `--fence ignores the unknown parameter ${JSON.stringify(name)} of its address. Check its spelling, or remove it.`;
}
