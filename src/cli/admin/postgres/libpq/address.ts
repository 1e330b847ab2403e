/** Reads a database address as libpq does, so that one address serves psql and our commands. */
import type { Environment } from '../lease-option.js';
import { KNOWN_PARAMETERS } from './parameters.js';

const URI = /^(postgres(?:ql)?:\/\/(?:[^/?#]*@)?)([^/?#]*)([^?#]*)(?:\?([^#]*))?/;
const HOST_AND_PORT = /^(?:\[(.*)\]|([^:]*))(?::(.*))?$/;
const DEFAULT_PORT = '5432';

/** The parameters that are not left to the driver, each with the variable that is its default. */
const VARIABLES = {
  host: 'PGHOST',
  port: 'PGPORT',
  target_session_attrs: 'PGTARGETSESSIONATTRS',
  connect_timeout: 'PGCONNECT_TIMEOUT',
  sslmode: 'PGSSLMODE',
  sslrootcert: 'PGSSLROOTCERT',
  sslcrl: 'PGSSLCRL',
  sslcert: 'PGSSLCERT',
  sslkey: 'PGSSLKEY',
  sslcrldir: 'PGSSLCRLDIR',
  sslcertmode: 'PGSSLCERTMODE',
  ssl_min_protocol_version: 'PGSSLMINPROTOCOLVERSION',
  requiressl: 'PGREQUIRESSL',
  channel_binding: 'PGCHANNELBINDING',
  require_auth: 'PGREQUIREAUTH',
  gssencmode: 'PGGSSENCMODE',
  requirepeer: 'PGREQUIREPEER',
  service: 'PGSERVICE',
  hostaddr: 'PGHOSTADDR',
} as const;

export type Setting = keyof typeof VARIABLES;

/** Each of these can lead psql to another server, or to stricter rules, and the driver reads neither. */
const UNSUPPORTED = [
  ['service', "write the service's settings into the address"],
  ['hostaddr', 'write the IP address as the host'],
] as const;

export interface Host {
  /** A host name, an IP address without brackets, or the folder of a socket. */
  readonly name: string;
  readonly port: string;
}

export function isSocket({ name }: Host): boolean {
  return name.startsWith('/');
}

/** Whether the text is a URL, except that it may have several hosts, or none. */
export function isLibpqAddress(text: string): boolean {
  const [, start, authority = ''] = URI.exec(text) ?? [];
  const places = authority.split(',').map((place) => place.replace(/^(?=:|$)/, 'host'));
  return start !== undefined && places.every((place) => URL.canParse(start + place));
}

/** An address, together with the variables that complete it. No error quotes it, because it may contain a password. */
export class LibpqAddress {
  readonly environment: Environment;
  /** The scheme and the credentials. */
  readonly #start: string;
  readonly #path: string;
  /** The parameters as they were written, because the driver decodes its own. */
  readonly #query: readonly string[];
  readonly #given = new Map<string, string>();

  /** The text must pass {@link isLibpqAddress}. */
  constructor(text: string, environment: Environment) {
    const [, start = '', authority = '', path = '', query = ''] = URI.exec(text) ?? [];
    this.environment = environment;
    this.#start = start;
    this.#path = path;
    this.#query = query.split('&').filter((parameter) => parameter !== '');

    const hosts = authority.split(',').map((place) => HOST_AND_PORT.exec(place) ?? []);
    this.#given.set('host', hosts.map(([, ipv6, name = '']) => decoded(ipv6 ?? name)).join(','));
    this.#given.set('port', hosts.map((parts) => parts[3] ?? '').join(','));
    for (const [name, value] of new URLSearchParams(query)) if (value !== '') this.#given.set(name, value);
  }

  /** Returns a parameter of the address itself. */
  given(name: string): string | undefined {
    const value = this.#given.get(name);
    return value === '' ? undefined : value;
  }

  /** Returns a parameter, or else the value of its variable. */
  setting(name: Setting): string | undefined {
    const value = this.given(name) ?? this.environment[VARIABLES[name]];
    return value === '' ? undefined : value;
  }

  /** Works like {@link setting}, but throws a `TypeError` for any other value. */
  choice<Value extends string>(name: Setting, values: readonly Value[]): Value | undefined {
    const setting = this.setting(name);
    const value = values.find((each) => each.toLowerCase() === setting?.toLowerCase());
    if (setting !== undefined && value === undefined)
      throw new TypeError(`its ${name}, or ${VARIABLES[name]}, must be one of ${values.join(', ')}`);
    return value;
  }

  /** Throws a `TypeError` for a parameter that nothing reads, because it may be a mistyped demand. */
  checkParameters(): void {
    for (const [name, remedy] of UNSUPPORTED)
      if (this.setting(name) !== undefined)
        throw new TypeError(`its ${name}, or ${VARIABLES[name]}, is not supported: remove it, and ${remedy}`);
    const names = new Set(new URLSearchParams(this.#query.join('&')).keys());
    const unknown = [...names].filter((name) => !KNOWN_PARAMETERS.has(name));
    if (unknown.length === 0) return;
    // Such a name may be the rest of a password with an unescaped `&`.
    const shown =
      this.given('password') === undefined ? unknown.map((name) => JSON.stringify(name)).join(', ') : 'after password';
    throw new TypeError(`it has an unknown parameter, ${shown}: correct its spelling, or remove it`);
  }

  /** Returns the hosts in the order in which to try them. Throws a `TypeError` if the ports do not fit them. */
  hosts(): readonly Host[] {
    const names = (this.setting('host') ?? '').split(',');
    const ports = (this.setting('port') ?? '').split(',').map((port) => port.trim());
    if (ports.length !== 1 && ports.length !== names.length)
      throw new TypeError(
        `it has ${ports.length} ports for ${names.length} hosts; give one port, or one for each host`,
      );
    return names.map((name, at) => {
      const port = ports[at] ?? ports[0] ?? '';
      if (!/^\d*$/.test(port)) throw new TypeError('each port must be a number');
      // libpq's default is a socket, but each build of it has its own folder for that.
      return { name: name === '' ? 'localhost' : name, port: port === '' ? DEFAULT_PORT : port };
    });
  }

  /** Returns the address of one host, as node-postgres reads it. Its TLS parameters would replace an option `ssl`. */
  forDriver(host: Host, { keepsTls }: { readonly keepsTls: boolean }): string {
    const dropped = keepsTls ? /^(?:host|port)=/ : /^(?:host|port|ssl\w+)=/;
    const query = this.#query.filter((parameter) => !dropped.test(parameter));
    const name = host.name.includes(':') && !isSocket(host) ? `[${host.name}]` : encodeURIComponent(host.name);
    const database = this.given('dbname');
    const path = database === undefined ? this.#path : `/${encodeURI(database)}`;
    return `${this.#start}${name}:${host.port}${path}?${query.join('&')}`;
  }
}

function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}
