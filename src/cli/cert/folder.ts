/** The certificates in the directory of `cert` or `deploy`: one folder for the CAs, and one for each node and client. */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { nodeUri } from '../../base/ids.js';
import { createAuthority, issue, type CertificateSpec, type CertifiedKey } from './authority.js';
import { Changes, SECRET } from './changes.js';
import { CA_DIRECTORY, type NodeHosts } from './names.js';

/** The common name of each CA, by the stem of its files. */
export const CA_NAMES = { ca: 'Fencepost CA', 'peer-ca': 'Fencepost peer CA' };

/** The CAs of the client port and of the peer port. */
export interface Authorities {
  readonly ca: CertifiedKey;
  readonly peerCa: CertifiedKey;
}

/**
 * Issues new certificates for the given nodes and clients, and returns the warnings. Rejects with an Error that names
 * the file.
 */
export function writeCertificates(
  dir: string,
  nodes: readonly NodeHosts[],
  clients: readonly string[],
  say?: (text: string) => void,
): Promise<readonly string[]> {
  return Changes.apply(
    dir,
    async (changes) => {
      const authorities = await loadAuthorities(changes);
      for (const node of nodes) await certifyNode(changes, authorities, node);
      for (const name of clients) await certifyClient(changes, authorities, name);
      return changes.warnings;
    },
    say,
  );
}

/** Loads the CAs, or creates them in a directory without certificates. Rejects if a CA is missing or is another one. */
export async function loadAuthorities(changes: Changes): Promise<Authorities> {
  return {
    ca: await loadOrCreateCa(changes, 'ca'),
    peerCa: await loadOrCreateCa(changes, 'peer-ca'),
  };
}

/** Issues both certificates of a node. */
export async function certifyNode(changes: Changes, { ca, peerCa }: Authorities, node: NodeHosts): Promise<void> {
  await certify(changes, ca, 'ca', 'server', {
    commonName: node.name,
    altNames: node.hosts.map((value) => ({ type: isIP(value) === 0 ? 'dns' : 'ip', value })),
    usages: ['serverAuth'],
  });
  await certify(changes, peerCa, 'peer-ca', 'peer', {
    commonName: node.name,
    altNames: [{ type: 'url', value: nodeUri(node.name) }],
    usages: ['serverAuth', 'clientAuth'],
  });
}

export async function certifyClient(changes: Changes, { ca }: Authorities, name: string): Promise<void> {
  await certify(changes, ca, 'ca', 'client', { commonName: name, altNames: [], usages: ['clientAuth'] });
}

/** Whether a CA of `cert` or `deploy` issued the certificate. */
export function isOurs({ issuer }: X509Certificate): boolean {
  return issuer.startsWith('CN=Fencepost ');
}

/** Keeps the roots and certificates of other CAs, which an operator has put there on purpose. */
async function certify(
  changes: Changes,
  ca: CertifiedKey,
  caStem: string,
  ownStem: string,
  spec: CertificateSpec,
): Promise<void> {
  const [caFile, stem] = [`${spec.commonName}/${caStem}.pem`, `${spec.commonName}/${ownStem}`];
  const root = new X509Certificate(ca.cert);
  const roots = certificatesIn(changes.read(caFile));
  if (roots.length === 0) changes.write(caFile, ca.cert);
  else if (!includes(roots, root))
    changes.warnings.push(`${changes.path(caFile)} has only other CAs and was kept: to replace it, delete it first`);
  const [current] = certificatesIn(changes.read(`${stem}.pem`));
  if (current === undefined || current.checkIssued(root)) writePair(changes, stem, await issue(ca, spec));
  else
    changes.warnings.push(
      `${changes.path(stem)}.pem is from another CA and was not renewed: to replace it, delete it first`,
    );
}

/** A new CA would invalidate all certificates, and running nodes would lock their clients out. */
async function loadOrCreateCa(changes: Changes, file: keyof typeof CA_NAMES): Promise<CertifiedKey> {
  const stem = `${CA_DIRECTORY}/${file}`;
  const trusted = changes
    .foldersWith(`${file}.pem`)
    .filter((folder) => folder !== CA_DIRECTORY)
    .flatMap((folder) => certificatesIn(changes.read(`${folder}/${file}.pem`)))
    .filter(isOurs);
  if (trusted.length === 0 && !changes.existed(`${stem}.pem`) && !changes.existed(`${stem}-key.pem`))
    writePair(changes, stem, await createAuthority(CA_NAMES[file]));
  try {
    const [cert, key] = [changes.read(`${stem}.pem`), changes.read(`${stem}-key.pem`)];
    if (cert === undefined || key === undefined) throw new Error('a file is missing');
    const root = new X509Certificate(cert);
    if (!root.checkPrivateKey(createPrivateKey(key))) throw new Error('the key does not match the certificate');
    if (trusted.length > 0 && !includes(trusted, root)) throw new Error('the other folders trust a different one');
    return { cert, key };
  } catch (cause) {
    const files = `${changes.path(stem)}.pem and ${changes.path(stem)}-key.pem`;
    const next = 'put the original files back, or give a new --dir to create another CA';
    throw new Error(`${files} are not a valid CA (${(cause as Error).message}): ${next}`, { cause });
  }
}

export function writePair(changes: Changes, stem: string, { cert, key }: CertifiedKey): void {
  changes.write(`${stem}-key.pem`, key, SECRET);
  changes.write(`${stem}.pem`, cert);
}

function includes(certificates: readonly X509Certificate[], { raw }: X509Certificate): boolean {
  return certificates.some((each) => each.raw.equals(raw));
}

/** Skips damaged certificates, so that a renewal repairs them. */
export function certificatesIn(text = ''): X509Certificate[] {
  return (text.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? []).flatMap((pem) => {
    try {
      return [new X509Certificate(pem)];
    } catch {
      return [];
    }
  });
}
