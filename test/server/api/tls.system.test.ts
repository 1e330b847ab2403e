/** TLS between the package's client and the client port. */
import { execFileSync, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, rmSync } from 'node:fs';
import { type AddressInfo, connect as connectTcp, createServer, type Server, type Socket } from 'node:net';
import { join } from 'node:path';
import { connect as connectTls, type ConnectionOptions, createServer as createTlsServer } from 'node:tls';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { issue, type CertifiedKey } from '../../../src/cli/cert/authority.js';
import { connect, type TlsOptions } from '../../../src/client/index.js';
import type { Reply } from '../../../src/client/rpc/channel.js';
import { type Security, securityOf } from '../../../src/client/rpc/tls.js';
import { openGrpcChannel } from '../../../src/client/rpc/unary-channel.js';
import {
  asClient,
  TEST_CA,
  UNTRUSTED_CA,
  issuedIn,
  SERVER,
  tlsOf,
  writeCertificateFiles,
} from '../../support/certificates.js';
import { temporaryFolder } from '../../support/cleanup.js';
import { until } from '../../support/until.js';
import { ANSWERING, atEnd, CALLS, clientOf, endAll, sendCall, serve } from './kit.js';

afterEach(endAll);

const NODE = await issue(TEST_CA, SERVER);
const ALICE = await issue(TEST_CA, asClient('alice'));

async function secured(files = writeCertificateFiles(NODE)) {
  const { client, lines, reload } = tlsOf('client', files);
  const served = await serve(ANSWERING, undefined, undefined, client);
  const principals = () => served.events.flatMap((event) => (event.type === 'call' ? [event.principal] : []));
  return { ...served, lines, reload, principals };
}

/** Makes a call over a new connection. Returns `answer`, or the reason why no response came. */
async function ask(address: string, security: Security): Promise<string> {
  const channel = openGrpcChannel(address, security);
  const reply = await new Promise<Reply>((done) => channel.send(CALLS.get, 20_000, done));
  channel.close();
  return 'why' in reply ? reply.why : reply.type;
}

