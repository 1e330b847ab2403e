/**
 * Turns `sslmode` and its files into the connections to try with one host.
 *
 * node-postgres verifies the certificate and the host name in every mode but `disable`, and libpq does not. That
 * verification is tried before any weaker connection that libpq allows, and the weaker one has a warning. An address
 * that names its CA never does without it.
 */
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { type ConnectionOptions, createSecureContext } from 'node:tls';
import { codeOf } from '../../../admin/resource-error.js';
import { type Host, isSocket, type LibpqAddress, type Setting } from './address.js';

const MODES = ['disable', 'allow', 'prefer', 'require', 'verify-ca', 'verify-full'];
/** An address with one of these parameters keeps the meaning that node-postgres gives it. */
const DRIVER_PARAMETERS = ['ssl', 'uselibpqcompat', 'sslnegotiation'];
const SYSTEM_BUNDLES = ['/etc/ssl/certs/ca-certificates.crt', '/etc/pki/tls/certs/ca-bundle.crt', '/etc/ssl/cert.pem'];
const PEM_CRL = /-----BEGIN X509 CRL-----[^-]*-----END X509 CRL-----/g;
const ANY_HOST_NAME = { checkServerIdentity: (): undefined => undefined };

/** One way to connect. */
export interface TlsAttempt {
  /** The driver's option. If it is undefined, the driver reads the address itself. */
  readonly ssl: ConnectionOptions | false | undefined;
  /** Whether it skips the check of the host name. Only `run --fence` does that, so that it connects wherever its program can. */
  readonly isOnlyForProgram?: boolean;
  /** What to tell the user if this attempt succeeds. It continues a sentence that starts with the address. */
  readonly warning?: string | undefined;
}

/** Returns the attempts in their order. Throws a `TypeError` if a file that the address names cannot be read. */
export function tlsAttempts(address: LibpqAddress, host: Host): readonly TlsAttempt[] {
  const mode = modeOf(address);
  if (!MODES.includes(mode) && mode !== 'no-verify')
    throw new TypeError(`its sslmode, or PGSSLMODE, must be one of ${MODES.join(', ')}`);
  if (mode === 'no-verify' || DRIVER_PARAMETERS.some((name) => address.given(name) !== undefined))
    return [{ ssl: undefined }];
  if (isSocket(host) || address.given('sslmode') === 'disable') return [{ ssl: false }];
  if (mode === 'disable') return attemptsIfVariableDisables(address);

  const client = clientOptionsOf(address);
  const asksForTls = driverVerifies(address);
  const byNodesCas = asksForTls ? [{ ssl: client }] : [];
  if (address.setting('sslrootcert') === 'system') {
    const bySystem = { ssl: { ...client, ca: systemRoots(address) } };
    return address.given('sslrootcert') === undefined ? [bySystem, ...byNodesCas] : [bySystem];
  }
  const ca = fileOf(address, 'sslrootcert', 'root.crt');
  const crl = ca === undefined ? undefined : revocationsOf(address);
  const byOwnCa = { ssl: { ...client, ca, crl } };
  const anyHost = { ssl: { ...byOwnCa.ssl, ...ANY_HOST_NAME }, isOnlyForProgram: asksForTls };
  const asLibpq = mode === 'verify-full' ? byOwnCa : anyHost;

  if (address.given('sslrootcert') !== undefined) {
    if (mode === 'verify-full') return [byOwnCa];
    const warning = `has a certificate for another host name, which sslmode=${mode} allows. To accept that without this warning, use sslmode=verify-ca`;
    return [byOwnCa, mode === 'verify-ca' ? asLibpq : { ...asLibpq, warning }];
  }

  const warning = asksForTls
    ? `has shown no trusted certificate, which sslmode=${mode} allows. To verify the server, add sslrootcert=CA_FILE to the address`
    : undefined;
  const verified = [...(ca === undefined ? [] : new Set([byOwnCa, asLibpq])), ...byNodesCas];
  const unverified = ca === undefined ? [{ ssl: { ...client, rejectUnauthorized: false }, warning }] : [];
  const plain = { ssl: false, warning } as const;
  if (mode === 'allow') return [...verified, plain, ...unverified];
  if (mode === 'prefer') return [...verified, ...unverified, plain];
  return mode === 'require' ? [...verified, ...unverified] : verified;
}

/** Returns the oldest version of TLS that the address allows, if that is stricter than Node's default. */
export function minimumTlsVersion(address: LibpqAddress): 'TLSv1.3' | undefined {
  const version = address.choice('ssl_min_protocol_version', ['TLSv1', 'TLSv1.1', 'TLSv1.2', 'TLSv1.3']);
  return version === 'TLSv1.3' ? version : undefined;
}

export function certificateModeOf(address: LibpqAddress): 'disable' | 'allow' | 'require' {
  return address.choice('sslcertmode', ['disable', 'allow', 'require']) ?? 'allow';
}

