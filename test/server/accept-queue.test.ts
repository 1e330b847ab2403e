import { setImmediate as turn } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { AcceptQueue } from '../../src/server/accept-queue.js';

function setUp() {
  const state = { nowMs: 0, started: [] as number[], closed: [] as number[] };
  const socketOf = (id: number) => ({ id, destroyed: false, destroy: () => state.closed.push(id) });
  const queue = new AcceptQueue<ReturnType<typeof socketOf>>(
    ({ id }) => state.started.push(id),
    () => state.nowMs,
  );
  const accept = async (id: number): Promise<void> => {
    queue.add(socketOf(id));
    await turn();
  };
  return { state, accept };
}

it('starts one handshake per turn when it is behind, the newest first, and closes those that waited too long', async () => {
  const { state, accept } = setUp();
  await accept(1);
  state.nowMs = 9_000;
  for (const id of [2, 3]) await accept(id);
  state.nowMs += 200;
  await turn();
  expect(state.started).toEqual([3]);
  await turn();
  expect(state).toMatchObject({ started: [3, 2], closed: [1] });
});

it('starts some handshakes during an endless burst', async () => {
  const { state, accept } = setUp();
  for (let id = 1; id <= 64; id++) await accept(id);
  expect(state.started).toEqual([1, 2]);
});
