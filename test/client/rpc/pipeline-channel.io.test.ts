/** Tests what is specific to the pipelined channel: batching, streams that end, and nodes without pipelines. */
import { afterEach, describe, expect, test } from 'vitest';
import type { Call } from '../../../src/base/api.js';
import { failure } from '../../../src/base/errors.js';
import type { Domain } from '../../../src/base/ids.js';
import { connect } from '../../../src/client/index.js';
import type { Channel, Reply } from '../../../src/client/rpc/channel.js';
import { openPipelineChannel } from '../../../src/client/rpc/pipeline-channel.js';
import { needsNoOrder } from '../../../src/client/rpc/pipeline-stream.js';
import { until } from '../../support/until.js';
import {
  ACQUIRE,
  cleanUp,
  endAll,
  grantingHandler,
  unusedAddress,
  open as openWith,
  send,
  serve,
  blockEventLoop,
} from '../stub-server.js';
import { granted, header, requestId, settle } from '../world.js';

afterEach(endAll);

/** The timeout of a call that gets a response, in milliseconds. It is long enough for a busy machine. */
const LIMIT_MS = 3_000;

const open = (address: string): Channel => openWith(address, openPipelineChannel);

function acquireOf(domain: string): Call {
  return { ...ACQUIRE, domain: domain as Domain };
}

test('a call is unordered only if it waits for a slot or a share, or releases one', () => {
  const acquires = [
    { slots: 1, waitMs: 1 },
    { slots: 2, waitMs: 0 },
    { slots: 2, waitMs: 1 },
    { slots: 1, shared: true, waitMs: 1 },
  ];
  const releases = ['d', 'd#0'].map((domain) => ({ type: 'release', lease: { domain, token: 1 } }));
  expect(acquires.map((terms) => needsNoOrder({ ...ACQUIRE, ...terms }))).toEqual([false, false, true, true]);
  expect(releases.map((call) => needsNoOrder(call as never))).toEqual([false, true]);
});

describe('messages', () => {
  test('carry up to 1 000 calls of one event loop turn, and each response reaches its call', async () => {
    const server = await serve((request) => {
      const domain = (request.message as { readonly domain: string }).domain as Domain;
      return { header: header(), version: '', answer: granted(domain, requestId(1), 7 + domain.length, 15_000) };
    });
    const channel = open(server.address);
    const replies = await Promise.all(
      Array.from({ length: 2_500 }, async (_, n) => {
        await Promise.resolve();
        return send(channel, acquireOf(`d/${n}`), 20_000);
      }),
    );
    expect(server.messages).toEqual([1_000, 1_000, 500]);
    expect(server.streams).toHaveLength(1);
    replies.forEach((reply, n) => {
      expect(reply).toMatchObject({ answer: { outcome: { lease: { domain: `d/${n}` } } } });
    });
  });

  test('carry only as many large calls as fit, and a get is sent outside the pipeline', async () => {
    const server = await serve(grantingHandler());
    const channel = open(server.address);
    const leases = Array.from({ length: 1_000 }, (_, n) => ({
      domain: `${n}/${'d'.repeat(250)}` as Domain,
      token: (2 ** 50) as never,
    }));
    const renewals = Array.from({ length: 3 }, () => send(channel, { type: 'renew', leases }, 20_000));
    const get = send(channel, { type: 'get', domain: ACQUIRE.domain, freshness: 'local' }, 20_000);
    expect((await Promise.all([...renewals, get])).map(({ type }) => type)).toEqual(Array(4).fill('answer'));
    expect(server.messages).toEqual([1, 1, 1]);
  });

  test('omit a call that was cancelled in the same turn', async () => {
    const server = await serve(grantingHandler());
    const channel = open(server.address);
    expect(channel.send(acquireOf('given-up'), 20_000, () => undefined)()).toBe(false);
    expect((await send(channel, acquireOf('kept'), 20_000)).type).toBe('answer');
    expect(server.calls.map(({ message }) => (message as { domain: string }).domain)).toEqual(['kept']);
  });

  test('are ignored if they respond to a cancelled call', async () => {
    const server = await serve(() => undefined);
    const channel = open(server.address);
    let replied = 0;
    const giveUp = channel.send(acquireOf('slow'), 20_000, () => {
      replied++;
    });
    await until('the call', () => server.calls.length === 1);
    expect(giveUp()).toBe(true);
    const next = send(channel, acquireOf('next'), 20_000);
    await until('the next', () => server.calls.length === 2);
    server.answer(1, { type: 'failure', failure: failure('OVERLOADED', 'late') });
    server.answer(2, { type: 'failure', failure: failure('OVERLOADED', 'in time') });
    expect(await next).toMatchObject({ failure: { message: 'in time' } });
    expect(replied).toBe(0);
  });

  test('each call has its own deadline', async () => {
    const server = await serve(() => undefined);
    const channel = open(server.address);
    const ended: string[] = [];
    const wait = async (name: string, ms: number): Promise<Reply> => {
      const reply = await send(channel, acquireOf(name), ms);
      ended.push(name);
      return reply;
    };
    const replies = await Promise.all([wait('third', 300), wait('first', 100), wait('second', 200)]);
    expect(ended).toEqual(['first', 'second', 'third']);
    expect(replies[0]).toEqual({ type: 'noResponse', reached: true, why: 'no response within 300 ms' });
  });

  test('count if they arrived while the process was paused past the deadline', async () => {
    const server = await serve(() => undefined);
    const channel = open(server.address);
    const reply = send(channel, acquireOf('d'), LIMIT_MS);
    await until('the call', () => server.calls.length === 1);
    await settle();
    server.answer(1, { type: 'failure', failure: failure('OVERLOADED', 'in time') });
    // The response has now been written, but not yet read.
    await settle();
    blockEventLoop(LIMIT_MS);
    expect(await reply).toMatchObject({ failure: { message: 'in time' } });
  });
});