describe('the client port', () => {
  it('without a CA identifies every client by its address, whatever its certificate', async () => {
    const { address, principals } = await secured({ ...writeCertificateFiles(NODE), caFile: '' });
    await ask(address, securityOf({ caFile: writeCertificateFiles(ALICE).caFile }));
    await ask(address, securityOf(writeCertificateFiles(ALICE)));
    expect(principals()).toEqual(Array(2).fill({ name: 'addr:127.0.0.1', authenticated: false }));
  });

  it("accepts OpenSSL's RSA certificates below an intermediate, and tells their subjects apart", async (context) => {
    if (spawnSync('openssl', ['version']).status !== 0) context.skip('no openssl');
    const cwd = temporaryFolder();
    const openssl = (line: string) => execFileSync('openssl', line.split(' '), { cwd, stdio: 'pipe' });
    const read = (name: string): string => readFileSync(join(cwd, name), 'utf8');
    openssl('genrsa -out key 2048');
    openssl('req -x509 -newkey rsa:2048 -nodes -keyout root-key -subj /CN=root -out root');
    openssl(
      'req -x509 -newkey rsa:2048 -nodes -keyout middle-key -subj /CN=middle -CA root -CAkey root-key -out middle',
    );
    const filesOf = (subject: string) => {
      const names = 'subjectAltName=IP:127.0.0.1,URI:fencepost://node/n1';
      openssl(`req -x509 -key key -subj ${subject} -CA middle -CAkey middle-key -addext ${names} -out leaf`);
      return writeCertificateFiles({ cert: read('leaf') + read('middle'), key: read('key') }, read('root'));
    };
    expect(tlsOf('peer', filesOf('/CN=n1')).certificates.material.intermediates).toHaveLength(1);
    const { address, principals, lines } = await secured(filesOf('/CN=n1'));
    for (const subject of ['/O=a/CN=b', '/O=a,CN=b', '/O=a\nCN=b', '/', `/OU=${'x'.repeat(60)}`.repeat(9)])
      await ask(address, securityOf(filesOf(subject)));
    expect(principals()).toEqual(
      ['O=a,CN=b', 'O=a\\,CN=b', 'O=a\\0ACN=b'].map((name) => ({ name, authenticated: true })),
    );
    expect(JSON.stringify(lines)).toMatch(/has 0 bytes.*has 575 bytes/);
  });

  it('escapes U+FFFD in a subject, which no log entry may contain', async () => {
    const { address, principals } = await secured();
    const garbled = await issue(TEST_CA, asClient('M\ufffdller'));
    await ask(address, securityOf(writeCertificateFiles(garbled)));
    expect(principals().map(({ name }) => name)).toEqual(['CN=M\\EF\\BF\\BDller']);
  });

  it('accepts TLS 1.2, rejects older versions, and resumes no session', async () => {
    const { port } = await secured();
    const dial = async (more: ConnectionOptions) => {
      const socket = connectTls({
        host: '127.0.0.1',
        port,
        ...ALICE,
        ca: TEST_CA.cert,
        ALPNProtocols: ['h2'],
        ...more,
      });
      atEnd(() => void socket.destroy());
      await once(socket, 'data');
      return socket;
    };
    const session = (await dial({ maxVersion: 'TLSv1.2' })).getSession();
    expect((await dial({ maxVersion: 'TLSv1.2', session })).isSessionReused()).toBe(false);
    await expect(dial({ minVersion: 'TLSv1', maxVersion: 'TLSv1.1', ciphers: 'DEFAULT@SECLEVEL=0' })).rejects.toThrow(
      'alert protocol version',
    );
  });

  it('serves only the clients of the new CAs after a reload, also on an open channel', async () => {
    const files = writeCertificateFiles(NODE);
    const { address, reload } = await secured(files);
    const channel = openGrpcChannel(address, securityOf(writeCertificateFiles(ALICE)));
    const send = () => new Promise<Reply>((done) => channel.send(CALLS.get, 20_000, done));
    expect(await send()).toMatchObject({ type: 'answer' });
    writeCertificateFiles(NODE, UNTRUSTED_CA.cert, files);
    await reload();
    expect(await ask(address, securityOf(writeCertificateFiles(ALICE)))).toContain('rejects this certificate');
    expect(await ask(address, securityOf(writeCertificateFiles(await issue(UNTRUSTED_CA, asClient('bob')))))).toBe(
      'answer',
    );
    expect(await send()).toMatchObject({ type: 'noResponse' });
    channel.close();
  });

  it('with authentication serves no call whose certificate is unavailable', async () => {
    const { address, events } = await serve(ANSWERING, undefined, undefined, {
      authenticates: true,
      acceptor: (on) => on,
    });
    expect(await sendCall(clientOf(address), CALLS.get, { deadline: Date.now() + 300 })).toHaveProperty('error');
    expect(events).toEqual([]);
  });

  it('closes a silent connection, but not one that keeps sending data', async () => {
    vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
    atEnd(() => void vi.useRealTimers());
    const accept = tlsOf('client', writeCertificateFiles(NODE)).client?.acceptor(
      (socket) => listener.emit('secured', socket),
      'h2',
    );
    const listener: Server = createServer(accept).listen(0, '127.0.0.1');
    atEnd(() => void listener.close());
    await once(listener, 'listening');
    const { port } = listener.address() as AddressInfo;
    const caller = connectTls({ host: '127.0.0.1', port, ...ALICE, ca: TEST_CA.cert });
    atEnd(() => void caller.destroy());
    const [socket] = (await once(listener, 'secured')) as [Socket];
    for (let ping = 0; ping < 5; ping += 1) {
      // A large fleet's idle connection gets a ping after two paces, and has a third for its response.
      vi.advanceTimersByTime(60_000);
      expect(socket.destroyed).toBe(false);
      caller.write('pong');
      await once(socket, 'data');
    }
    vi.advanceTimersByTime(80_000);
    expect(socket.destroyed).toBe(true);
    await once(socket, 'close');
    expect(vi.getTimerCount()).toBe(0);
  });

  it('keeps a silent HTTP/1.1 connection, whose client may be reading a watch', async () => {
    vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
    atEnd(() => void vi.useRealTimers());
    const { client } = tlsOf('client', writeCertificateFiles(NODE));
    const accept = client?.acceptor((socket) => listener.emit('secured', socket), 'http/1.1');
    const listener: Server = createServer(accept).listen(0, '127.0.0.1');
    atEnd(() => void listener.close());
    await once(listener, 'listening');
    const { port } = listener.address() as AddressInfo;
    const caller = connectTls({
      host: '127.0.0.1',
      port,
      ...ALICE,
      ca: TEST_CA.cert,
      ALPNProtocols: ['h2', 'http/1.1'],
    });
    atEnd(() => void caller.destroy());
    const [socket] = (await once(listener, 'secured')) as [Socket];
    vi.advanceTimersByTime(600_000);
    expect(socket).toMatchObject({ destroyed: false, alpnProtocol: 'http/1.1' });
  });

  it('closes even if a handshake never finishes', async () => {
    const { address, port, close } = await secured();
    const socket = connectTcp(port, '127.0.0.1').resume();
    await ask(address, securityOf(writeCertificateFiles(ALICE)));
    await close(0);
    await until('the connection is closed', () => socket.closed);
  });
});

