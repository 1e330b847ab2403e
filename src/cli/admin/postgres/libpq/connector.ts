/** Finds the server of an address as libpq does: host by host, until one fits `target_session_attrs`. */
import { codeOf, ResourceError } from '../../../admin/resource-error.js';
import type { OpenOptions } from '../../../admin/store.js';
import { type ConnectionSettings, LoginRefusedError } from '../client.js';
import { PostgresConnection } from '../connection.js';
import { type Host, LibpqAddress } from './address.js';
import { hasLoginDemands, LoginCheck } from './login.js';
import { type TlsAttempt, tlsAttempts } from './tls.js';

const IS_STANDBY = 'pg_is_in_recovery()';
const IS_READ_ONLY = `(${IS_STANDBY} or current_setting('default_transaction_read_only')::boolean)`;
/** The conditions of each `target_session_attrs`. Every host is tried with the first before any with the second. */
const TARGETS = new Map([
  ['any', ['true']],
  ['read-write', [`not ${IS_READ_ONLY}`]],
  ['read-only', [IS_READ_ONLY]],
  ['primary', [`not ${IS_STANDBY}`]],
  ['standby', [IS_STANDBY]],
  ['prefer-standby', [IS_STANDBY, 'true']],
]);
/** The SQLSTATE of a server that is starting or stopping. */
const CANNOT_CONNECT_NOW = '57P03';

export interface Connected {
  readonly connection: PostgresConnection;
  /** The server's version. */
  readonly version: string;
  /** Says that the server was not verified, although the address asks for TLS. */
  readonly warning: string | undefined;
  /** Returns what a further connection to the same server needs. Each connection needs its own login rules. */
  readonly again: () => { readonly address: string; readonly settings: ConnectionSettings };
}

/** What `--fence` needs, whose address also serves psql. */
export interface ProgramRules {
  /** Replaces the variable `PGOPTIONS`. */
  readonly serverOptions: string;
}

/** Connects for a command other than `--fence`. If the address asks for TLS, the server must be verified. */
export function connectTo(address: string, options: OpenOptions): Promise<Connected> {
  return new Connector(new LibpqAddress(address, process.env), options).connect();
}

/** Opens one connection. */
export class Connector {
  readonly #address: LibpqAddress;
  readonly #options: OpenOptions;
  readonly #program: ProgramRules | undefined;
  #current: PostgresConnection | undefined;
  #isClosed = false;

  /** With `program`, the connector also takes a server that psql would not verify. */
  constructor(address: LibpqAddress, options: OpenOptions, program?: ProgramRules) {
    this.#address = address;
    this.#options = options;
    this.#program = program;
  }

  /** The longest time that the search waits for silent hosts. */
  get limitMs(): number {
    return this.#conditions().length * this.#address.hosts().length * this.#hostTimeoutMs();
  }

  /** Rejects with a `ResourceError` that has each host's reason, or with a `TypeError` for a wrong parameter. */
  async connect(): Promise<Connected> {
    this.#address.checkParameters();
    const failures: ResourceError[] = [];
    for (const condition of this.#conditions()) {
      for (const host of this.#address.hosts()) {
        try {
          const connected = await this.#connectTo(host);
          if (condition !== 'true') await this.#requireTarget(connected.connection, condition);
          return connected;
        } catch (error) {
          if (!(error instanceof ResourceError)) throw error;
          this.#dropConnection();
          failures.push(error);
          // Like libpq, offer a rejected login to no further host.
          const isRejected = isRejection(error) && codeOf(error.cause) !== CANNOT_CONNECT_NOW;
          if (isRejected || error.cause instanceof LoginRefusedError) throw joined(failures);
        }
      }
    }
    throw joined(failures);
  }

  /** Closes the connection, or ends the search for it. */
  close(): void {
    this.#isClosed = true;
    this.#dropConnection();
  }

  /** Does not wait, because a silent network would never confirm the close. */
  #dropConnection(): void {
    this.#current?.close().catch(() => undefined);
  }

  #conditions(): readonly string[] {
    const conditions = TARGETS.get(this.#address.setting('target_session_attrs') ?? 'any');
    if (conditions === undefined)
      throw new TypeError(`its target_session_attrs must be one of ${[...TARGETS.keys()].join(', ')}`);
    return conditions;
  }

  /** `connect_timeout` only shortens the way to the next host. */
  #hostTimeoutMs(): number {
    const { timeoutMs } = this.#options;
    const wantedMs = 1_000 * Number(this.#address.setting('connect_timeout'));
    return wantedMs > 0 && this.#address.hosts().length > 1 ? Math.min(wantedMs, timeoutMs) : timeoutMs;
  }

  #attemptsFor(host: Host): readonly TlsAttempt[] {
    const attempts = tlsAttempts(this.#address, host);
    if (this.#program !== undefined) return attempts;
    return attempts.filter(({ warning, isOnlyForProgram }) => warning === undefined && isOnlyForProgram !== true);
  }

  async #connectTo(host: Host): Promise<Connected> {
    const deadline = performance.now() + this.#hostTimeoutMs();
    const failures: ResourceError[] = [];
    let isRejectedWithTls = false;
    for (const { ssl, warning } of this.#attemptsFor(host)) {
      if (this.#isClosed) throw new Error('the connection was closed');
      // Less verification cannot change the server's decision, and must not overrule a revocation.
      if (isRejectedWithTls && ssl !== false) continue;
      const connectTimeoutMs = Math.ceil(deadline - performance.now());
      if (connectTimeoutMs <= 0 && failures.length > 0) break;
      const again: Connected['again'] = () => ({
        address: this.#address.forDriver(host, { keepsTls: ssl === undefined }),
        settings: {
          serverOptions: this.#program?.serverOptions,
          ssl,
          login: hasLoginDemands(this.#address) ? new LoginCheck(this.#address, host) : undefined,
        },
      });
      const { address, settings } = again();
      const connection = new PostgresConnection(address, this.#options, {
        ...settings,
        connectTimeoutMs: Math.max(connectTimeoutMs, 1),
      });
      this.#current = connection;
      try {
        const version = await connection.open();
        return { connection, version, again, warning: warning && `${connection.displayAddress} ${warning}.` };
      } catch (error) {
        if (!(error instanceof ResourceError)) throw error;
        this.#dropConnection();
        if (error.cause instanceof LoginRefusedError) throw error;
        failures.push(error);
        isRejectedWithTls ||= ssl !== false && (isRejection(error) || codeOf(error.cause) === 'CERT_REVOKED');
      }
    }
    // If the server has given a reason, the failed handshakes before it would only mislead.
    const rejections = failures.filter(isRejection);
    throw joined(rejections.length > 0 ? rejections : failures);
  }

  async #requireTarget(connection: PostgresConnection, condition: string): Promise<void> {
    const [row] = await connection.query(`select ${condition} as fits`);
    if (row?.['fits'] === true) return;
    const target = this.#address.setting('target_session_attrs') ?? '';
    throw new ResourceError(
      'NO_CONNECTION',
      `${connection.displayAddress} does not fit target_session_attrs=${target}`,
    );
  }
}

/** Whether the server itself has turned the connection down. Only its errors have a severity. */
function isRejection({ cause }: ResourceError): boolean {
  return typeof cause === 'object' && cause !== null && 'severity' in cause;
}

function joined(failures: readonly ResourceError[]): ResourceError {
  const last = failures.at(-1);
  const messages = new Set(failures.map(({ message }) => message));
  return new ResourceError(last?.code ?? 'NO_CONNECTION', [...messages].join('; '), { cause: last?.cause });
}