describe('order for one name', () => {
  const releaseOf = (domain: string): Call => ({
    type: 'release',
    lease: { domain: domain as Domain, token: 7 as never },
  });
  const RELEASED = { type: 'failure', failure: failure('OVERLOADED', 'any response ends the release') } as const;

  /** Sets up a server that does not respond to releases, and a channel that has sent it one release of `domain`. */
  async function releasing(domain: string) {
    const server = await serve((request) => (request.type === 'release' ? undefined : grantingHandler()(request)));
    const channel = open(server.address);
    const giveUp = channel.send(releaseOf(domain), 60_000, () => undefined);
    await until('the release', () => server.calls.length === 1);
    /** Lists the calls that have arrived, after a round trip that follows everything sent so far. */
    const arrived = async (): Promise<string[]> => {
      await send(channel, acquireOf('other'), 20_000);
      return server.calls.flatMap(({ type, message }) => {
        const { domain: name, holder } = message as { domain?: string; holder?: string };
        return name === 'other' ? [] : [holder ?? type];
      });
    };
    return { server, channel, giveUp, arrived };
  }

  test.each(['d', 'd#2'])('acquires and withdrawals wait for an earlier release of %s, in order', async (domain) => {
    const { channel, giveUp, arrived } = await releasing(domain);
    const calls = [
      { ...acquireOf('d'), holder: 'first' },
      { type: 'withdraw', domain: 'd', requestId: requestId(2) },
      { ...acquireOf('d'), holder: 'second' },
    ] as Call[];
    const replies = calls.map((call) => send(channel, call, 20_000));
    expect(await arrived()).toEqual(['release']);
    giveUp();
    await Promise.all(replies);
    expect(await arrived()).toEqual(['release', 'first', 'withdraw', 'second']);
  });

  test('an acquire waits for every earlier release and for no later one', async () => {
    const { server, channel, giveUp, arrived } = await releasing('d#0');
    const second = send(channel, releaseOf('d#1'), 60_000);
    const acquired = send(channel, acquireOf('d'), 20_000);
    channel.send(releaseOf('d#2'), 60_000, () => undefined);
    await until('the releases', () => server.calls.length === 3);
    server.answer(2, RELEASED);
    await second;
    expect(await arrived()).toEqual(['release', 'release', 'release']);
    giveUp();
    expect((await acquired).type).toBe('answer');
  });

  test('a waiting acquire that times out or is cancelled is never sent', async () => {
    const { channel, giveUp, arrived } = await releasing('d');
    expect(channel.send(acquireOf('d'), 20_000, () => undefined)()).toBe(false);
    expect(await send(channel, acquireOf('d'), 20)).toMatchObject({ type: 'noResponse', reached: false });
    giveUp();
    expect(await arrived()).toEqual(['release']);
  });

  test('closing the channel ends a waiting acquire', async () => {
    const { channel } = await releasing('d');
    const reply = send(channel, acquireOf('d'), 60_000);
    channel.close();
    expect(await reply).toEqual({ type: 'noResponse', reached: false, why: 'the connection was closed' });
  });
});

