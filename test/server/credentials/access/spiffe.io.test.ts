/** SPIFFE ids as principals. */
import { X509Certificate } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { PeerCertificate } from 'node:tls';
import { beforeAll, expect, it, onTestFinished } from 'vitest';
import { type CertificateSpec, issue } from '../../../../src/cli/cert/authority.js';
import { type Client, connect } from '../../../../src/client/index.js';
import { checkNamedFiles } from '../../../../src/server/credentials/named-files.js';
import { principalProblem } from '../../../../src/server/api/access/certificate.js';
import { asClient, TEST_CA, writeCertificateFiles } from '../../../support/certificates.js';
import { type AccessCluster, startCluster } from './kit.js';

const [BILLING, REPORTS] = ['spiffe://shop.test/billing', 'spiffe://shop.test/reports'];
const workload = (name: string, ...ids: string[]): CertificateSpec => ({
  ...asClient(name),
  altNames: ids.map((value) => ({ type: 'url', value })),
});
const presented = async (spec: CertificateSpec): Promise<PeerCertificate> =>
  new X509Certificate((await issue(TEST_CA, spec)).cert).toLegacyObject();

let cluster: AccessCluster;

beforeAll(async () => {
  const principals = [BILLING, 'CN=shared'].map((subject) => ({ subject, holder: [''] }));
  cluster = await startCluster(principals, principals, true);
  return () => cluster.stop();
});

async function clientOf(spec: CertificateSpec): Promise<Client> {
  const tls = writeCertificateFiles(await issue(TEST_CA, spec));
  const client = connect({ endpoints: [cluster.follower.address], tls });
  onTestFinished(() => client.close());
  return client;
}

it('an id replaces the subject, and a certificate without one keeps it', async () => {
  await (await clientOf(workload('unlisted', BILLING))).acquire('by-id');
  await (await clientOf(workload('shared'))).acquire('by-subject');
  const reports = await clientOf(workload('shared', REPORTS));
  await expect(reports.acquire('denied')).rejects.toThrow(`${REPORTS} is not in the access file`);
});

it.each([
  [[BILLING, REPORTS]],
  [['spiffe://shop.test']],
  [[`${REPORTS}/../billing`]],
  [[`${REPORTS}, URI:${BILLING}`]],
])('a certificate with the URIs %j is rejected', async (ids) => {
  expect(principalProblem(await presented(workload('shared', ...ids)))).toContain('is not an X509-SVID');
});

it('config check warns if the CA is that of a trust domain, but the access file lists only subjects', async () => {
  const { cert } = await issue(TEST_CA, workload('spire', 'spiffe://shop.test'));
  const [clientCaFile, accessFile] = [join(cluster.folder, 'bundle.pem'), join(cluster.folder, 'checked.json')];
  writeFileSync(clientCaFile, TEST_CA.cert + cert);
  const warningsFor = (subject: string): string[] => {
    writeFileSync(accessFile, JSON.stringify({ principals: [{ subject }] }));
    return checkNamedFiles({ ...cluster.leader.config, clientCaFile, accessFile }).warnings;
  };
  expect(warningsFor('O=SPIRE')).toEqual([expect.stringContaining('lists no SPIFFE id')]);
  expect(warningsFor(BILLING)).toEqual([]);
});
