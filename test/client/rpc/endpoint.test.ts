import { expect, it } from 'vitest';
import type { Reply } from '../../../src/client/rpc/channel.js';
import { ConnectionPolicy } from '../../../src/client/rpc/connection-policy.js';
import { GRPC_JS } from '../../../src/client/rpc/retry.js';
import { errorReply } from '../world.js';
import { loneEndpoint } from './lone-endpoint.js';

const HEARD: Reply = { type: 'unexpected', why: 'any response shows that the connection lives' };

/** An endpoint over fake connections, on a clock that the test moves. */
function setUp() {
  const connections: { closed: boolean }[] = [];
  const state = { nowMs: 0, reached: true, respond: (reply: Reply): unknown => reply };
  const open = () => {
    const connection = { closed: false };
    connections.push(connection);
    return {
      send(_call: unknown, _timeoutMs: number, done: (reply: Reply) => void) {
        state.respond = done;
        return () => state.reached;
      },
      close: () => (connection.closed = true),
    };
  };
  const policy = new ConnectionPolicy(1, GRPC_JS, () => 0);
  const channel = loneEndpoint('a:1', open, () => state.nowMs, policy);
  const send = (timeoutMs: number) => channel.send({ type: 'getStatus' }, timeoutMs, () => undefined);
  const timeOut = (timeoutMs: number): void => {
    const giveUp = send(timeoutMs);
    state.nowMs += timeoutMs;
    giveUp();
  };
  const renew = () => channel.send({ type: 'renew', leases: [] }, 2_500, () => undefined);
  return { state, policy, renew, send, timeOut, closed: () => connections.map(({ closed }) => closed) };
}

it('replaces a connection after a second of timeouts, however short each is', () => {
  const { timeOut, closed } = setUp();
  timeOut(500);
  expect(closed()).toEqual([false]);
  timeOut(500);
  expect(closed()).toEqual([true, false]);
});

it('leaves a node without a leader at most once a second, and lets its other calls finish', () => {
  const { state, send, closed } = setUp();
  const fail = (): void => {
    send(1_000);
    state.respond(errorReply('NO_LEADER'));
  };
  const endOther = send(5_000);
  fail();
  fail();
  expect(closed()).toEqual([false, false]);
  endOther();
  state.nowMs += 1_000;
  fail();
  expect(closed()).toEqual([true, true, false]);
});

it('counts a timeout that the connection reports itself', () => {
  const { state, send, closed } = setUp();
  send(1_000);
  state.nowMs += 1_000;
  state.respond({ type: 'noResponse', reached: true, why: 'no response' });
  expect(closed()).toEqual([true, false]);
});

it('keeps a connection on which another call has just had a response', () => {
  const { state, send, closed } = setUp();
  const giveUp = send(1_000);
  state.nowMs += 800;
  send(1_000);
  state.respond(HEARD);
  state.nowMs += 200;
  giveUp();
  expect(closed()).toEqual([false]);
});

it('keeps a connection when a long poll is cancelled before its deadline', () => {
  const { state, send, closed } = setUp();
  const giveUp = send(4_000);
  state.nowMs += 3_000;
  giveUp();
  expect(closed()).toEqual([false]);
});

it('keeps a connection that is still being established', () => {
  const { state, timeOut, closed } = setUp();
  state.reached = false;
  timeOut(5_000);
  expect(closed()).toEqual([false]);
});

it('waits longer after each replacement, until a response comes quickly', () => {
  const { state, send, timeOut, closed } = setUp();
  timeOut(1_000);
  timeOut(1_000);
  expect(closed()).toEqual([true, false]);
  send(1_000);
  state.respond(HEARD);
  timeOut(1_000);
  expect(closed()).toEqual([true, true, false]);
});

it('retries overdue renewals on a new connection, and keeps the old one for their responses', () => {
  const { state, policy, renew, closed } = setUp();
  const giveUp = renew();
  state.nowMs += 500;
  policy.overdue(state.nowMs, 0, 0);
  renew();
  const { respond } = state;
  expect(closed()).toEqual([false]);
  state.nowMs += 500;
  renew();
  giveUp();
  expect(closed()).toEqual([false, false]);
  respond(HEARD);
  expect(closed()).toEqual([true, false]);
});
