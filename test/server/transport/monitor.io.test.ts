import { afterEach, expect, it } from 'vitest';
import type { GetStatusAnswer } from '../../../src/base/api.js';
import type { Incarnation, NodeId } from '../../../src/base/ids.js';
import { issue } from '../../../src/cli/cert/authority.js';
import { type MemberReporter } from '../../../src/server/transport/monitor.js';
import { answerTo, TOKEN } from '../api/kit.js';
import { asMember, TEST_CA, tlsOf, writeCertificateFiles } from '../../support/certificates.js';
import { closeAll, cluster, type TestNode, type TestNodeOptions } from './harness.js';

afterEach(closeAll);

const REPORT = { status: answerTo({ type: 'getStatus' }) as GetStatusAnswer, version: '1.2.3', hashScheme: '1.2.3/1' };
const REQUEST = { index: 2 ** 40, hashScheme: REPORT.hashScheme };
const HASH = { revision: TOKEN, hash: '0123456789abcdef' };
const REPORTER: MemberReporter = {
  status: () => REPORT,
  history: () => Promise.reject(new Error('no history')),
  historyBlock: () => Promise.reject(new Error('no history')),
  diverged: () => undefined,
  hash: ({ index }) => (index === REQUEST.index ? Promise.resolve(HASH) : Promise.reject(new Error('it is past that'))),
};

/** Returns the monitor of n1, and n2 as its peer. */
async function pair(first: TestNodeOptions = {}, second: TestNodeOptions = {}) {
  const options = { n1: first, n2: { reporter: REPORTER, ...second } };
  const [n1, n2] = (await cluster(['n1', 'n2'], options)) as [TestNode, TestNode];
  return { n1, n2, monitor: n1.transport.monitor, peer: { node: n2.self.node, peerAddress: n2.bind } };
}

it("a member gets another's status and hash, or the reason why there is none", async () => {
  const { n2, monitor, peer } = await pair();
  expect(await monitor.status(peer)).toEqual({ ...REPORT, hello: n2.hello });
  expect(await monitor.hash(peer, REQUEST)).toEqual({ ...HASH, hello: n2.hello });
  await expect(monitor.hash(peer, { ...REQUEST, index: 1 })).rejects.toThrow('it is past that');
  await expect(monitor.status({ ...peer, node: 'n3' as NodeId })).rejects.toThrow('node n3 reaches node n2');
  await n2.transport.close();
  await expect(monitor.status(peer)).rejects.toThrow('ECONNREFUSED');
});

it('a node of another incarnation gets neither, and cannot report a divergence', async () => {
  const { monitor, peer } = await pair({ incarnation: 'b'.repeat(32) as Incarnation });
  const rejection = `incarnation: node n1 has ${'b'.repeat(32)}`;
  await expect(monitor.status(peer)).rejects.toThrow(rejection);
  await expect(monitor.hash(peer, REQUEST)).rejects.toThrow(rejection);
  await expect(monitor.reportDivergence(peer, { index: 1, hashes: [] })).rejects.toThrow(rejection);
});

it("with TLS, the caller's certificate must name the node in its hello", async () => {
  const tls = async (node: string) => ({
    tls: tlsOf('peer', writeCertificateFiles(await issue(TEST_CA, asMember(node))), node).peer,
  });
  const valid = await pair(await tls('n1'), await tls('n2'));
  expect(await valid.monitor.status(valid.peer)).toMatchObject(REPORT);
  const { monitor, peer } = await pair(await tls('n3'), await tls('n2'));
  await expect(monitor.status(peer)).rejects.toThrow('its certificate identifies node n3, not node n1');
  await expect(monitor.hash(peer, REQUEST)).rejects.toThrow('its certificate identifies node n3, not node n1');
});

it('closing the transport ends a hash request in flight', async () => {
  const { n1, monitor, peer } = await pair({}, { reporter: { ...REPORTER, hash: () => new Promise(() => undefined) } });
  await Promise.all([expect(monitor.hash(peer, REQUEST)).rejects.toThrow('Cancelled'), n1.transport.close()]);
});
