/** Configures a client of `pg` for one server, and logs it in. */
import type { Duplex } from 'node:stream';
import type { ConnectionOptions } from 'node:tls';

/** The subset of `pg`'s `Client` that this module uses. */
export interface Client {
  readonly connection: {
    readonly stream: Duplex;
    on(event: 'message', listener: (message: { name: string; mechanisms?: string[] }) => void): unknown;
  };
  /** Older versions ignore the option of this name. */
  readonly enableChannelBinding?: boolean;
  connect(): Promise<unknown>;
  query(text: string, values?: unknown[]): Promise<{ readonly rows: readonly Readonly<Record<string, unknown>>[] }>;
  end(): Promise<void>;
  on(event: 'error', listener: (error: Error) => void): unknown;
}

/** A message of the server that the driver has not yet answered, or the end of the login. */
export interface LoginStep {
  /** The driver's name for the message, or `loggedIn`. */
  readonly name: string;
  /** The mechanisms of SASL that the message offers. */
  readonly mechanisms: readonly string[];
  readonly socket: Duplex;
  /** Whether the driver uses channel binding if the server offers it. */
  readonly driverBinds: boolean;
}

export interface LoginRules {
  readonly bindsChannel: boolean;
  /** Returns the reason to end the connection at this step, if there is one. */
  problemOf(step: LoginStep): string | undefined;
}

/** The cause of a failure to connect, if the login broke the {@link LoginRules}. */
export class LoginRefusedError extends Error {}

/** What a connection needs beside its address. */
export interface ConnectionSettings {
  /** Replaces the variable `PGOPTIONS`. */
  readonly serverOptions?: string | undefined;
  /** Applies only if the address has no TLS parameter. */
  readonly ssl?: ConnectionOptions | false | undefined;
  readonly login?: LoginRules | undefined;
  /** Default: the timeout of a statement. */
  readonly connectTimeoutMs?: number;
}

/** Returns the driver's options for an address of one server. */
export function clientConfig(address: string, { serverOptions, ssl, login }: ConnectionSettings): object {
  return {
    connectionString: withoutLonePort(address),
    options: serverOptions,
    ssl,
    enableChannelBinding: login?.bindsChannel,
  };
}

/** Calls `connect`, which connects `client`. Rejects with a {@link LoginRefusedError} if the login breaks the rules. */
export async function logIn(
  client: Client,
  rules: LoginRules | undefined,
  connect: () => Promise<unknown>,
): Promise<void> {
  const { connection, enableChannelBinding: driverBinds = false } = client;
  let problem: string | undefined;
  const check = ({ name, mechanisms = [] }: { name: string; mechanisms?: string[] }): void => {
    problem ??= rules?.problemOf({ name, mechanisms, socket: connection.stream, driverBinds });
    // The driver sees the message after this listener, and can then no longer send a password.
    if (problem !== undefined) connection.stream.destroy();
  };
  if (rules !== undefined) connection.on('message', check);
  try {
    await connect();
    check({ name: 'loggedIn' });
  } catch (error) {
    if (problem === undefined) throw error;
  }
  if (problem !== undefined) throw new LoginRefusedError(problem);
}

/** Makes a URL of an address with a user or a port but no host, such as `postgres://app@:5433/shop?host=/socket`. */
export function asUrl(address: string): string {
  return withoutLonePort(address).replace(/^([a-z]+:\/\/)[^/?#]*@(?=\/)/, '$1');
}

/** Moves a port that follows no host into the parameters, because `pg` rejects it where libpq accepts it. */
function withoutLonePort(address: string): string {
  const match = /^([a-z]+:\/\/(?:[^/?#]*@)?):(\d*)(\/[^?#]*)?(?:\?([^#]*))?$/.exec(address);
  if (match === null) return address;
  const [, start = '', port = '', path = '/', query = ''] = match;
  // A later parameter `port` takes precedence, as in libpq.
  return `${start}${path}?port=${port}&${query}`;
}
