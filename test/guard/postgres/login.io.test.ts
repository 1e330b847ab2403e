/** Tests that `--fence` gives no password to an impostor whom the address excludes. A real server cannot play one. */
import { once } from 'node:events';
import { createServer } from 'node:net';
import { TLSSocket } from 'node:tls';
import { expect, test } from 'vitest';
import { issue } from '../../../src/cli/cert/authority.js';
import { LibpqAddress } from '../../../src/cli/admin/postgres/libpq/address.js';
import { Connector } from '../../../src/cli/admin/postgres/libpq/connector.js';
import { freePort } from '../../../src/testing/processes/ports.js';
import { SERVER, UNTRUSTED_CA } from '../../support/certificates.js';
import { ROOT } from '../../support/processes/package.js';

const PASSWORD = 'correct-horse';
const LOGGED_IN = Buffer.concat([authentication(0), Buffer.from('Z\0\0\0\x05I')]);
const OFFERS_BINDING = authentication(10, 'SCRAM-SHA-256-PLUS\0SCRAM-SHA-256\0\0');
const IMPOSTORS = {
  'asks for the password': [authentication(3), LOGGED_IN],
  'offers binding, and then asks for the password': [OFFERS_BINDING, authentication(3), LOGGED_IN],
  'offers binding, and then skips its own proof': [OFFERS_BINDING, LOGGED_IN],
  'asks for nothing': [LOGGED_IN],
};

function authentication(code: number, data = ''): Buffer {
  const message = Buffer.from(`R${'\0'.repeat(8)}${data}`);
  message.writeInt32BE(message.length - 1, 1);
  message.writeInt32BE(code, 5);
  return message;
}

/** Connects to a server that answers each message with the next reply. Returns the error and all that the server read. */
async function meet(replies: readonly Buffer[], query: string): Promise<{ error: string; received: string }> {
  const { cert, key } = await issue(UNTRUSTED_CA, SERVER);
  let received = '';
  const server = createServer((plain) => {
    plain.once('data', () => {
      plain.write('S');
      const socket = new TLSSocket(plain, { isServer: true, cert, key });
      const left = [...replies];
      socket.on('error', () => socket.destroy());
      socket.on('data', (data: Buffer) => {
        received += data.toString();
        const reply = left.shift();
        if (reply === undefined) socket.destroy();
        else socket.write(reply);
      });
    });
  });
  const port = await freePort();
  await once(server.listen(port, '127.0.0.1'), 'listening');
  const address = new LibpqAddress(`postgres://app:${PASSWORD}@127.0.0.1:${port}/shop?sslmode=require&${query}`, {});
  const connector = new Connector(address, { folder: ROOT, timeoutMs: 60_000 }, { serverOptions: '' });
  const error = await connector.connect().then(() => '', String);
  connector.close();
  await once(server.close(), 'close');
  return { error, received };
}

test.each(Object.entries(IMPOSTORS))('a server that %s gets neither the password nor a query', async (_, replies) => {
  for (const demand of ['channel_binding=require', 'require_auth=scram-sha-256', 'gssencmode=require']) {
    const { error, received } = await meet(replies, demand);
    expect(error).toContain(demand.split('=')[0]);
    expect(received).not.toMatch(new RegExp(`${PASSWORD}|begin`));
  }
});

test('an address that demands nothing gives its password to any server, as with psql', async () => {
  expect((await meet(IMPOSTORS['asks for the password'], 'channel_binding=prefer')).received).toContain(PASSWORD);
});
