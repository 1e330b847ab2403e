/** `--fence`, which makes PostgreSQL check the lease of a command that knows nothing of tokens. */
import { addAbortListener } from 'node:events';
import { errorMessage } from '../../base/error-message.js';
import type { Lease } from '../../client/lease/lease.js';
import { openFailure } from '../admin/open-failure.js';
import { ResourceError } from '../admin/resource-error.js';
import { LibpqAddress } from '../admin/postgres/libpq/address.js';
import { type Connected, Connector } from '../admin/postgres/libpq/connector.js';
import { checkDatabase, probeFailure, probeOptions, raiseFence } from '../admin/postgres/program-fence.js';
import {
  changeProblems,
  lockerWarnings,
  requireProtection,
  surveyTables,
  type TableSurvey,
} from '../admin/postgres/program-tables.js';
import type { Io } from '../io.js';
import type { Fence } from './job.js';

export interface Review {
  readonly messages: readonly string[];
  /** Whether the command has written past the fence, or has removed it. */
  readonly hasFailed: boolean;
}

/** The database of `--fence`, for one run of the command. Each method ends at once when its signal aborts. */
export class FencedDatabase {
  readonly #address: string;
  readonly #mayObserve: boolean;
  readonly #timeoutMs: number;
  readonly #io: Io;
  /** The domain's tables before the command. */
  #before: TableSurvey = { faults: [], ids: new Map() };

  constructor({ address, mayObserve }: Fence, timeoutMs: number, io: Io) {
    this.#address = address;
    this.#mayObserve = mayObserve;
    this.#timeoutMs = timeoutMs;
    this.#io = io;
  }

  /**
   * Finds a wrong address or an unprotected domain before the lease is requested. A standby would otherwise find them
   * only at its takeover. Rejects with a `ResourceError`.
   */
  async check(domain: string | undefined, signal: AbortSignal): Promise<void> {
    await this.#use(signal, 0, async ({ connection }) => {
      if (domain !== undefined) await requireProtection(connection, domain, this.#mayObserve);
    });
  }

  /** Raises the fence to the lease's token. Returns warnings for the user, or rejects with a `ResourceError`. */
  async raise(lease: Lease, signal: AbortSignal): Promise<readonly string[]> {
    const { domain, ttlMs } = lease;
    // The survey of the tables may take one timeout.
    return await this.#use(signal, ttlMs + this.#timeoutMs, async ({ connection, warning }) => {
      const survivors = await raiseFence(connection, lease, { ttlMs, timeoutMs: this.#timeoutMs });
      // The previous holder may have changed the tables during the wait for the lease.
      this.#before = await requireProtection(connection, domain, this.#mayObserve);
      const lockers = await lockerWarnings(connection, domain, ttlMs);
      return [...(warning === undefined ? [] : [warning]), ...survivors, ...lockers];
    });
  }

  /** Describes each table that the command has replaced or left without protection. Never rejects. */
  async review({ domain }: Lease, signal: AbortSignal): Promise<Review> {
    try {
      const after = await this.#use(signal, 0, ({ connection }) => surveyTables(connection, domain));
      const messages = changeProblems(this.#before, after);
      return { messages, hasFailed: messages.length > 0 };
    } catch (error) {
      // The next run checks the tables before it starts.
      return { messages: signal.aborted ? [] : [uncheckedWarning(error)], hasFailed: false };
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
      const connector = new Connector(
        address,
        { folder, timeoutMs: this.#timeoutMs },
        { serverOptions: probeOptions(environment) },
      );
      return { connector, searchMs: connector.limitMs };
    } catch (error) {
      throw openFailure(this.#address, '--fence', error);
    }
  }
}

function uncheckedWarning(error: unknown): string {
  return `The protection of the tables could not be checked (${errorMessage(error)}). To check it, run fencepost fence doctor.`;
}
