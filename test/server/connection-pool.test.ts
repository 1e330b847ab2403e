import { describe, expect, it } from 'vitest';
import { ConnectionPool } from '../../src/server/connection-pool.js';

class FakeSocket {
  destroyed = false;
  close: () => void = () => undefined;
  destroy(): void {
    this.destroyed = true;
  }
  once(_: 'close', listener: () => void): void {
    this.close = listener;
  }
}

/** A full port of 16 connections, each with one open call. */
function fullPort() {
  const clock = { nowMs: 0 };
  const dropped: string[] = [];
  const limits = { connections: 16, idleMs: 1_000, silentMs: 30_000 };
  const pool = new ConnectionPool(
    limits,
    () => clock.nowMs,
    (reason) => dropped.push(reason),
  );
  const connect = (): FakeSocket => {
    const socket = new FakeSocket();
    pool.admit(socket);
    return socket;
  };
  const sockets = Array.from({ length: limits.connections }, connect);
  for (const socket of sockets) pool.callOpened(socket);
  const at = (index: number): FakeSocket => sockets[index] ?? expect.fail('no such socket');
  const destroyed = (): number[] => sockets.flatMap((socket, index) => (socket.destroyed ? [index] : []));
  return { pool, clock, dropped, connect, at, destroyed };
}

describe('a full port', () => {
  it('rejects a new connection while no other is evictable, and accepts one after a close', () => {
    const { pool, connect, at, dropped, destroyed } = fullPort();
    pool.callClosed(at(0));
    expect(connect().destroyed).toBe(true);
    at(1).close();
    expect(connect().destroyed).toBe(false);
    expect([dropped, destroyed(), pool.size]).toEqual([['full'], [], 16]);
  });

  it('evicts the connection that has been idle longest', () => {
    const { pool, clock, connect, at, dropped, destroyed } = fullPort();
    for (const index of [5, 3, 7]) pool.callClosed(at(index));
    pool.callOpened(at(5));
    clock.nowMs = 1_000;
    expect(connect().destroyed).toBe(false);
    expect([dropped, destroyed(), pool.size]).toEqual([['evicted'], [3], 16]);
  });

  it('evicts a connection with a long poll only while it has no other call', () => {
    const { pool, connect, at, destroyed } = fullPort();
    pool.callOpened(at(1));
    for (const index of [1, 2, 3]) pool.callPolls(at(index));
    pool.callOpened(at(2));
    expect([connect().destroyed, destroyed()]).toEqual([false, [3]]);
  });

  it('evicts a connection with an open call only after a long time without messages', () => {
    const { pool, clock, connect, at, destroyed } = fullPort();
    clock.nowMs = 29_999;
    expect(connect().destroyed).toBe(true);
    pool.active(at(0));
    clock.nowMs = 30_000;
    expect(connect().destroyed).toBe(false);
    expect(destroyed()).toEqual([1]);
  });

  it('gives a few new connections time for their handshake, and lets a flood evict only its own connections', () => {
    const { pool, clock, connect, at, destroyed } = fullPort();
    for (let index = 0; index < 16; index++) pool.callClosed(at(index));
    clock.nowMs = 5_000;
    expect([connect(), connect(), connect()].map((socket) => socket.destroyed)).toEqual([false, false, false]);
    for (let count = 0; count < 100; count++) connect();
    expect(destroyed()).toEqual([0, 1, 2]);
  });

  it('ignores late events of a connection that it has closed', () => {
    const { pool, at, dropped } = fullPort();
    pool.shed(at(0));
    pool.callClosed(at(0));
    pool.shed(at(0));
    expect([dropped, pool.size]).toEqual([['backlog'], 15]);
  });
});
