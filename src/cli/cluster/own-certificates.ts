/** Checks the command's own TLS files. No setting of a node names the root that its clients trust. */
import type { X509Certificate } from 'node:crypto';
import type { TlsOptions } from '../../client/rpc/tls-files.js';
import { readNow } from '../../server/config/polled-files.js';
import { authorityExpiries, chainExpiries, expiryWarning, isDue } from '../../server/credentials/tls/expiry.js';
import { certificatesIn } from '../../server/credentials/tls/material.js';

/** Returns a warning for each certificate in these files that expires soon or has expired. */
export function ownCertificateWarnings({ caFile = '', certFile = '' }: TlsOptions = {}): string[] {
  const chain = read(certFile);
  return [...chainExpiries(chain, certFile), ...authorityExpiries(read(caFile), chain, caFile)]
    .filter(isDue)
    .map(expiryWarning);
}

/** The connection reports a file that it cannot use. */
function read(path: string): X509Certificate[] {
  return path === '' ? [] : certificatesIn(readNow({ name: path, path }), []);
}
