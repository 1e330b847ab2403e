/** Closing a server always finishes, whatever clients do, but open calls first get a grace period. */
import { connect as connectTcp } from 'node:net';
import { connect as connectHttp2 } from 'node:http2';
import { afterEach, describe, expect, it } from 'vitest';
import { CallTable } from '../../../src/server/api/admission/call-table.js';
import { type ClientServer, createClientServer } from '../../../src/server/api/client-server.js';
import { domainAnswer } from '../../support/answers.js';
import { poolOf } from '../../support/pools.js';
import { until } from '../../support/until.js';
import {
  ANSWERING,
  atEnd,
  CALLS,
  clientOf,
  contextOf,
  endAll,
  HEADER,
  sendCall,
  serve,
  SILENT,
  watchHealth,
} from './kit.js';
import { openReflection } from './grpc/reflection-client.js';

afterEach(endAll);

/** This grace period exceeds the test timeout, so a close that finishes did not wait for it. */
const NEVER_MS = 3_600_000;

/** Creates a server that does not listen yet. */
function serverAt(address: string): ClientServer {
  return createClientServer(address, poolOf('client'), contextOf(new CallTable()), () => undefined);
}

describe('closing a server', () => {
  it('without connections finishes at once and frees the port', async () => {
    const served = await serve(ANSWERING);
    await served.close(NEVER_MS);
    const again = await serve(ANSWERING, served.address);
    expect(again.port).toBe(served.port);
    expect(await sendCall(clientOf(again.address), CALLS.get)).toHaveProperty('response');
  });

  it('does not wait for idle gRPC, HTTP/2 or bare TCP connections', async () => {
    const served = await serve(ANSWERING);
    await sendCall(clientOf(served.address), CALLS.get);
    const session = connectHttp2(`http://${served.address}`);
    session.on('error', () => undefined);
    const socket = connectTcp(served.port, '127.0.0.1');
    atEnd(() => {
      session.destroy();
      socket.destroy();
    });
    let closed = 0;
    session.on('close', () => closed++);
    socket.on('error', () => undefined).on('close', () => closed++);
    socket.resume();
    await Promise.all([
      new Promise((resolve) => session.once('remoteSettings', resolve)),
      new Promise((resolve) => socket.once('connect', resolve)),
    ]);
    // After one more round trip, the server has accepted the earlier connections.
    await sendCall(clientOf(served.address), CALLS.get);
    await served.close(NEVER_MS);
    await until('both connections are closed', () => closed === 2);
  });

  it('lets an open call finish, accepts no new connection, and waits no longer than the call', async () => {
    const served = await serve(SILENT);
    const ended = sendCall(clientOf(served.address), CALLS.get);
    await until('the call is open', () => served.calls.size === 1);
    const closing = served.close(NEVER_MS);
    const late = await sendCall(clientOf(served.address), CALLS.get, { deadline: Date.now() + 5_000 });
    expect(late).toMatchObject({ error: { code: 14 } });
    served.calls.answer(1, HEADER, {
      type: 'answer',
      answer: domainAnswer(CALLS.get.domain),
      revision: HEADER.revision,
    });
    expect(await ended).toHaveProperty('response');
    await closing;
  });

  it('ends an open call after the grace period, and cancels it at the replica', async () => {
    const served = await serve(SILENT);
    const ended = sendCall(clientOf(served.address), CALLS.get);
    await until('the call is open', () => served.calls.size === 1);
    await served.close(50);
    expect(await ended).toHaveProperty('error');
    await until('the cancel', () => served.calls.size === 0);
    expect(served.events.map(({ type }) => type)).toEqual(['call', 'cancel']);
  });

  it('ends health and reflection streams after the grace period', async () => {
    const served = await serve(ANSWERING);
    const watched = watchHealth(clientOf(served.address), '');
    const reflection = openReflection(clientOf(served.address), 'v1');
    await reflection.ask({ listServices: '' });
    await until('the first status', () => watched.seen.length === 1);
    await served.close(50);
    await until('the watch ended', watched.ended);
    await expect(reflection.ask({ listServices: '' })).rejects.toThrow();
  });

  it('disconnects a client that never finishes its request', async () => {
    const served = await serve(ANSWERING);
    const session = connectHttp2(`http://${served.address}`);
    session.on('error', () => undefined);
    atEnd(() => {
      session.destroy();
    });
    const stream = session.request({
      ':method': 'POST',
      ':path': '/fencepost.v1.LeaseService/Get',
      'content-type': 'application/grpc',
      te: 'trailers',
    });
    stream.on('error', () => undefined);
    await new Promise((resolve) => session.once('remoteSettings', resolve));
    await served.close(50);
    await until('the connection is closed', () => session.closed || session.destroyed);
  });

  it('finishes if the server never listened or failed to listen', async () => {
    const served = await serve(ANSWERING);
    const never = serverAt('127.0.0.1:0');
    await never.close(NEVER_MS);
    const refused = serverAt(served.address);
    await expect(refused.listen()).rejects.toThrow('is in use');
    await refused.close(NEVER_MS);
  });

  it('while it starts to listen frees the port', async () => {
    const served = await serve(ANSWERING);
    await served.close(NEVER_MS);
    const server = serverAt(served.address);
    const listening = server.listen();
    await server.close(NEVER_MS);
    await listening;
    expect((await serve(ANSWERING, served.address)).port).toBe(served.port);
  });

  it('makes later health changes harmless', async () => {
    const served = await serve(ANSWERING);
    const watched = watchHealth(clientOf(served.address), '');
    await until('the first status', () => watched.seen.length === 1);
    await served.close(0);
    served.server.setServing(true);
    served.server.setServing(false);
    expect(watched.seen).toHaveLength(1);
  });
});
