/** Certificates for one test, in folders that go with it, and the TLS of a node that reads them. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished, vi } from 'vitest';
import { type NodeId, nodeUri } from '../../src/base/ids.js';
import { createAuthority, issue, type Order, type Pair } from '../../src/cli/cert/authority.js';
import { createLog, type LogFields } from '../../src/node/log.js';
import type { Port } from '../../src/node/tls/certificates.js';
import { loadTls } from '../../src/node/tls/node-tls.js';
import { configOf } from '../node/config/kit.js';

/** Signs for members and clients alike, which is the harder case. */
export const AUTHORITY = await createAuthority('ours');
export const FOREIGN = await createAuthority('theirs');

const usages = ['serverAuth', 'clientAuth'] as const;
export const SERVER: Order = { commonName: 'n1', altNames: [{ type: 'ip', value: '127.0.0.1' }], usages };
export const asClient = (commonName: string): Order => ({ commonName, altNames: [], usages });
export const asMember = (node: string): Order => ({
  commonName: node,
  altNames: [{ type: 'url', value: nodeUri(node) }],
  usages,
});

/** As if it were issued so many days from now. */
export async function issuedIn(days: number, order: Order): Promise<Pair> {
  const now = vi.spyOn(Date, 'now').mockReturnValue(Date.now() + days * 86_400_000);
  try {
    return await issue(AUTHORITY, order);
  } finally {
    now.mockRestore();
  }
}

export function temporaryFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'fencepost-tls-'));
  onTestFinished(() => {
    rmSync(folder, { recursive: true, force: true });
  });
  return folder;
}

export type Files = Readonly<Record<'certFile' | 'keyFile' | 'caFile', string>>;

export function filesIn(folder: string): Files {
  return { certFile: join(folder, 'cert.pem'), keyFile: join(folder, 'key.pem'), caFile: join(folder, 'ca.pem') };
}

/** Writes a pair and the authorities that its owner trusts, by default into a new folder. */
export function written(pair: Pair, ca = AUTHORITY.cert, files = filesIn(temporaryFolder())): Files {
  writeFileSync(files.certFile, pair.cert);
  writeFileSync(files.keyFile, pair.key);
  writeFileSync(files.caFile, ca);
  return files;
}

/** The TLS of a node with these files at one port, and what it logs. It looks at them only when the test says so. */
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
    await certificates.look();
    await certificates.look();
  };
  return { ...tls, certificates, lines, reload };
}
