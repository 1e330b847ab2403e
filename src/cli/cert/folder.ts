/** The output directory of `fencepost cert`: one subdirectory for the CAs, and one for each node and client. */
import { createPrivateKey, randomUUID, X509Certificate } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdir, readFile, rename, writeFile } from 'node:fs/promises';
import { isIP } from 'node:net';
import { dirname, join } from 'node:path';
import { nodeUri } from '../../base/ids.js';
import { createAuthority, issue, type CertificateSpec, type CertifiedKey } from './authority.js';

/** The subdirectory that holds the CAs. */
export const CA_DIRECTORY = 'ca';

/** A node, and the host names and IP addresses that clients use to reach it. */
export interface NodeHosts {
  readonly name: string;
  readonly hosts: readonly string[];
}

/**
 * Issues new certificates for the given nodes and clients, and creates the CAs if they do not exist. Rejects with an
 * Error that names the file.
 */
export async function writeCertificates(
  dir: string,
  nodes: readonly NodeHosts[],
  clients: readonly string[],
): Promise<void> {
  const ca = await loadOrCreateCa(join(dir, CA_DIRECTORY, 'ca'), 'Fencepost development CA');
  const peerCa = await loadOrCreateCa(join(dir, CA_DIRECTORY, 'peer-ca'), 'Fencepost development peer CA');
  for (const { name, hosts } of nodes) {
    const server: CertificateSpec = {
      commonName: name,
      altNames: hosts.map((value) => ({ type: isIP(value) === 0 ? 'dns' : 'ip', value })),
      usages: ['serverAuth'],
    };
    const peer: CertificateSpec = {
      commonName: name,
      altNames: [{ type: 'url', value: nodeUri(name) }],
      usages: ['serverAuth', 'clientAuth'],
    };
    await replace(join(dir, name, 'ca.pem'), ca.cert);
    await replace(join(dir, name, 'peer-ca.pem'), peerCa.cert);
    await writePair(join(dir, name, 'server'), await issue(ca, server));
    await writePair(join(dir, name, 'peer'), await issue(peerCa, peer));
  }
  for (const name of clients) {
    const client: CertificateSpec = { commonName: name, altNames: [], usages: ['clientAuth'] };
    await replace(join(dir, name, 'ca.pem'), ca.cert);
    await writePair(join(dir, name, 'client'), await issue(ca, client));
  }
}

/** Loads or creates a CA. An incomplete CA is never replaced, because that would invalidate all its certificates. */
async function loadOrCreateCa(stem: string, name: string): Promise<CertifiedKey> {
  const [certFile, keyFile] = [`${stem}.pem`, `${stem}-key.pem`];
  if (!existsSync(certFile) && !existsSync(keyFile)) await writePair(stem, await createAuthority(name));
  try {
    const pair = { cert: await readFile(certFile, 'utf8'), key: await readFile(keyFile, 'utf8') };
    if (!new X509Certificate(pair.cert).checkPrivateKey(createPrivateKey(pair.key)))
      throw new Error('the key does not match the certificate');
    return pair;
  } catch (cause) {
    const next = 'restore them, or delete both and issue all certificates again';
    throw new Error(`${certFile} and ${keyFile} are not a valid CA (${(cause as Error).message}): ${next}`, { cause });
  }
}

async function writePair(stem: string, { cert, key }: CertifiedKey): Promise<void> {
  await replace(`${stem}-key.pem`, key, 0o600);
  await replace(`${stem}.pem`, cert);
}

/** Renames a new file into place, so a running node never reads a partial file and the old mode is not inherited. */
async function replace(path: string, text: string, mode = 0o644): Promise<void> {
  const draft = `${path}.${randomUUID()}`;
  await mkdir(dirname(path), { recursive: true });
  await writeFile(draft, text, { mode, flag: 'wx' });
  await rename(draft, path);
}
