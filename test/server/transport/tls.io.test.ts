/** Checks how members authenticate each other over TLS. The same CA also signs client certificates. */
import { createSecureContext } from 'node:tls';
import { afterEach, expect, test } from 'vitest';
import { nodeUri } from '../../../src/base/ids.js';
import { issue, type CertifiedKey } from '../../../src/cli/cert/authority.js';
import { identityRequest } from '../../../src/server/transport/bootstrap.js';
import type { PeerTls } from '../../../src/server/transport/peer-tls.js';
import {
  asClient,
  asMember,
  TEST_CA,
  UNTRUSTED_CA,
  issuedIn,
  tlsOf,
  writeCertificateFiles,
} from '../../support/certificates.js';
import { until } from '../../support/until.js';
import { closeAll, cluster, type TestNode } from './harness.js';

afterEach(closeAll);

const memberTls = async (node: string) =>
  tlsOf('peer', writeCertificateFiles(await issue(TEST_CA, asMember(node))), node);

/** Returns TLS settings that dial with unvalidated credentials and accept no connection. */
const showing = (pair: Partial<CertifiedKey>): PeerTls => ({
  context: createSecureContext({ ...pair, ca: TEST_CA.cert }),
  dialled: () => undefined,
  acceptor: () => (socket) => socket.destroy(),
});

/** Starts a valid n1, and a peer with the given TLS settings that claims to be n2. */
async function meeting(other: PeerTls | undefined) {
  const { peer, lines } = await memberTls('n1');
  const [n1, n2] = (await cluster(['n1', 'n2'], { n1: { tls: peer }, n2: { tls: other } })) as [TestNode, TestNode];
  const ask = () =>
    n2.transport.ask({ node: n1.self.node, peerAddress: n1.bind }, identityRequest(n2.hello, 1), 20_000);
  return { n1, n2, refusals: lines, ask };
}

const said = (node: TestNode, message: string, reason: string) =>
  until(`${node.self.node} says ${reason}`, () =>
    node.lines.some((line) => line.message === message && String(line.fields['reason']).includes(reason)),
  );

test('members reach each other, and a probe is not logged as a rejection', async () => {
  const { n1, n2, refusals, ask } = await meeting((await memberTls('n2')).peer);
  n2.transport.perform({ type: 'probe', node: n1.self.node });
  await until('the probe', () => n2.all('probed').length > 0);
  await n1.reach(n2);
  await n2.reach(n1);
  await expect(ask()).rejects.toThrow('does not form');
  expect(refusals).toEqual([]);
});

const SMUGGLED = { ...asClient('n2'), altNames: [{ type: 'dns', value: `a, URI:${nodeUri('n2')}, DNS:b` }] } as const;

test.each([
  [
    "a client's certificate with a member's name as its subject",
    showing(await issue(TEST_CA, asClient('n2'))),
    'is not a member certificate',
  ],
  ["a member's URI within another name", showing(await issue(TEST_CA, SMUGGLED)), 'is not a member certificate'],
  ['a certificate from an untrusted CA', showing(await issue(UNTRUSTED_CA, asMember('n2'))), 'not from a trusted CA'],
  ['an expired certificate', showing(await issuedIn(-400, asMember('n2'))), 'has expired'],
  ['no certificate', showing({}), 'presented no certificate'],
  ['no TLS', undefined, 'does not use TLS'],
])('a peer with %s is rejected, and the rejection is logged once', async (_, tls, reason) => {
  const { n1, n2, refusals, ask } = await meeting(tls);
  await expect(ask()).rejects.toMatchObject({ kind: 'handshake' });
  await said(n2, 'no connection to a peer', 'certificate');
  await until('the refusal', () => refusals.length > 0);
  expect(refusals).toMatchObject([
    { port: 'peer', remote: '127.0.0.1', reason: expect.stringContaining(reason) as string },
  ]);
  expect(n1.all('hello')).toEqual([]);
});

test('a member cannot pose as another when it dials, sends a bootstrap request or is dialled', async () => {
  const { n1, n2, ask } = await meeting((await memberTls('n3')).peer);
  const fault = 'its certificate identifies node n3, not node n2';
  await expect(ask()).rejects.toThrow(fault);
  await said(n1, 'rejected a peer', fault);
  await said(n1, 'no connection to a peer', `TLS handshake failed: ${fault}`);
  expect([...n1.all('hello'), ...n2.all('hello')]).toEqual([]);
});

test('a node that sends bootstrap requests logs once why it does not trust the peer', async () => {
  const { n2, ask } = await meeting(
    tlsOf('peer', writeCertificateFiles(await issue(UNTRUSTED_CA, asMember('n2')), UNTRUSTED_CA.cert), 'n2').peer,
  );
  n2.dial([]);
  await expect(ask()).rejects.toThrow('not from a trusted CA');
  await expect(ask()).rejects.toThrow('not from a trusted CA');
  expect(n2.lines).toMatchObject([
    { fields: { peer: 'n1', reason: expect.stringMatching(/^TLS.*its issuer$/) as string } },
  ]);
});
