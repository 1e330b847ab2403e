/** Loads and validates a client's certificate files. */
import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { createSecureContext, type SecureContext } from 'node:tls';

/**
 * The paths of the client's PEM files. The client reads them again for each new connection, so they can be rotated
 * while the program runs. While the files are invalid, the client keeps using the last valid ones.
 */
export interface TlsOptions {
  /** The root or issuing CAs that sign the nodes' certificates. Default: the public CAs that Node.js trusts. */
  readonly caFile?: string | undefined;
  /**
   * The client certificate followed by any intermediate certificates, for nodes that require one. Leases belong to its
   * subject, so a replacement certificate must have the same subject. Default: none.
   */
  readonly certFile?: string | undefined;
  /** The private key of `certFile`, without a passphrase. Required if `certFile` is given. */
  readonly keyFile?: string | undefined;
}

type Naming = (option: keyof TlsOptions) => string;
const AS_OPTION: Naming = (option) => `tls.${option}`;

/** Returns all current problems with the files. `nameOf` gives the name of each option in the messages. */
export function tlsFileProblems(options: TlsOptions, nameOf = AS_OPTION): string[] {
  const loaded = loadContext(options, nameOf);
  return Array.isArray(loaded) ? loaded : [];
}

/** Loads the files. Returns a TLS context, or a list of all problems. */
export function loadContext(options: TlsOptions, nameOf = AS_OPTION): SecureContext | string[] {
  const problems: string[] = [];
  const read = <T>(option: keyof TlsOptions, what: string, parse: (pem: string) => T) => {
    const path: unknown = options[option];
    if (typeof path !== 'string' || path.includes('-----')) {
      // The message omits the value, because it may be the private key itself.
      if (path !== undefined) problems.push(`${nameOf(option)} must be the path of a file`);
      return undefined;
    }
    let pem: string | undefined;
    try {
      pem = readFileSync(path, 'utf8');
      return { pem, parsed: parse(pem) };
    } catch (error) {
      const problem =
        pem === undefined ? `cannot be read: ${(error as Error).message}` : `contains no ${what} in PEM format`;
      problems.push(`${nameOf(option)} (${path}) ${problem}`);
      return undefined;
    }
  };
  const ca = read('caFile', 'certificate', (pem) => new X509Certificate(pem));
  const cert = read('certFile', 'certificate', (pem) => new X509Certificate(pem));
  const key = read('keyFile', 'private key without a passphrase', createPrivateKey);
  if ((options.certFile === undefined) !== (options.keyFile === undefined))
    problems.push(`${nameOf('certFile')} and ${nameOf('keyFile')} go together: give both or neither`);
  if (key !== undefined && cert?.parsed.checkPrivateKey(key.parsed) === false)
    problems.push(
      hasCertificateOf(cert.pem, key.parsed)
        ? `${nameOf('certFile')} is in the wrong order: put the client's own certificate first, and then its CAs`
        : `${nameOf('keyFile')} is not the key of ${nameOf('certFile')}`,
    );
  if (cert !== undefined && Date.parse(cert.parsed.validTo) < Date.now())
    problems.push(`${nameOf('certFile')} expired on ${cert.parsed.validTo}: renew it`);
  if (problems.length > 0) return problems;
  try {
    // Without this, OpenSSL trusts an issuing CA only together with its root.
    const allowPartialTrustChain = ca !== undefined;
    return createSecureContext({
      ca: ca?.pem,
      allowPartialTrustChain,
      cert: cert?.pem,
      key: key?.pem,
      minVersion: 'TLSv1.2',
    });
  } catch (error) {
    return [`${nameOf('certFile')} was rejected by OpenSSL: ${(error as Error).message}`];
  }
}

/** Whether any certificate of a chain belongs to `key`. */
function hasCertificateOf(chain: string, key: KeyObject): boolean {
  return chain.split(/(?=-----BEGIN CERTIFICATE-----)/).some((block) => {
    try {
      return new X509Certificate(block).checkPrivateKey(key);
    } catch {
      return false;
    }
  });
}
