/** Certificate files: which are refused, and what a running node makes of every way in which they change. */
import { X509Certificate } from 'node:crypto';
import { renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { Registry } from 'prom-client';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { issue } from '../../src/cli/cert/authority.js';
import { addCertificateGauges } from '../../src/node/metrics/certificates.js';
import {
  asClient,
  asMember,
  TEST_CA,
  filesIn,
  UNTRUSTED_CA,
  issuedIn,
  SERVER,
  temporaryFolder,
  tlsOf,
  writeCertificateFiles,
} from '../support/certificates.js';

const GOOD = await issue(TEST_CA, asMember('n1'));
const NEXT = await issue(TEST_CA, asMember('n1'));
const EARLY = await issuedIn(1, asMember('n1'));
const CA = TEST_CA.cert;
/** Parses, but its key is of an algorithm that nobody knows. */
const ODD = new X509Certificate(
  Buffer.from(new X509Certificate(CA).raw.toString('hex').replace('2a8648ce3d0201', '2a8648ce3d027f'), 'hex'),
).toString();

describe.each([
  ['an empty certificate', { ...GOOD, cert: '' }, CA, /peerCertFile \(.*cert.pem\) contains no certificate/],
  ['half a certificate', { ...GOOD, cert: GOOD.cert.slice(0, 200) }, CA, /peerCertFile .* is truncated/],
  ['a damaged certificate', { ...GOOD, cert: GOOD.cert.replace('MII', 'AAA') }, CA, /damaged certificate/],
  ['half a key', { ...GOOD, key: GOOD.key.slice(0, 100) }, CA, /peerKeyFile .* contains no private key/],
  ['the key of another certificate', { ...GOOD, key: NEXT.key }, CA, /peerKeyFile .* is not the key/],
  ['half a bundle', GOOD, CA + UNTRUSTED_CA.cert.slice(0, 200), /peerCaFile .* is truncated/],
  ['an authority whose key cannot be read', GOOD, ODD, /contains no self-signed root/],
  ['an empty bundle', GOOD, '', /peerCaFile .* contains no certificate/],
  ['a bundle without a root', GOOD, NEXT.cert, /contains no self-signed root/],
  ['a bundle without the own authority', GOOD, UNTRUSTED_CA.cert, /is not signed by a CA in peerCaFile/],
  ['an expired certificate', await issuedIn(-400, asMember('n1')), CA, /expired on/],
  ['a certificate of tomorrow', EARLY, CA, /is not valid before/],
  ['the certificate of another node', await issue(TEST_CA, asMember('n10')), CA, /URI:fencepost:\/\/node\/n1$/],
  [
    'a certificate that cannot dial',
    await issue(TEST_CA, { ...asMember('n1'), usages: ['serverAuth'] }),
    CA,
    /usage clientAuth/,
  ],
])('%s', (_, pair, ca, fault) => {
  it('is refused at the start; later it is logged once, and the old files stay in force', async () => {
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

describe('certificate files', () => {
  it('that are missing are all named', () => {
    expect(() => tlsOf('client', filesIn(temporaryFolder()))).toThrow(
      /3 problems.*clientCertFile.*clientKeyFile.*clientCaFile.*ENOENT/s,
    );
  });

  it('that are deleted and come back are told of both times, and not while nothing changes', async () => {
    const files = writeCertificateFiles(GOOD);
    const { certificates, lines, reload } = tlsOf('peer', files);
    await reload();
    rmSync(files.keyFile);
    await reload();
    expect(certificates.reloadFailing).toBe(true);
    writeCertificateFiles(GOOD, CA, files);
    await reload();
    await reload();
    expect(certificates.reloadFailing).toBe(false);
    expect(lines).toMatchObject([{ level: 'error' }, { message: 'certificates reloaded' }]);
  });

  it('are followed through the swap of a link, as Kubernetes updates a secret', async () => {
    const mount = temporaryFolder();
    symlinkSync(dirname(writeCertificateFiles(GOOD).certFile), join(mount, '..data'));
    for (const name of ['cert.pem', 'key.pem', 'ca.pem']) symlinkSync(join('..data', name), join(mount, name));
    const { certificates, reload } = tlsOf('peer', filesIn(mount));
    symlinkSync(dirname(writeCertificateFiles(NEXT).certFile), join(mount, '..data_tmp'));
    renameSync(join(mount, '..data_tmp'), join(mount, '..data'));
    await reload();
    expect(certificates.material.own.toString()).toBe(NEXT.cert);
  });

  it('are not taken while they are being written, though they look whole', async () => {
    const files = writeCertificateFiles(await issue(TEST_CA, SERVER));
    const { certificates, lines, reload } = tlsOf('client', files);
    writeFileSync(files.caFile, UNTRUSTED_CA.cert);
    await certificates.poll();
    writeFileSync(files.caFile, `${UNTRUSTED_CA.cert}# the old one\n${CA}`);
    await reload();
    expect(lines).toMatchObject([{ authorities: 2 }]);
  });

  it('show in the metrics by the first expiry of what is in force', async () => {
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
    expect((await registry.metrics()).match(/^fencepost.*/gm)).toEqual([
      `fencepost_certificate_expiry_timestamp_seconds{port="peer",file="cert"} ${end(older.cert)}`,
      `fencepost_certificate_expiry_timestamp_seconds{port="peer",file="ca"} ${end(EARLY.cert)}`,
      'fencepost_certificate_reload_failing{port="peer"} 1',
    ]);
  });

  it('that came too early are taken when their time has come', async () => {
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

  it('that drop a name by which clients may call are taken with a warning', async () => {
    const files = writeCertificateFiles(await issue(TEST_CA, SERVER));
    const { lines, reload } = tlsOf('client', files);
    writeCertificateFiles(await issue(TEST_CA, asClient('n1')), CA, files);
    await reload();
    expect(lines).toMatchObject([{ level: 'info' }, { level: 'warn', names: 'IP Address:127.0.0.1' }]);
  });
});
