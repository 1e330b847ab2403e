/** Test certificates in temporary folders, and a node's TLS setup that loads them. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { vi } from 'vitest';
import { type NodeId, nodeUri } from '../../src/base/ids.js';
import { createAuthority, issue, type CertificateSpec, type CertifiedKey } from '../../src/cli/cert/authority.js';
import { createLog, type LogFields } from '../../src/server/log/log.js';
import type { Port } from '../../src/server/credentials/tls/certificates.js';
import { loadTls } from '../../src/server/credentials/tls/node-tls.js';
import { configOf } from '../server/config/kit.js';
import { temporaryFolder } from './cleanup.js';

/** One CA signs for both members and clients. That is the harder case, because the CA cannot tell them apart. */
export const TEST_CA = await createAuthority('ours');
export const UNTRUSTED_CA = await createAuthority('theirs');

const usages = ['serverAuth', 'clientAuth'] as const;
export const SERVER: CertificateSpec = { commonName: 'n1', altNames: [{ type: 'ip', value: '127.0.0.1' }], usages };
export const asClient = (commonName: string): CertificateSpec => ({ commonName, altNames: [], usages });
export const asMember = (node: string): CertificateSpec => ({
  commonName: node,
  altNames: [{ type: 'url', value: nodeUri(node) }],
  usages,
});

/** Issues a certificate with the clock shifted by `days`. */
export async function issuedIn(days: number, order: CertificateSpec): Promise<CertifiedKey> {
  const now = vi.spyOn(Date, 'now').mockReturnValue(Date.now() + days * 86_400_000);
  try {
    return await issue(TEST_CA, order);
  } finally {
    now.mockRestore();
  }
}

export type Files = Readonly<Record<'certFile' | 'keyFile' | 'caFile', string>>;

export function filesIn(folder: string): Files {
  return { certFile: join(folder, 'cert.pem'), keyFile: join(folder, 'key.pem'), caFile: join(folder, 'ca.pem') };
}

/** Writes a certificate, its key and the trusted CAs, by default into a new temporary folder. */
export function writeCertificateFiles(
  pair: CertifiedKey,
  ca = TEST_CA.cert,
  files = filesIn(temporaryFolder()),
): Files {
  writeFileSync(files.certFile, pair.cert);
  writeFileSync(files.keyFile, pair.key);
  writeFileSync(files.caFile, ca);
  return files;
}

/** Loads a node's TLS setup for one port and captures its log. The files are read again only by `reload()`. */
export function tlsOf(port: Port, files: Files, node = 'n1') {
  const lines: LogFields[] = [];
  const note = (level: string) => (message: string, fields?: LogFields) =>
    void lines.push({ level, message, ...fields });
  const config = {
    ...configOf(node as NodeId, '', '', ''),
    [`${port}CertFile`]: files.certFile,
    [`${port}KeyFile`]: files.keyFile,
    [`${port}CaFile`]: files.caFile,
  };
  const tls = loadTls(config, {
    ...createLog('error', {}),
    info: note('info'),
    warn: note('warn'),
    error: note('error'),
  });
  const [certificates] = tls.certificates;
  if (certificates === undefined) throw new Error(`the ${port} port has no certificates`);
  const reload = async (): Promise<void> => {
    await certificates.poll();
    await certificates.poll();
  };
  return { ...tls, certificates, lines, reload };
}