describe('a stream', () => {
  test('that breaks leaves the outcome of sent calls unknown, and the next call opens another', async () => {
    const server = await serve(({ message }) =>
      (message as { readonly domain: string }).domain === 'lost'
        ? undefined
        : grantingHandler()({ type: 'acquire', message } as never),
    );
    const channel = open(server.address);
    const lost = send(channel, acquireOf('lost'), 20_000);
    await until('the call', () => server.calls.length === 1);
    server.streams[0]?.emit('error', { name: '', message: '', code: 14, details: 'gone' });
    expect(await lost).toMatchObject({ type: 'noResponse', reached: true });
    expect((await send(channel, acquireOf('next'), 20_000)).type).toBe('answer');
    expect(server.streams).toHaveLength(2);
  });

  test('that the node ends cleanly also leaves the outcome of sent calls unknown', async () => {
    const server = await serve(() => undefined);
    const channel = open(server.address);
    const lost = send(channel, acquireOf('lost'), 20_000);
    await until('the call', () => server.calls.length === 1);
    server.streams[0]?.end();
    expect(await lost).toMatchObject({ type: 'noResponse', reached: true });
  });

  test('with an undecodable response fails all its calls', async () => {
    const server = await serve(() => undefined);
    const channel = open(server.address);
    const replies = [send(channel, acquireOf('a'), 20_000), send(channel, acquireOf('b'), 20_000)];
    await until('the calls', () => server.calls.length === 2);
    server.streams[0]?.write(Buffer.from([0xff]));
    for (const reply of await Promise.all(replies)) {
      expect(reply).toEqual({
        type: 'unexpected',
        why: 'the response cannot be decoded: the response is not a valid fencepost.v1.PipelineResponse',
      });
    }
  });

  test('is shared by consecutive calls, and ends when it is idle', async () => {
    const server = await serve(grantingHandler());
    const channel = open(server.address);
    for (let n = 0; n < 3; n++) await send(channel, acquireOf('a'), 20_000);
    let ended = false;
    server.streams[0]?.on('end', () => {
      ended = true;
    });
    await until('its end', () => ended);
    expect(server.streams).toHaveLength(1);
    expect((await send(channel, acquireOf('a'), 20_000)).type).toBe('answer');
    expect(server.streams).toHaveLength(2);
  });

  test('falls back to unary calls on a node without pipelines', async () => {
    const server = await serve(grantingHandler(), { pipeline: false });
    const channel = open(server.address);
    const both = await Promise.all([send(channel, acquireOf('a'), 20_000), send(channel, acquireOf('b'), 20_000)]);
    expect(both.map(({ type }) => type)).toEqual(['answer', 'answer']);
    expect((await send(channel, acquireOf('c'), 20_000)).type).toBe('answer');
    expect(server.calls).toHaveLength(3);
  });

  test('lets a call be cancelled after it has fallen back to unary', async () => {
    const server = await serve(() => undefined, { pipeline: false });
    const channel = open(server.address);
    let replied = 0;
    const giveUp = channel.send(acquireOf('a'), 20_000, () => {
      replied++;
    });
    await until('the call', () => server.calls.length === 1);
    expect(giveUp()).toBe(true);
    expect(replied).toBe(0);
  });

  test('fails its calls when the channel is closed', async () => {
    const server = await serve(() => undefined);
    const channel = open(server.address);
    const lost = send(channel, acquireOf('a'), 20_000);
    await until('the call', () => server.calls.length === 1);
    channel.close();
    expect(await lost).toEqual({ type: 'noResponse', reached: true, why: 'the connection was closed' });
    expect(() => channel.send(acquireOf('a'), 1_000, () => undefined)).toThrow('is closed');
  });
});

describe('connect', () => {
  test.each([
    ['the pipeline by default', {}, true],
    ['unary calls on request', { transport: 'unary' } as const, false],
  ])('acquires and releases through %s', async (_, options, pipelined) => {
    const server = await serve(grantingHandler());
    const client = connect({ endpoints: [await unusedAddress(), server.address], ...options });
    cleanUp.push(() => client.close());
    const leases = await Promise.all(['a', 'b', 'c'].map((domain) => client.acquire(domain)));
    for (const lease of leases) expect(lease.isHeld()).toBe(true);
    await Promise.all(leases.map((lease) => lease.release()));
    expect(server.messages.length > 0).toBe(pipelined);
    expect(server.calls.filter(({ type }) => type === 'release')).toHaveLength(3);
  });

  test('rejects an unknown transport', () => {
    expect(() => connect({ endpoints: ['a:1'], transport: 'smoke' as never })).toThrow(
      'transport must be pipelined or unary, not "smoke"',
    );
  });
});
