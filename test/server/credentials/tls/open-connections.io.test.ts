/** A connection ends when the CA of its other end is removed. */
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import type { NodeId } from '../../../../src/base/ids.js';
import { type CertifiedKey, createAuthority, issue } from '../../../../src/cli/cert/authority.js';
import type { Port } from '../../../../src/server/credentials/tls/certificates.js';
import { secureDial } from '../../../../src/server/transport/peer-tls.js';
import { asMember, TEST_CA, tlsOf, writeCertificateFiles } from '../../../support/certificates.js';
import { make } from './kit.js';

const OLD_CA = await createAuthority('old');

/** Returns the port of a node that trusts both CAs, until `removeOldCa` is called. */
async function portOf(port: Port, node: string, authority: CertifiedKey) {
  const files = writeCertificateFiles(await issue(authority, asMember(node)), TEST_CA.cert + OLD_CA.cert);
  const tls = tlsOf(port, files, node);
  const removeOldCa = (): Promise<void> => {
    writeFileSync(files.caFile, TEST_CA.cert);
    return tls.reload();
  };
  return { ...tls, removeOldCa };
}
type TlsPort = ReturnType<typeof tlsOf>;

/** Opens a TCP connection to `server`, which must be n1. The handshake is left to the caller. */
async function reach(server: TlsPort) {
  const secured = Promise.withResolvers<Socket>();
  const accept = server.client?.acceptor(secured.resolve, 'h2') ?? server.peer?.acceptor(secured.resolve);
  const listener = createServer(accept);
  await once(listener.listen(0, '127.0.0.1'), 'listening');
  const tcp = connect((listener.address() as AddressInfo).port, '127.0.0.1');
  onTestFinished(() => {
    tcp.destroy();
    listener.close();
  });
  await once(listener, 'connection');
  const handshake = ({ peer }: TlsPort) => secureDial(tcp, 'n1' as NodeId, peer ?? expect.unreachable());
  return { handshake, accepted: secured.promise };
}

it.each(['client', 'peer'] as const)('the %s port closes only the connections of the removed CA', async (port) => {
  const server = await portOf(port, 'n1', TEST_CA);
  const sockets: Socket[] = [];
  for (const authority of [OLD_CA, TEST_CA]) {
    const { handshake, accepted } = await reach(server);
    await handshake(await portOf('peer', 'n2', authority));
    sockets.push(await accepted);
  }
  await server.removeOldCa();
  expect(sockets.map(({ destroyed }) => destroyed)).toEqual([true, false]);
});

it('a member closes only the connections that it has dialled to members of the removed CA', async () => {
  const caller = await portOf('peer', 'n2', TEST_CA);
  const sockets: Socket[] = [];
  for (const authority of [OLD_CA, TEST_CA]) {
    const { handshake } = await reach(await portOf('peer', 'n1', authority));
    sockets.push(await handshake(caller));
  }
  await caller.removeOldCa();
  expect(sockets.map(({ destroyed }) => destroyed)).toEqual([true, false]);
});

it('a connection whose chain has an intermediate survives the removal of another CA, at both ends', async () => {
  const root = await make(-1, 9);
  const middle = await make(-1, 9, root);
  const { cert, key } = await make(-1, 9, middle);
  const files = writeCertificateFiles({ cert: cert + middle.cert, key }, root.cert + OLD_CA.cert);
  const [server, caller] = [tlsOf('peer', files), tlsOf('peer', files)];
  const { handshake, accepted } = await reach(server);
  const sockets = [await handshake(caller), await accepted];
  writeFileSync(files.caFile, root.cert);
  for (const end of [server, caller]) {
    await end.reload();
    expect(end.certificates.material.authorities).toHaveLength(1);
  }
  expect(sockets.map(({ destroyed }) => destroyed)).toEqual([false, false]);
});

it('a handshake that began before the removal gains no connection', async () => {
  const server = await portOf('client', 'n1', TEST_CA);
  const { handshake, accepted } = await reach(server);
  await server.removeOldCa();
  const dialled = await handshake(await portOf('peer', 'n2', OLD_CA));
  const closed = new Promise((resolve) => dialled.resume().once('close', resolve));
  expect(await Promise.race([closed.then(() => 'closed'), accepted.then(() => 'accepted')])).toBe('closed');
});
