/** Tests the close of a client whose work still runs. */
import { once } from 'node:events';
import { expect, test } from 'vitest';
import { clientWorld, grantEverything, within } from '../world.js';

test('withLeases rejects the result of work that a close has cut short', async () => {
  const { client, time, net } = clientWorld();
  const result = client
    .withLeases(['a', 'b'], {}, (leases) => Promise.all(leases.map(({ signal }) => once(signal, 'abort'))))
    .catch((error: unknown) => error);
  await time.run(100);
  await within(time, 100, client.close());
  expect(await result).toMatchObject({ code: 'LEASE_LOST', cause: { code: 'CLOSED' } });
  expect([net.of('release').length, time.timers]).toEqual([2, 0]);
});

test('a second close from an abort listener does not prevent the release', async () => {
  const { client, time, net } = clientWorld();
  const result = client.withLease(
    'a',
    {},
    ({ signal }) =>
      new Promise<void>((resolve) => {
        signal.addEventListener('abort', () => {
          resolve(client.close());
        });
      }),
  );
  await time.run(100);
  const closing = client.close();
  await time.run(1_900);
  expect(net.of('release')).toEqual([]);
  await within(time, 200, Promise.allSettled([closing, result]));
  expect([net.of('release').length, time.timers]).toEqual([1, 0]);
});

test.each(['before', 'after'])('work that the program ends just %s the close sees no loss', async (order) => {
  const { client, time, net } = clientWorld();
  const quit = new AbortController();
  const result = client.withLease('a', {}, async ({ signal }) => {
    await once(quit.signal, 'abort');
    return signal;
  });
  await time.run(100);
  if (order === 'before') quit.abort();
  const closing = client.close();
  quit.abort();
  const [signal] = await within(time, 100, Promise.all([result, closing]));
  expect([signal.aborted, net.of('release').length, time.timers]).toEqual([false, 1, 0]);
});

test('a close waits for the release of work that has just ended', async () => {
  const { client, time, net } = clientWorld();
  const quit = new AbortController();
  const result = client.withLease('a', {}, () => once(quit.signal, 'abort'));
  await time.run(100);
  net.respond = () => undefined;
  quit.abort();
  const closing = client.close();
  await time.run(100);
  expect(net.closed).toEqual([]);
  net.last('release').reply(grantEverything()(net.last('release')));
  await within(time, 100, Promise.all([result, closing]));
});

test('work whose acquire a close rejects finds its signal aborted', async () => {
  const { client, time } = clientWorld();
  let closing = Promise.resolve();
  let aborted = false;
  const result = client.withLease('a', {}, async ({ signal }) => {
    closing = client.close();
    await expect(client.acquire('b')).rejects.toMatchObject({ code: 'CLOSED' });
    aborted = signal.aborted;
  });
  await within(time, 100, expect(result).rejects.toMatchObject({ code: 'LEASE_LOST' }));
  await within(time, 100, closing);
  expect(aborted).toBe(true);
});
