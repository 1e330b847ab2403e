/** SPIFFE ids as principals. */
import { X509Certificate } from 'node:crypto';
import type { PeerCertificate } from 'node:tls';
import { beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { type CertificateSpec, issue } from '../../../src/cli/cert/authority.js';
import { type Client, connect } from '../../../src/client/index.js';
import { createLog } from '../../../src/log/log.js';
import { clientCheck } from '../../../src/credentials/tls/client-check.js';
import { asClient, TEST_CA, writeCertificateFiles } from '../../support/certificates.js';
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
  cluster = await startCluster(principals, principals, true, { spiffeIds: true });
  return () => cluster.stop();
});

async function clientOf(spec: CertificateSpec): Promise<Client> {
  const tls = writeCertificateFiles(await issue(TEST_CA, spec));
  const client = connect({ endpoints: [cluster.follower.address], tls });
  onTestFinished(() => client.close());
  return client;
}

it('with spiffeIds, an id replaces the subject, and a certificate without one keeps it', async () => {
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
])('with spiffeIds, a certificate with the URIs %j is rejected', async (ids) => {
  const check = clientCheck(true, createLog('error', {}));
  expect(check(await presented(workload('shared', ...ids)))).toContain('is not an X509-SVID');
});

it('without spiffeIds, a node warns once when two ids share a subject', async () => {
  const warn = vi.fn();
  const check = clientCheck(false, { ...createLog('error', {}), warn });
  expect(check(await presented(workload('own', REPORTS)))).toBeUndefined();
  for (const id of [BILLING, BILLING, REPORTS, REPORTS])
    expect(check(await presented(workload('shared', id)))).toBeUndefined();
  expect(warn.mock.calls).toEqual([
    [expect.stringContaining('set spiffeIds'), { subject: 'CN=shared', ids: `${BILLING}, ${REPORTS}` }],
  ]);
});
