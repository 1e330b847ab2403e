/** The certificate files of a client, read and checked. */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { createSecureContext, type SecureContext } from 'node:tls';

/**
 * Paths of PEM files. They are read again for each new connection, so they may be replaced while the program runs; while
 * they cannot be used, the last good ones are.
 */
export interface TlsOptions {
  /** The authorities that sign the nodes' certificates. Default: the public ones that Node.js trusts. */
  readonly caFile?: string | undefined;
  /**
   * This client's certificate, and behind it any intermediate ones, for nodes that demand one. Leases belong to its
   * subject: a certificate that replaces it must have the same.
   */
  readonly certFile?: string | undefined;
  /** The private key of `certFile`, without a passphrase. */
  readonly keyFile?: string | undefined;
}

type Naming = (option: keyof TlsOptions) => string;
const AS_OPTION: Naming = (option) => `tls.${option}`;

/** Everything that is wrong with the files now; `nameOf` gives what the user calls each. */
export function tlsFaults(options: TlsOptions, nameOf = AS_OPTION): string[] {
  const loaded = loadContext(options, nameOf);
  return Array.isArray(loaded) ? loaded : [];
}

/** What the files hold now, or all their faults. */
export function loadContext(options: TlsOptions, nameOf = AS_OPTION): SecureContext | string[] {
  const faults: string[] = [];
  const read = <T>(option: keyof TlsOptions, what: string, parse: (pem: string) => T) => {
    const path: unknown = options[option];
    if (typeof path !== 'string' || path.includes('-----')) {
      // Not quoted: it may be the key itself.
      if (path !== undefined) faults.push(`${nameOf(option)} must be the path of a file`);
      return undefined;
    }
    let pem: string | undefined;
    try {
      pem = readFileSync(path, 'utf8');
      return { pem, parsed: parse(pem) };
    } catch (error) {
      const fault = pem === undefined ? `cannot be read: ${(error as Error).message}` : `holds no ${what} in PEM form`;
      faults.push(`${nameOf(option)} (${path}) ${fault}`);
      return undefined;
    }
  };
  const ca = read('caFile', 'certificate', (pem) => new X509Certificate(pem));
  const cert = read('certFile', 'certificate', (pem) => new X509Certificate(pem));
  const key = read('keyFile', 'private key without a passphrase', createPrivateKey);
  if ((options.certFile === undefined) !== (options.keyFile === undefined))
    faults.push(`${nameOf('certFile')} and ${nameOf('keyFile')} go together: give both or neither`);
  if (key !== undefined && cert?.parsed.checkPrivateKey(key.parsed) === false)
    faults.push(`${nameOf('keyFile')} is not the key of ${nameOf('certFile')}`);
  if (cert !== undefined && Date.parse(cert.parsed.validTo) < Date.now())
    faults.push(`${nameOf('certFile')} expired on ${cert.parsed.validTo}: renew it`);
  if (faults.length > 0) return faults;
  try {
    return createSecureContext({ ca: ca?.pem, cert: cert?.pem, key: key?.pem, minVersion: 'TLSv1.2' });
  } catch (error) {
    return [`${nameOf('certFile')} is refused by OpenSSL: ${(error as Error).message}`];
  }
}
