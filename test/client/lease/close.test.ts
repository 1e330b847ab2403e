/** Tests the close of a client whose work still runs. */
import { once } from 'node:events';
import { expect, test } from 'vitest';
import { clientWorld, within } from '../world.js';

test('throwIfLost rejects the result of work that a close has cut short', async () => {
  const { client, time, net } = clientWorld();
  const result = client
    .withLeases(['a', 'b'], { throwIfLost: true }, (leases) =>
      Promise.all(leases.map(({ signal }) => once(signal, 'abort'))),
    )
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
  await within(time, 200, Promise.all([closing, result]));
  expect([net.of('release').length, time.timers]).toEqual([1, 0]);
});
