/** The warnings about certificates that expire. */
import { X509Certificate } from 'node:crypto';
import { EventEmitter } from 'node:events';
import type { DetailedPeerCertificate } from 'node:tls';
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import type { NodeId } from '../../../../src/base/ids.js';
import { connect as connectCluster } from '../../../../src/cli/connection/connect.js';
import { checkNamedFiles } from '../../../../src/server/credentials/named-files.js';
import { ClientExpiries } from '../../../../src/server/credentials/tls/client-expiries.js';
import { NOTHING, run } from '../../../cli/kit.js';
import { asClient, type Files, issuedIn, tlsOf, writeCertificateFiles } from '../../../support/certificates.js';
import { until } from '../../../support/until.js';
import { startCluster } from '../access/kit.js';
import { configOf } from '../../config/kit.js';
import { make } from './kit.js';

const DAY_MS = 86_400_000;

const ROOT = await make(-1, 3_650);
const OLD_ROOT = await make(-3_600, 50);
const subjects = (warnings: readonly { message: string }[]) =>
  warnings.map(({ message }) => message.split(' expire')[0]);
const warningsOf = (files: Files, port: 'peer' | 'client' = 'peer') => subjects(tlsOf(port, files).warnings());
const pass = (days: number) => vi.setSystemTime(Date.now() + days * DAY_MS);

afterEach(() => vi.useRealTimers());

describe("a node's files", () => {
  it.each([
    ['peer', 365],
    ['client', 1],
  ] as const)('of the %s port warn in the last tenth of %d days', async (port, days) => {
    const { warnings } = tlsOf(port, writeCertificateFiles(await make(0, days, ROOT), ROOT.cert));
    pass(0.89 * days);
    expect(warnings()).toEqual([]);
    pass(0.02 * days);
    expect(subjects(warnings())).toEqual([`the certificate in ${port}CertFile`]);
  });

  it('warn about an intermediate', async () => {
    const middle = await make(-100, 5, ROOT);
    const { cert, key } = await make(0, 365, middle);
    expect(warningsOf(writeCertificateFiles({ cert: cert + middle.cert, key }, ROOT.cert))).toEqual([
      `the intermediate certificate "${middle.name}" in peerCertFile`,
    ]);
  });

  it('warn about an old root only while it has no successor, or signs the node', async () => {
    const [old, renewed] = [await make(0, 365, OLD_ROOT), await make(0, 365, ROOT)];
    const about = `the CA certificate "${OLD_ROOT.name}" in`;
    expect(warningsOf(writeCertificateFiles(renewed, OLD_ROOT.cert), 'client')).toEqual([`${about} clientCaFile`]);
    expect(warningsOf(writeCertificateFiles(old, OLD_ROOT.cert + ROOT.cert))).toEqual([`${about} peerCaFile`]);
    expect(warningsOf(writeCertificateFiles(renewed, OLD_ROOT.cert + ROOT.cert))).toEqual([]);
  });

  it('warn about a day-long certificate that replaces a year-long one, until its first renewal', async () => {
    const files = writeCertificateFiles(await make(0, 365, ROOT), ROOT.cert);
    const { warnings, reload } = tlsOf('peer', files);
    for (const count of [1, 0]) {
      pass(0.5);
      writeCertificateFiles(await make(0, 1, ROOT), ROOT.cert, files);
      await reload();
      expect(warnings()).toHaveLength(count);
    }
  });

  it('warn in config check', async () => {
    const { certFile, keyFile } = writeCertificateFiles(await make(-360, 5, ROOT));
    const config = { ...configOf('n1' as NodeId, '', '', ''), clientCertFile: certFile, clientKeyFile: keyFile };
    expect(checkNamedFiles(config).warnings.join()).toContain('the certificate in clientCertFile expires');
  });
});

it.each(['health', 'status', 'status --json'])('%s warns about its own files', async (command) => {
  const { certFile, keyFile, caFile } = writeCertificateFiles(await make(-360, 5, ROOT), OLD_ROOT.cert);
  const environment = { FENCEPOST_CA_FILE: caFile, FENCEPOST_CERT_FILE: certFile, FENCEPOST_KEY_FILE: keyFile };
  expect((await run(command, NOTHING, { environment })).out).toMatch(/cert\.pem expires.*ca\.pem expires/s);
});

describe("a client's certificate", () => {
  /** Returns a function that closes the connection. */
  function connect(clients: ClientExpiries, principal: string, { cert }: { cert: string }, root = ROOT) {
    const [leaf, issuerCertificate] = [cert, root.cert].map((pem) => new X509Certificate(pem).toLegacyObject());
    const socket = new EventEmitter();
    clients.presented(principal, { ...leaf, issuerCertificate } as DetailedPeerCertificate, socket);
    return () => socket.emit('close');
  }

  it('warns after a brief connection, until it is renewed or a day has passed', async () => {
    const clients = new ClientExpiries();
    for (const principal of ['a', 'b']) connect(clients, principal, await make(-360, 5))();
    connect(clients, 'a', await make(0, 365))();
    expect(clients.warnings).toMatchObject([{ principal: 'b' }]);
    pass(1);
    expect(clients.warnings).toEqual([]);
  });

  it.each([
    [365, 1],
    [1, 0],
  ])('of %d days that ages on an open connection causes %d warnings', async (days, count) => {
    const clients = new ClientExpiries();
    const close = connect(clients, 'a', await make(0, days));
    pass(0.95 * days);
    connect(clients, 'a', await make(0, days));
    expect(clients.warnings).toHaveLength(count);
    close();
    expect(clients.warnings).toEqual([]);
  });

  it('takes one line for a shared CA, and few for a fleet', async () => {
    const clients = new ClientExpiries();
    const [good, due] = [await make(0, 365), await make(-360, 5)];
    for (const principal of ['a', 'b']) connect(clients, principal, good, OLD_ROOT);
    expect(subjects(clients.warnings)).toEqual([expect.stringContaining('a CA certificate')]);
    for (let at = 0; at < 50; at++) connect(clients, `c${at}`, due);
    expect(subjects(clients.warnings).slice(10)).toEqual(['over 10 certificates of clients']);
  });

  it('is logged, and shown through a peer, only to its principal and to operators', async () => {
    const principals = [
      { subject: 'CN=app', holder: ['a/'] },
      { subject: 'CN=other', reader: [''] },
      { subject: 'CN=boss', operator: true },
    ];
    const cluster = await startCluster(principals, principals, true);
    onTestFinished(() => cluster.stop());
    const statusAt = async (endpoint: string, tls: Files): Promise<string> => {
      const connection = connectCluster([endpoint], 60_000, tls, {});
      onTestFinished(() => {
        connection.close();
      });
      return JSON.stringify(await connection.ask(endpoint, { type: 'getStatus', allMembers: true }));
    };
    const { leader, follower } = cluster;
    const warning = 'the client certificate of CN=app expires';
    const boss = await cluster.certificate('boss');
    expect(await statusAt(follower.address, writeCertificateFiles(await issuedIn(-360, asClient('app'))))).toContain(
      warning,
    );
    await until('the relayed warning', async () => (await statusAt(leader.address, boss)).includes(warning));
    for (const { address } of [leader, follower])
      expect(await statusAt(address, await cluster.certificate('other'))).not.toContain(warning);
    await until('the log', () => JSON.stringify(follower.lines).includes(warning));
  });
});