/** `requiressl=1` is an old spelling of `sslmode=require`. */
function modeOf(address: LibpqAddress): string {
  const oldSpelling = (value: string | undefined) => (value?.startsWith('1') === true ? 'require' : undefined);
  const ofAddress = address.given('sslmode') ?? oldSpelling(address.given('requiressl'));
  return ofAddress ?? address.setting('sslmode') ?? oldSpelling(address.setting('requiressl')) ?? 'prefer';
}

/** For node-postgres, a file in the address outranks `PGSSLMODE=disable`. libpq does not even read that file. */
function attemptsIfVariableDisables(address: LibpqAddress): readonly TlsAttempt[] {
  const paths = ['sslrootcert', 'sslcert', 'sslkey'].map((name) => address.given(name));
  if (paths.every((path) => path === undefined)) return [{ ssl: false }];
  const [ca, cert, key] = paths.map((path) => (path === undefined ? undefined : textIfReadable(path)));
  const warning =
    'was reached without TLS, because PGSSLMODE is disable. To use TLS, add sslmode=verify-full to the address';
  return [{ ssl: { ca, cert, key } }, { ssl: false, warning }];
}

/** Whether node-postgres would use TLS for this address, given that its mode is not `disable`. */
function driverVerifies(address: LibpqAddress): boolean {
  if (['sslmode', 'sslcert', 'sslkey'].some((name) => address.given(name) !== undefined)) return true;
  const inherited = address.setting('sslmode');
  return inherited !== undefined && inherited !== 'allow';
}

/** Returns the options that do not concern the server's certificate. */
function clientOptionsOf(address: LibpqAddress): ConnectionOptions {
  const minVersion = minimumTlsVersion(address);
  return { ...identityOf(address), ...(minVersion === undefined ? {} : { minVersion }) };
}

function identityOf(address: LibpqAddress): ConnectionOptions {
  if (certificateModeOf(address) === 'disable') return {};
  const cert = fileOf(address, 'sslcert', 'postgresql.crt');
  if (cert === undefined) return {};
  const identity = { cert, key: fileOf(address, 'sslkey', 'postgresql.key'), passphrase: address.given('sslpassword') };
  if (identity.key !== undefined) requirePrivateKeyFile(address);
  if (address.given('sslcert') !== undefined) return identity;
  try {
    createSecureContext(identity);
    return identity;
  } catch {
    // psql would ask for the key's passphrase. The address has not asked for this certificate, and may work without it.
    return {};
  }
}

/** As in libpq, a key that belongs to root may also be readable by its group. */
function requirePrivateKeyFile(address: LibpqAddress): void {
  const { mode, uid } = statSync(pathOf(address, 'sslkey', 'postgresql.key') ?? '');
  const forbidden = uid === 0 ? 0o037 : 0o077;
  if (process.platform !== 'win32' && (mode & forbidden) !== 0)
    throw new TypeError('other users can read or change the file of its sslkey: run chmod 600 on that file');
}

/** Returns each list of revocations on its own, because Node reads only the first of a file. */
function revocationsOf(address: LibpqAddress): string[] | undefined {
  const folder = address.setting('sslcrldir');
  const usesFile = folder === undefined || address.setting('sslcrl') !== undefined;
  const texts = [
    usesFile ? fileOf(address, 'sslcrl', 'root.crl') : '',
    ...(folder === undefined ? [] : listsIn(folder)),
  ];
  const lists = texts.flatMap((text) => text?.match(PEM_CRL) ?? []);
  if (folder !== undefined && lists.length === 0)
    throw new TypeError('its sslcrldir has no list of revocations: add one, and run openssl rehash on the folder');
  return lists.length === 0 ? undefined : lists;
}

/** OpenSSL reads only the files that `openssl rehash` has named. */
function listsIn(folder: string): (string | undefined)[] {
  try {
    const names = readdirSync(folder).filter((name) => /^[\da-f]{8}\.r\d+$/.test(name));
    return names.map((name) => textIfReadable(join(folder, name)));
  } catch {
    return [];
  }
}

/** Without a bundle of the system, Node's own CAs apply. */
function systemRoots({ environment }: LibpqAddress): string | undefined {
  const chosen = environment['SSL_CERT_FILE'];
  return (chosen === undefined ? SYSTEM_BUNDLES : [chosen]).map(textIfReadable).find((text) => text !== undefined);
}

/** As in libpq, the file of a variable or of `~/.postgresql` may be missing, and so may a list of revocations. */
function fileOf(address: LibpqAddress, name: Setting, defaultName: string): string | undefined {
  const path = pathOf(address, name, defaultName);
  if (path === undefined) return undefined;
  if (address.given(name) === undefined || name === 'sslcrl') return textIfReadable(path);
  try {
    return readFileSync(path, 'utf8');
  } catch (error) {
    throw new TypeError(`its ${name} cannot be read (${codeOf(error)}): give the path of a PEM file`, { cause: error });
  }
}

function pathOf(address: LibpqAddress, name: Setting, defaultName: string): string | undefined {
  const home = address.environment['HOME'];
  return address.setting(name) ?? (home === undefined ? undefined : join(home, '.postgresql', defaultName));
}

function textIfReadable(path: string): string | undefined {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return undefined;
  }
}
