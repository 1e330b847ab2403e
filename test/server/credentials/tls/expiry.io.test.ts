/** A connection ends with the certificate of its other end. */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { expect, it, onTestFinished, vi } from 'vitest';
import type { NodeId } from '../../../../src/base/ids.js';
import { VALID_DAYS } from '../../../../src/cli/cert/authority.js';
import { secureDial } from '../../../../src/server/transport/peer-tls.js';
import { asMember, issuedIn, SERVER, tlsOf, writeCertificateFiles } from '../../../support/certificates.js';

const DAY_MS = 86_400_000;

async function filesOf(node: string, daysLeft: number) {
  const spec = { ...SERVER, altNames: [...SERVER.altNames, ...asMember(node).altNames] };
  return writeCertificateFiles(await issuedIn(daysLeft - VALID_DAYS, spec));
}

it.each([
  { port: 'client', closer: 'accepted', server: 9, caller: 2 },
  { port: 'peer', closer: 'accepted', server: 9, caller: 2 },
  { port: 'peer', closer: 'dialled', server: 2, caller: 9 },
] as const)('the $closer socket of the $port port closes at the expiry', async ({ port, closer, ...days }) => {
  const own = tlsOf(port, await filesOf('n1', days.server))[port] ?? expect.unreachable();
  const other = tlsOf('peer', await filesOf('n2', days.caller), 'n2').peer ?? expect.unreachable();
  const server = createServer();
  const secured = new Promise<Socket>((resolve) =>
    server.on('connection', 'authenticates' in own ? own.acceptor(resolve, 'h2') : own.acceptor(resolve)),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const tcp = connect((server.address() as AddressInfo).port, '127.0.0.1');
  vi.useFakeTimers({ toFake: ['Date', 'setTimeout', 'clearTimeout'] });
  const sockets = { dialled: await secureDial(tcp, 'n1' as NodeId, other), accepted: await secured };
  onTestFinished(() => {
    vi.useRealTimers();
    for (const socket of Object.values(sockets)) socket.destroy();
    server.close();
  });
  for (const closed of [false, true]) {
    vi.setSystemTime(Date.now() + DAY_MS);
    vi.advanceTimersByTime(10_000);
    expect(sockets[closer].destroyed).toBe(closed);
  }
});