describe('a client with TLS', () => {
  it.each<[string, Promise<CertifiedKey> | undefined, RegExp]>([
    ['of an untrusted CA', issue(UNTRUSTED_CA, SERVER), /^TLS handshake failed: .*not from a trusted CA/],
    [
      'with the certificate of another host',
      issue(TEST_CA, asClient('n1')),
      /^TLS handshake failed: .*does not match the host that was dialled .*127.0.0.1.*; issue one/,
    ],
    ['without TLS', undefined, /^TLS handshake failed: .*does not use TLS/],
  ])('sends nothing to a node %s, whatever the environment says', async (_, pair, why) => {
    vi.stubEnv('NODE_TLS_REJECT_UNAUTHORIZED', '0');
    atEnd(() => void vi.unstubAllEnvs());
    const { address, events } =
      pair === undefined ? await serve(ANSWERING) : await secured(writeCertificateFiles(await pair));
    expect(await ask(address, securityOf(writeCertificateFiles(ALICE)))).toMatch(why);
    expect(events).toEqual([]);
  });

  it('reads its files for each connection, and keeps the last good ones', async () => {
    const { address, principals } = await secured();
    const files = writeCertificateFiles(ALICE);
    const security = securityOf(files);
    await ask(address, security);
    writeCertificateFiles(await issue(TEST_CA, asClient('bob')), TEST_CA.cert, files);
    await ask(address, security);
    rmSync(files.keyFile);
    await ask(address, security);
    expect(principals().map(({ name }) => name)).toEqual(['CN=alice', 'CN=bob', 'CN=bob']);
  });

  it.each([
    ['before', createServer],
    ['after', (take: (socket: Socket) => void) => createTlsServer(NODE, take)],
  ])('leaves no socket open to a node that stalls %s the handshake', async (_, create) => {
    const sockets: Socket[] = [];
    const silent = create((socket: Socket) => sockets.push(socket.resume())).listen(0, '127.0.0.1');
    atEnd(() => void silent.close());
    await once(silent, 'listening');
    await ask(`127.0.0.1:${(silent.address() as AddressInfo).port}`, securityOf(writeCertificateFiles(ALICE)));
    await until('the connection is closed', () => sockets.length > 0 && sockets.every(({ closed }) => closed));
  });

  it('reports every error in the tls option, and does not echo a key', async () => {
    const using = (tls: unknown) => () => connect({ endpoints: ['127.0.0.1:1'], tls: tls as TlsOptions });
    const files = writeCertificateFiles({ ...(await issuedIn(-400, asClient('old'))), key: ALICE.key }, 'text');
    expect(using({ ...files, ca: '' })).toThrow(
      /unknown option ca;.*tls.caFile .* contains no certificate.*is not the key.*expired on/,
    );
    expect(using({ keyFile: ALICE.key })).toThrow(
      /^connect: tls.keyFile must be the path of a file; .* give both or neither/,
    );
    for (const tls of [true, null]) expect(using(tls)).toThrow('tls must be an object');
  });
});
