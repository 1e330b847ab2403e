import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { LeaseEvent, ListenerEvent } from '../../../src/client/index.js';
import { clientWorld } from '../world.js';

it('publishes and logs each event of a lease once', async () => {
  const events: LeaseEvent[] = [];
  const listener = (event: unknown) => events.push(event as LeaseEvent);
  for (const type of ['acquired', 'jeopardy', 'lost', 'released']) {
    subscribe(`fencepost:lease:${type}`, listener);
    onTestFinished(() => void unsubscribe(`fencepost:lease:${type}`, listener));
  }
  const warnings: string[] = [];
  const { client, time } = clientWorld({ logger: { debug: () => undefined, warn: (line) => warnings.push(line) } });
  await client.withLease('a', {}, () => undefined);
  const lease = await client.acquire('b');
  time.stall(7_000);
  expect([lease.state, lease.state]).toEqual(['jeopardy', 'jeopardy']);
  time.stall(9_000);
  await lease.release();
  expect(events.map(({ type, domain }) => `${type} ${domain}`)).toEqual([
    'acquired a',
    'released a',
    'acquired b',
    'jeopardy b',
    'lost b',
  ]);
  expect(events.at(-1)).toMatchObject({ token: lease.token, holder: 'tester', reason: 'deadline' });
  expect(warnings).toEqual([
    `fencepost: the lease of b under token ${lease.token} is in jeopardy`,
    `fencepost: the lease of b under token ${lease.token} is lost (deadline)`,
  ]);
});

it('a logger that throws does not affect the lease', async () => {
  const fail = () => {
    throw new Error('broken');
  };
  const { client, net } = clientWorld({ logger: { debug: fail, warn: fail } });
  expect(await client.withLease('a', {}, () => 7)).toBe(7);
  expect(net.of('release')).toHaveLength(1);
});

it('rejects a logger without its methods', () => {
  expect(() => clientWorld({ logger: console.log as never })).toThrow('logger must have the methods debug and warn');
});

describe('a listener', () => {
  function listening(react: (event: ListenerEvent) => unknown = () => undefined) {
    const heard: string[] = [];
    const onEvent = (event: ListenerEvent) => {
      heard.push(`${event.type} ${event.reason ?? '-'} ${event.durationMs}`);
      return react(event);
    };
    return { heard, ...clientWorld({ listener: { onEvent } }) };
  }

  it('gets one end with the length of the hold', async () => {
    const { client, time, heard } = listening();
    const lease = await client.acquire('a');
    time.stall(16_000);
    expect(lease.state).toBe('lost');
    await lease.release();
    expect(heard).toEqual(['acquired - 0', 'lost deadline 16000']);
  });

  it('gets the end of a lease that it releases at the grant', async () => {
    const { client, heard } = listening(({ lease }) => lease?.release());
    await client.acquire('a');
    expect(heard).toEqual(['acquired - 0', 'released - 0']);
  });

  it('can neither repeat the work nor hide its error', async () => {
    const aroundWork = (_: unknown, start: () => void) => {
      start();
      start();
    };
    const { client } = clientWorld({ listener: { onEvent: () => undefined, aroundWork } });
    let runs = 0;
    const work = () => {
      throw new Error(`run ${++runs}`);
    };
    await expect(client.withLease('a', {}, work)).rejects.toThrow('run 1');
    expect(runs).toBe(1);
  });

  it('must have onEvent', () => {
    expect(() => clientWorld({ listener: console.log as never })).toThrow('an object with the method onEvent');
  });
});
