import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { SignJWT } from 'jose';
import { newBearerToken } from '../../../src/server/credentials/access/new-token.js';
import { until } from '../until.js';
import { ProcessCluster } from './cluster.js';

/** A token that does not depend on the issuer. */
export const OPERATOR = newBearerToken();

/** Starts a node at which an issuer's subjects under `repo:shop/` may hold every domain and save backups. */
export async function startWithIssuer(folder: string) {
  const { publicKey, privateKey } = generateKeyPairSync('ed25519');
  const accessFile = join(folder, 'access.json');
  const issuers = [{ name: 'ci', issuer: 'ci', audience: 'fencepost', jwksFile: 'keys.json' }];
  const principals = [
    { subjectPrefix: 'jwt:ci:repo:shop/', holder: [''], backup: true },
    { name: 'ops', tokenHashes: [OPERATOR.hash], operator: true },
  ];
  writeFileSync(join(folder, 'keys.json'), JSON.stringify({ keys: [publicKey.export({ format: 'jwk' })] }));
  writeFileSync(accessFile, JSON.stringify({ issuers, principals }));
  const nodes = await ProcessCluster.create({ nodes: 1, config: { accessFile } });
  nodes.start(nodes.node());
  await until('a leader', () => nodes.node().log.includes('raising the cluster version'), { more: () => nodes.logs() });
  const sign = (seconds: number, claims: object = {}): Promise<string> =>
    new SignJWT({ iss: 'ci', aud: 'fencepost', sub: 'repo:shop/app', jti: randomUUID(), ...claims })
      .setProtectedHeader({ alg: 'EdDSA' })
      .setExpirationTime(`${seconds}s`)
      .sign(privateKey);
  return { nodes, sign, [Symbol.asyncDispose]: () => nodes[Symbol.asyncDispose]() };
}
