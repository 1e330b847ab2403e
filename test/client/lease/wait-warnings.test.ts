import { describe, expect, test, vi } from 'vitest';
import type { Client } from '../../../src/client/client.js';
import { clientWorld, grantEverything, REFUSED, within } from '../world.js';

/** Returns the warnings of two waits during an outage of 70 s. */
async function warningsOf(wait: (client: Client) => Promise<unknown>, wasConnected: boolean): Promise<unknown[]> {
  const warn = vi.fn<(line: string) => void>();
  const { time, net, client } = clientWorld({ callTimeoutMs: 4_000, logger: { warn, debug: vi.fn() } });
  if (wasConnected) await client.get('job');
  net.respond = () => REFUSED;
  const waits = Promise.allSettled([wait(client), wait(client)]);
  await time.run(70_000);
  await within(time, 5_000, Promise.all([client.close(), waits]));
  return warn.mock.calls.flat();
}

describe.each([false, true])('waits without a cluster (after an earlier response: %s)', (wasConnected) => {
  test.each<[string, (client: Client) => Promise<unknown>]>([
    ['acquire', (client) => client.acquire('job', { waitMs: Infinity })],
    ['tryAcquire', (client) => client.tryAcquire('job', { waitMs: 3_600_000 })],
    ['elect', (client) => client.elect('job', {}, vi.fn())],
  ])('%s warns once a minute for the whole client', async (_, wait) => {
    const warning: unknown = expect.stringMatching(/Still waiting for job: .*connection refused/s);
    expect(await warningsOf(wait, wasConnected)).toEqual([warning, warning]);
  });

  test('onRetry replaces the warning', async () => {
    expect(await warningsOf((client) => client.elect('job', { onRetry: vi.fn() }, vi.fn()), wasConnected)).toEqual([]);
  });
});

test('a wrong endpoint causes a warning long before the call timeout', async () => {
  const warn = vi.fn();
  const { time, net, client } = clientWorld({ logger: { warn, debug: vi.fn() } });
  net.respond = () => REFUSED;
  const elected = client.elect('job', {}, () => 'led');
  await time.run(4_000);
  expect(warn).toHaveBeenCalledOnce();
  net.respond = grantEverything();
  expect(await within(time, 30_000, elected)).toBe('led');
});
