import { closeSync, fstatSync, openSync } from 'node:fs';
import type { Socket } from 'node:net';
import { expect, it, onTestFinished, vi } from 'vitest';
import { closeVanished } from '../../../../src/server/api/http/vanished.js';

function setUp() {
  const fd = openSync(import.meta.filename, 'r');
  onTestFinished(() => {
    closeSync(fd);
  });
  const socket = { bytesRead: 1, bytesWritten: 1, destroy: vi.fn(), _handle: { fd } };
  /** Returns whether the check has read the table. Without `attempts`, the socket has no data in flight. */
  const check = async (attempts?: number): Promise<boolean> => {
    const row = attempts === undefined ? '' : ` 01 00000010:00000000 01:00000014 ${attempts} 0 0 ${fstatSync(fd).ino} `;
    const read = vi.fn(() => Promise.resolve(row));
    await closeVanished([socket as unknown as Socket], read);
    return read.mock.calls.length > 0;
  };
  return { socket, check };
}

it('reads no table for a waiter with the longest polls', async () => {
  const { socket, check } = setUp();
  for (let poll = 0; poll < 3; poll++) {
    socket.bytesRead++;
    socket.bytesWritten++;
    expect([await check(), await check()]).toEqual([false, false]);
  }
});

it('reads the table once for a silent client, and again only after a write', async () => {
  const { socket, check } = setUp();
  expect([await check(), await check(), await check(), await check()]).toEqual([false, false, true, false]);
  socket.bytesWritten++;
  expect([await check(), await check()]).toEqual([true, false]);
});

it('follows unacknowledged data until the client counts as vanished', async () => {
  const { socket, check } = setUp();
  for (const attempts of [0, 3, 5]) await check(attempts);
  expect(socket.destroy).not.toHaveBeenCalled();
  await check(6);
  expect(socket.destroy).toHaveBeenCalled();
});
