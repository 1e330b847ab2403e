import { once } from 'node:events';
import { connect, performServerHandshake } from 'node:http2';
import * as net from 'node:net';
import * as tls from 'node:tls';
import { expect, it, onTestFinished, vi } from 'vitest';
import { keepAlive } from '../../../../src/server/api/grpc/keepalive.js';

const psk = Buffer.alloc(32, 1);

/** A real session whose periods end when the test says so. */
async function watchedSession(usesTls: boolean, paceMs = 0) {
  const server = usesTls ? tls.createServer({ pskCallback: () => psk }) : net.createServer();
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const address = { host: '127.0.0.1', port: (server.address() as net.AddressInfo).port };
  const secure = { pskCallback: () => ({ psk, identity: 'test' }), checkServerIdentity: () => undefined };
  const createConnection = () => (usesTls ? tls.connect({ ...address, ...secure }) : net.connect(address));
  const client = connect('http://test', { createConnection }).on('error', () => undefined);
  const [socket] = (await once(server, usesTls ? 'secureConnection' : 'connection')) as [net.Socket];
  const session = performServerHandshake(socket);
  onTestFinished(() => {
    client.destroy();
    session.destroy();
    server.close();
  });
  await once(session, 'localSettings');

  const timer = { delayMs: 0, fire: (): void => undefined, cancel: vi.fn() };
  const after = (delayMs: number, fire: () => void) => Object.assign(timer, { delayMs, fire }).cancel;
  const ping = vi.spyOn(session, 'ping');
  keepAlive(session, socket, { clock: { after }, fleetPace: { ms: paceMs } });
  const roundTrip = () => new Promise((resolve) => client.ping(resolve));
  return { client, session, timer, ping, roundTrip };
}

it.each([false, true])('pings only a silent connection, and keeps it if it responds (TLS: %s)', async (usesTls) => {
  const { client, session, timer, ping, roundTrip } = await watchedSession(usesTls);
  for (let period = 0; period < 3; period++) {
    await roundTrip();
    timer.fire();
  }
  expect(ping).not.toHaveBeenCalled();

  timer.fire();
  await once(client, 'ping');
  await roundTrip();
  timer.fire();
  expect(session.destroyed).toBe(false);
});

it('closes a connection that is silent for a period after the ping', async () => {
  const { session, timer, ping } = await watchedSession(false);
  timer.fire();
  expect([ping.mock.calls.length, session.destroyed, timer.delayMs]).toEqual([1, false, 5_000]);
  timer.fire();
  await once(session, 'close');
  expect(timer.cancel).toHaveBeenCalled();
});

it("waits for a large fleet's pace", async () => {
  const { timer } = await watchedSession(false, 20_000);
  expect(timer.delayMs).toBe(20_000);
});
