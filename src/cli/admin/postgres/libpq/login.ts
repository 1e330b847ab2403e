/**
 * Enforces what an address demands of a login, such as `channel_binding=require`. node-postgres ignores these parameters,
 * and would send the password to any server that asks for it.
 */
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync, statSync } from 'node:fs';
import { TLSSocket } from 'node:tls';
import type { LoginRules, LoginStep } from '../client.js';
import { type Host, isSocket, type LibpqAddress } from './address.js';
import { certificateModeOf, minimumTlsVersion } from './tls.js';

/** The methods of `require_auth` for the requests that node-postgres can answer. */
const REQUESTED_METHODS: Readonly<Record<string, string>> = {
  authenticationCleartextPassword: 'password',
  authenticationMD5Password: 'md5',
  authenticationSASL: 'scram-sha-256',
};
const METHODS = [...Object.values(REQUESTED_METHODS), 'gss', 'sspi', 'oauth', 'none'];

/** Follows one attempt to log in. */
export class LoginCheck implements LoginRules {
  readonly bindsChannel: boolean;
  readonly #address: LibpqAddress;
  readonly #host: Host;
  readonly #needsGss: boolean;
  readonly #needsCertificate: boolean;
  readonly #minimumVersion: string | undefined;
  readonly #allowedMethods: readonly string[];
  /** The method whose exchange the server has completed. */
  #completedMethod = 'none';

  /** Throws a `TypeError` for a value that libpq does not know, because it may be a mistyped demand. */
  constructor(address: LibpqAddress, host: Host) {
    this.#address = address;
    this.#host = host;
    this.bindsChannel = address.choice('channel_binding', ['disable', 'prefer', 'require']) === 'require';
    this.#needsGss = address.choice('gssencmode', ['disable', 'prefer', 'require']) === 'require';
    this.#allowedMethods = allowedMethodsOf(address);
    this.#needsCertificate = certificateModeOf(address) === 'require';
    this.#minimumVersion = minimumTlsVersion(address);
  }

  problemOf(step: LoginStep): string | undefined {
    // The driver checks the server's proof in this message.
    if (step.name === 'authenticationSASLFinal') this.#completedMethod = 'scram-sha-256';
    const method = step.name === 'loggedIn' ? this.#completedMethod : REQUESTED_METHODS[step.name];
    if (method === undefined) return undefined;
    if (step.name !== 'authenticationSASL') this.#completedMethod = method;
    return this.#socketProblem(step) ?? this.#identityProblem(step, method) ?? this.#methodProblem(method);
  }

  #socketProblem({ socket }: LoginStep): string | undefined {
    const tls = socket instanceof TLSSocket ? socket : undefined;
    const minimum = this.#minimumVersion;
    if (minimum !== undefined && tls !== undefined && String(tls.getProtocol()) < minimum)
      return `it uses ${String(tls.getProtocol())}, but ssl_min_protocol_version demands ${minimum}`;
    if (this.#needsCertificate && Object.keys(tls?.getCertificate() ?? {}).length === 0)
      return 'sslcertmode=require demands TLS with a client certificate: add sslcert and sslkey to the address';
    const peer = this.#address.setting('requirepeer');
    if (peer !== undefined && isSocket(this.#host) && !ownsSocket(peer, this.#host))
      return 'its socket does not belong to the user that requirepeer names';
    return undefined;
  }

  #identityProblem({ name, mechanisms, socket, driverBinds }: LoginStep, method: string): string | undefined {
    if (this.#needsGss) return 'the driver pg lacks the encryption that gssencmode=require demands';
    if (!this.bindsChannel) return undefined;
    const isOffered = name === 'loggedIn' ? method === 'scram-sha-256' : mechanisms.includes('SCRAM-SHA-256-PLUS');
    if (!isOffered || !(socket instanceof TLSSocket))
      return 'the server logs in without the channel binding that channel_binding=require demands';
    return driverBinds ? undefined : 'channel_binding=require needs version 8.14 of the driver pg';
  }

  #methodProblem(method: string): string | undefined {
    if (this.#allowedMethods.includes(method)) return undefined;
    return `the server logs in with the method ${method}, which require_auth excludes. Check its pg_hba.conf`;
  }
}

/** Whether the address has any parameter that {@link LoginCheck} enforces. */
export function hasLoginDemands(address: LibpqAddress): boolean {
  const names = [
    'channel_binding',
    'gssencmode',
    'require_auth',
    'requirepeer',
    'sslcertmode',
    'ssl_min_protocol_version',
  ] as const;
  return names.some((name) => address.setting(name) !== undefined);
}

function allowedMethodsOf(address: LibpqAddress): readonly string[] {
  const listed = address.setting('require_auth')?.split(',') ?? METHODS;
  if (listed.every((method) => METHODS.includes(method))) return listed;
  const excluded = METHODS.filter((method) => listed.includes(`!${method}`));
  if (excluded.length === listed.length) return METHODS.filter((method) => !excluded.includes(method));
  throw new TypeError(`its require_auth must list some of ${METHODS.join(', ')}, either all with ! or all without`);
}

/** Node cannot ask who is at the other end of a socket, but the socket's file belongs to the user that listens. */
function ownsSocket(user: string, { name, port }: Host): boolean {
  const owner = statSync(`${name}/.s.PGSQL.${port}`, { throwIfNoEntry: false })?.uid;
  return owner !== undefined && String(owner) === userIdOf(user);
}

function userIdOf(user: string): string | undefined {
  const { status, stdout } = spawnSync('id', ['-u', '--', user], { encoding: 'utf8' });
  if (status === 0) return stdout.trim();
  // A minimal container has no `id`.
  const accounts = existsSync('/etc/passwd') ? readFileSync('/etc/passwd', 'utf8').split('\n') : [];
  return accounts.map((line) => line.split(':')).find(([name]) => name === user)?.[2];
}
