/** Peers are added, removed and moved while the transport runs. */
import { afterEach, describe, expect, test } from 'vitest';
import type { Message } from '../../../src/core/raft/types.js';
import type { FormResponse } from '../../../src/core/replica/types.js';
import { TcpProxy } from '../../support/tcp-proxy.js';
import { until } from '../../support/until.js';
import {
  addresses,
  addressOf,
  closeAll,
  closeLater,
  cluster,
  INCARNATION,
  member,
  redirect,
  TestNode,
  track,
} from './harness.js';

afterEach(closeAll);

const reply = (from: TestNode, to: TestNode, round: number): Message => ({
  type: 'heartbeatReply',
  from: from.self,
  to: to.self,
  term: 1,
  round,
  diskLow: false,
});

test('an added peer is dialled, and a removed peer is disconnected and its calls in flight are lost', async () => {
  const list = await addresses('n1', 'n2');
  const n1 = track(await new TestNode('n1', addressOf(list, 'n1'), []).start());
  const n2 = track(await new TestNode('n2', addressOf(list, 'n2'), []).start());
  n1.send(n1.heartbeat(n2.self, 1));
  expect(n2.all('hello')).toEqual([]);
  n1.dial(list);
  await n1.reach(n2);
  await until('all lanes are open', () => n2.all('hello').length === 4);
  n1.transport.perform({
    type: 'forward',
    to: n2.self.node,
    id: 1,
    term: 1,
    principal: { name: 'addr:test', authenticated: false },
    timeoutMs: 1_000,
    longPollMs: 1_000,
    call: { type: 'transferLeadership', to: undefined },
  });
  await until('a call is under way', () => n2.all('forwarded').length === 1);
  n1.dial(list);
  n1.dial([]);
  // The transport never emits an event synchronously from within an effect.
  expect(n1.all('unreachable')).toEqual([]);
  await until('n2 knows', () => n2.all('streamEnded').length === 2 && n2.all('forwarderLost').length === 1);
  expect(n1.all('unreachable')).not.toEqual([]);
  expect(n1.all('forwardLost')).toHaveLength(1);
  const before = n2.messages.length;
  n1.send(n1.heartbeat(n2.self, 1));
  n1.dial(list);
  await until('n1 reaches n2 again', () => {
    n1.send(n1.heartbeat(n2.self, 2));
    return n2.messages.length > before;
  });
  expect(n2.messages[before]).toMatchObject({ round: 2 });
});

test('a peer that moves is dialled at its new address, whether its link is open or in backoff', async () => {
  const list = await addresses('n1', 'n2', 'old');
  const n2 = track(await new TestNode('n2', addressOf(list, 'n2'), []).start());
  const n1 = track(new TestNode('n1', addressOf(list, 'n1'), redirect(list.slice(0, 2), 'n2', addressOf(list, 'old'))));
  await n1.start();
  await until('a dial has failed', () => n1.lines.length > 0);
  n1.dial(list.slice(0, 2));
  await n1.reach(n2);
  const proxy = closeLater(await TcpProxy.start(Number(n2.bind.split(':')[1])));
  n1.dial(redirect(list.slice(0, 2), 'n2', proxy.address));
  await until('the lanes go over the proxy', () => proxy.accepted === 4);
  const before = n2.messages.length;
  await until('messages come again', () => {
    n1.send(n1.heartbeat(n2.self, 1));
    return n2.messages.length > before;
  });
});

test('a peer that cannot be dialled gets responses over the stream that it opened', async () => {
  const list = await addresses('n1', 'n2');
  // n1 has no address for n2, or an outdated one.
  for (const peers of [[], redirect(list, 'n2', '127.0.0.1:1')]) {
    const n1 = track(await new TestNode('n1', addressOf(list, 'n1'), peers).start());
    const n2 = track(await new TestNode('n2', addressOf(list, 'n2'), list).start());
    await n2.reach(n1);
    n1.send(reply(n1, n2, 7));
    n1.send({ type: 'notMember', from: n1.self, to: n2.self, term: 1 });
    await until('the answers have come', () => n2.messages.length === 2);
    expect(n2.messages).toEqual([reply(n1, n2, 7), { type: 'notMember', from: n1.self, to: n2.self, term: 1 }]);
    // A request needs the sender's own stream, because the end of that stream shows that the sender is gone.
    n1.send(n1.heartbeat(n2.self, 1));
    n1.send(reply(n1, n2, 8));
    await until('the next answer has come', () => n2.messages.length === 3);
    expect(n2.messages[2]).toEqual(reply(n1, n2, 8));
    await Promise.all([n1.transport.close(), n2.transport.close()]);
  }
});

describe('identifying a node', () => {
  const identify = async (n1: TestNode, peerAddress: string) => {
    n1.transport.perform({ type: 'identify', node: member('n2').node, peerAddress });
    const [event] = await until('it is known', () => n1.all('identified').length > 0 && n1.all('identified'));
    expect(event).toMatchObject({ node: 'n2', peerAddress });
    return event?.outcome;
  };

  test('returns its identity, whether or not it has an incarnation', async () => {
    for (const incarnation of ['', INCARNATION] as const) {
      const [n2] = (await cluster(['n2'], {
        n2: {
          directory: 5,
          onForm: (request): Promise<FormResponse> => {
            expect(request).toMatchObject({ genesis: undefined, listedDirectory: '', hello: { node: 'n1' } });
            return Promise.resolve({
              ...request,
              hello: { ...n2.hello, incarnation },
              bootstrapping: false,
            });
          },
        },
      })) as [TestNode];
      const [n1] = (await cluster(['n1'])) as [TestNode];
      expect(await identify(n1, n2.bind)).toEqual({
        type: 'answered',
        cluster: 'test',
        incarnation,
        ...member('n2', 5),
        format: 1,
      });
    }
  });

  test('fails if no process listens or the address is invalid', async () => {
    const [nobody] = await addresses('n2');
    const [n1] = (await cluster(['n1'])) as [TestNode];
    // The reason omits the address, because the message that operators see already has it.
    expect(await identify(n1, nobody?.peerAddress ?? '')).toEqual({ type: 'failed', reason: 'ECONNREFUSED' });
    const [other] = (await cluster(['n1'])) as [TestNode];
    expect(await identify(other, 'http://n2/x')).toMatchObject({ type: 'failed' });
  });
});
