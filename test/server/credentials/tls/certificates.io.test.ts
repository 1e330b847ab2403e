/** Tests which certificate files are rejected, and how a running node handles changes to them. */
import { X509Certificate } from 'node:crypto';
import { renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { Registry } from '@prometheus-io/client';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { issue } from '../../../../src/cli/cert/authority.js';
import { tlsFileProblems } from '../../../../src/client/rpc/tls-files.js';
import { addCertificateGauges } from '../../../../src/server/monitoring/metrics/certificates.js';
import {
  asClient,
  asMember,
  TEST_CA,
  filesIn,
  UNTRUSTED_CA,
  issuedIn,
  SERVER,
  tlsOf,
  writeCertificateFiles,
} from '../../../support/certificates.js';
import { temporaryFolder } from '../../../support/cleanup.js';

const GOOD = await issue(TEST_CA, asMember('n1'));
const NEXT = await issue(TEST_CA, asMember('n1'));
const EARLY = await issuedIn(1, asMember('n1'));
const CA = TEST_CA.cert;
/** This certificate parses, but its key has an unknown algorithm. */
const ODD = new X509Certificate(
  Buffer.from(new X509Certificate(CA).raw.toString('hex').replace('2a8648ce3d0201', '2a8648ce3d027f'), 'hex'),
).toString();

describe.each([
  ['an empty certificate', { ...GOOD, cert: '' }, CA, /peerCertFile \(.*cert.pem\) contains no certificate/],
  ['half a certificate', { ...GOOD, cert: GOOD.cert.slice(0, 200) }, CA, /peerCertFile .* is truncated/],
  ['a damaged certificate', { ...GOOD, cert: GOOD.cert.replace('MII', 'AAA') }, CA, /damaged certificate/],
  ['half a key', { ...GOOD, key: GOOD.key.slice(0, 100) }, CA, /peerKeyFile .* contains no private key/],
  ['the key of another certificate', { ...GOOD, key: NEXT.key }, CA, /peerKeyFile .* is not the key/],
  ['a chain with the CA first', { ...GOOD, cert: CA + GOOD.cert }, CA, /peerCertFile .* is in the wrong order/],
  ['half a bundle', GOOD, CA + UNTRUSTED_CA.cert.slice(0, 200), /peerCaFile .* is truncated/],
  ['a CA whose key cannot be read', GOOD, ODD, /contains no self-signed root/],
  ['an empty bundle', GOOD, '', /peerCaFile .* contains no certificate/],
  ['a bundle without a root', GOOD, NEXT.cert, /contains no self-signed root/],
  ["a bundle without the node's CA", GOOD, UNTRUSTED_CA.cert, /is not signed by a CA in peerCaFile/],
  ['an expired certificate', await issuedIn(-400, asMember('n1')), CA, /expired on/],
  ['a certificate that is not valid yet', EARLY, CA, /is not valid before/],
  ['the certificate of another node', await issue(TEST_CA, asMember('n10')), CA, /URI:fencepost:\/\/node\/n1$/],
  [
    'a certificate without the usage clientAuth',
    await issue(TEST_CA, { ...asMember('n1'), usages: ['serverAuth'] }),
    CA,
    /usage clientAuth/,
  ],
])('%s', (_, pair, ca, fault) => {
  it('is rejected at startup; on reload it is logged once, and the old files stay in use', async () => {
    expect(() => tlsOf('peer', writeCertificateFiles(pair, ca))).toThrow(fault);
    const files = writeCertificateFiles(GOOD);
    const { certificates, lines, reload } = tlsOf('peer', files);
    const { material } = certificates;
    writeCertificateFiles(pair, ca, files);
    await reload();
    await reload();
    expect(certificates.material).toBe(material);
    expect(lines).toMatchObject([{ level: 'error', port: 'peer', faults: expect.stringMatching(fault) as string }]);
  });
});

it('a client blames the order of a chain with the CA first, and not the key', () => {
  const folder = temporaryFolder();
  const [certFile, keyFile] = [join(folder, 'cert.pem'), join(folder, 'key.pem')];
  writeFileSync(certFile, CA + GOOD.cert);
  writeFileSync(keyFile, GOOD.key);
  expect(tlsFileProblems({ certFile, keyFile })).toEqual([expect.stringMatching(/certFile is in the wrong order/)]);
});

describe('certificate files', () => {
  it('that are missing are all named', () => {
    expect(() => tlsOf('client', filesIn(temporaryFolder()))).toThrow(
      /3 problems.*clientCertFile.*clientKeyFile.*clientCaFile.*ENOENT/s,
    );
  });

  it('that are deleted and restored are logged once for each change', async () => {
    const files = writeCertificateFiles(GOOD);
    const { certificates, lines, reload } = tlsOf('peer', files);
    await reload();
    rmSync(files.keyFile);
    await reload();
    expect(certificates.reloadFailing).toBe(true);
    expect(certificates.alarm).toContain('files of the peer port are invalid');
    writeCertificateFiles(GOOD, CA, files);
    await reload();
    await reload();
    expect(certificates.reloadFailing).toBe(false);
    expect(lines).toMatchObject([{ level: 'error' }, { message: 'certificates reloaded' }]);
  });

  it('are reloaded after a symlink swap, which is how Kubernetes updates a secret', async () => {
    const mount = temporaryFolder();
    symlinkSync(dirname(writeCertificateFiles(GOOD).certFile), join(mount, '..data'));
    for (const name of ['cert.pem', 'key.pem', 'ca.pem']) symlinkSync(join('..data', name), join(mount, name));
    const { certificates, reload } = tlsOf('peer', filesIn(mount));
    symlinkSync(dirname(writeCertificateFiles(NEXT).certFile), join(mount, '..data_tmp'));
    renameSync(join(mount, '..data_tmp'), join(mount, '..data'));
    await reload();
    expect(certificates.material.own.toString()).toBe(NEXT.cert);
  });

  it('are not loaded while they are being written, even if they look complete', async () => {
    const files = writeCertificateFiles(await issue(TEST_CA, SERVER));
    const { certificates, lines, reload } = tlsOf('client', files);
    writeFileSync(files.caFile, UNTRUSTED_CA.cert);
    await certificates.poll();
    writeFileSync(files.caFile, `${UNTRUSTED_CA.cert}# the old one\n${CA}`);
    await reload();
    expect(lines).toMatchObject([{ authorities: 2 }]);
  });

  it('report the earliest expiry of the certificates in use as metrics', async () => {
    const files = writeCertificateFiles(GOOD);
    const { certificates, reload } = tlsOf('peer', files);
    const registry = new Registry();
    addCertificateGauges(registry, [certificates]);
    const older = await issuedIn(-100, asMember('n1'));
    writeCertificateFiles(older, CA + EARLY.cert, files);
    await reload();
    writeFileSync(files.certFile, NEXT.cert);
    await reload();
    const end = (pem: string): number => Date.parse(new X509Certificate(pem).validTo) / 1_000;
    const warning = (pem: string): number =>
      (9 * end(pem) + Date.parse(new X509Certificate(pem).validFrom) / 1_000) / 10;
    expect((await registry.metrics()).match(/^fencepost.*/gm)).toEqual([
      `fencepost_certificate_expiry_timestamp_seconds{port="peer",file="cert"} ${end(older.cert)}`,
      `fencepost_certificate_expiry_timestamp_seconds{port="peer",file="ca"} ${end(EARLY.cert)}`,
      `fencepost_certificate_warning_timestamp_seconds{port="peer",file="cert"} ${warning(older.cert)}`,
      `fencepost_certificate_warning_timestamp_seconds{port="peer",file="ca"} ${warning(CA)}`,
      'fencepost_certificate_reload_failing{port="peer"} 1',
    ]);
  });

  it('that are not valid yet are loaded once they become valid', async () => {
    const files = writeCertificateFiles(GOOD);
    const { certificates, reload } = tlsOf('peer', files);
    writeCertificateFiles(EARLY, CA, files);
    await reload();
    const now = vi.spyOn(Date, 'now').mockReturnValue(Date.now() + 86_400_000);
    onTestFinished(() => {
      now.mockRestore();
    });
    await certificates.poll();
    expect(certificates.material.own.toString()).toBe(EARLY.cert);
  });

  it('that drop a name which clients may use are loaded with a warning', async () => {
    const files = writeCertificateFiles(await issue(TEST_CA, SERVER));
    const { lines, reload } = tlsOf('client', files);
    writeCertificateFiles(await issue(TEST_CA, asClient('n1')), CA, files);
    await reload();
    expect(lines).toMatchObject([{ level: 'info' }, { level: 'warn', names: 'IP Address:127.0.0.1' }]);
  });
});
