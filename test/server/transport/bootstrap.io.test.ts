import { afterEach, expect, test } from 'vitest';
import type { MemberAddress } from '../../../src/core/raft/types.js';
import type { FormRequest, FormResponse } from '../../../src/core/replica/types.js';
import { FormCallError } from '../../../src/server/transport/bootstrap.js';
import { TcpProxy } from '../../support/tcp-proxy.js';
import { until } from '../../support/until.js';
import { addresses, addressOf, closeAll, closeLater, cluster, member, TestNode, track } from './harness.js';

afterEach(closeAll);

const question = (node: TestNode): FormRequest => ({
  hello: { ...node.hello, incarnation: '' },
  initialMembersDigest: '0123456789abcdef',
  unixUs: 1_796_000_000_000_000,
  stateDigest: '',
  genesis: undefined,
  listedDirectory: '',
});

const placeOf = ({ self, bind }: TestNode): MemberAddress => ({ node: self.node, peerAddress: bind });

async function bootstrapping(onForm: (request: FormRequest) => Promise<FormResponse>): Promise<[TestNode, TestNode]> {
  const list = await addresses('n1', 'n2');
  const n1 = track(new TestNode('n1', addressOf(list, 'n1'), list));
  const n2 = track(new TestNode('n2', addressOf(list, 'n2'), list, { onForm }));
  await n1.transport.listen();
  await n2.transport.listen();
  return [n1, n2];
}

const failed = (asked: Promise<FormResponse>): Promise<FormCallError> =>
  asked.then(
    () => {
      throw new Error('was answered');
    },
    (error: unknown) => {
      if (error instanceof FormCallError) return error;
      throw error;
    },
  );

test('two nodes exchange a bootstrap request and response before either has an incarnation', async () => {
  const asked: FormRequest[] = [];
  const [n1, n2] = await bootstrapping((request) => {
    asked.push(request);
    return Promise.resolve({ ...question(n2), bootstrapping: true });
  });
  const answer = await n1.transport.ask(placeOf(n2), question(n1), 5_000);
  expect(asked).toEqual([question(n1)]);
  expect(answer).toEqual({ ...question(n2), bootstrapping: true });
});

test('a bootstrapped member still responds to a bootstrap request', async () => {
  const [n1, n2] = (await cluster(['n1', 'n2'], {
    n2: { onForm: (request) => Promise.resolve({ ...request, bootstrapping: false }) },
  })) as [TestNode, TestNode];
  expect((await n1.transport.ask(placeOf(n2), question(n1), 5_000)).bootstrapping).toBe(false);
});

test('a rejection reaches the caller with its reason', async () => {
  const [n1, n2] = await bootstrapping(() => Promise.reject(new Error('clocks differ by a minute')));
  const error = await failed(n1.transport.ask(placeOf(n2), question(n1), 5_000));
  expect(error.kind).toBe('refused');
  expect(error.message).toBe(`node n2 at ${n2.bind}: rejected: clocks differ by a minute`);
});

test('a handler that throws synchronously also rejects the request', async () => {
  const [n1, n2] = await bootstrapping(() => {
    throw new Error('at once');
  });
  expect((await failed(n1.transport.ask(placeOf(n2), question(n1), 5_000))).message).toContain('rejected: at once');
});

test('a request fails as unreachable without a listener, and times out without a response', async () => {
  const list = await addresses('n1', 'n2');
  const n1 = track(new TestNode('n1', addressOf(list, 'n1'), list));
  const nobody = await failed(
    n1.transport.ask({ node: member('n2').node, peerAddress: addressOf(list, 'n2') }, question(n1), 5_000),
  );
  expect([nobody.kind, nobody.node]).toEqual(['unreachable', 'n2']);
  expect(nobody.message).toContain(addressOf(list, 'n2'));
  const silent = closeLater(await TcpProxy.start(1, Number(addressOf(list, 'n2').split(':')[1])));
  silent.silence();
  const mute = await failed(
    n1.transport.ask({ node: member('n2').node, peerAddress: addressOf(list, 'n2') }, question(n1), 300),
  );
  expect(mute.kind).toBe('timedOut');
  expect(mute.message).toContain('no response within 300 ms');
  await until('the connection is closed', () => silent.open === 0);
});

test('closing the transport fails a request in flight and any later request', async () => {
  const [n1, n2] = await bootstrapping(() => new Promise<FormResponse>(() => undefined));
  const asked = failed(n1.transport.ask(placeOf(n2), question(n1), 20_000));
  const closed = n1.transport.close();
  expect((await asked).kind).toBe('closed');
  await closed;
  expect((await failed(n1.transport.ask(placeOf(n2), question(n1), 5_000))).kind).toBe('closed');
});
