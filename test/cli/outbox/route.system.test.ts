/** The connections of `outbox run`. Every proxy and receiver is a server of the test. */
import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import { type AddressInfo, connect } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { issue } from '../../../src/cli/cert/authority.js';
import { startTestServer, type TestServer } from '../../../src/testing/index.js';
import { freeAddress } from '../../../src/testing/processes/ports.js';
import { FencedDatabase } from '../../guard/postgres/database.js';
import { asClient, SERVER, TEST_CA, writeCertificateFiles } from '../../support/certificates.js';
import { endWithTest } from '../../support/cleanup.js';
import { Child } from '../../support/processes/child.js';
import { commandOf } from '../../support/processes/package.js';
import { POSTGRES } from '../../support/third-party/postgres.js';
import { addressOf, fence } from '../fence/support.js';
import { describeEach } from '../../support/matrix.js';

const KIND = POSTGRES.find(({ bin }) => bin !== undefined);
const BUNDLED_BIN = process.env['FENCEPOST_NODE_26_BIN'];
const RUNTIMES = [
  { name: 'this Node', program: process.execPath, full: false },
  { name: 'the bundled Node', program: BUNDLED_BIN === undefined ? undefined : join(BUNDLED_BIN, 'node'), full: true },
];
const LOGIN = `Basic ${Buffer.from('ann:hidden@').toString('base64')}`;
const BLOCKED_BY_BROWSERS = [10080, 6566, 6665, 6666, 6667, 6668, 6669];

async function listen(server: Server, port = 0): Promise<number> {
  await once(server.listen(port, '127.0.0.1'), 'listening');
  onTestFinished(() => {
    server.close().closeAllConnections();
  });
  return (server.address() as AddressInfo).port;
}

/** Tunnels only to `targetPort`, and responds to plain requests itself. */
async function startProxy(targetPort: number) {
  const seen: string[] = [];
  const record = ({ method, url, headers }: IncomingMessage) =>
    seen.push([method, url, headers['proxy-authorization']].join(' '));
  const server = createServer((request, response) => {
    record(request);
    response.end();
  });
  server.on('connect', (request, client) => {
    record(request);
    client.write('HTTP/1.1 200 OK\r\n\r\n');
    pipeline(client, connect(targetPort, '127.0.0.1'), client, () => undefined);
  });
  return { seen, url: `http://ann:hidden%40@127.0.0.1:${await listen(server)}` };
}

describe.skipIf(KIND === undefined)('outbox run', () => {
  let db: FencedDatabase;
  let node: TestServer;
  const put = (count = 1) =>
    db.write(`select fencing.enqueue('pay', 'a', '1') from generate_series(1, ${count})`, 5, 'a');
  const left = () => db.one('select count(*)::int from fencing.outbox');
  const sender = (url: string, flags: string[] = [], variables = {}, program = process.execPath): Child => {
    const words = ['outbox', 'run', 'pay', '--at', addressOf(db.server), '--post', url, ...flags];
    // The machine's own proxy variables must not reach the command.
    const env = { FENCEPOST_ENDPOINTS: node.endpoints.join(), ...variables };
    return endWithTest(new Child(program, [commandOf(), ...words], { env }));
  };
  const expectDelivery = async (child: Child): Promise<void> => {
    await child.until('an outcome', async () => (await left()) === 0 || child.stderr.includes(' failed: '));
    await child.kill('SIGTERM');
    expect(child.output).not.toMatch(/ failed: |hidden/);
    expect(child.exit).toBe(0);
  };

  beforeAll(async () => {
    [db, node] = await Promise.all([FencedDatabase.start(KIND ?? expect.unreachable()), startTestServer()]);
    await fence(`migrate --at ${addressOf(db.server)}`);
  }, 120_000);
  afterAll(() => Promise.all([db[Symbol.asyncDispose](), node.stop()]));
  beforeEach(async () => {
    await db.pool.query('truncate fencing.outbox');
    await put();
  });

  describeEach(RUNTIMES)('on $name', ({ program }) => {
    it.skipIf(program === undefined).each([
      ['FENCEPOST_WEBHOOK_PROXY', {}, true],
      ['HTTPS_PROXY', {}, false],
      ['HTTPS_PROXY', { NODE_USE_ENV_PROXY: '1' }, true],
      ['HTTPS_PROXY', { NODE_USE_ENV_PROXY: '1', NO_PROXY: '127.0.0.1' }, false],
    ])('presents its certificate, and with %s and %j uses the proxy: %s', async (variable, more, isProxied) => {
      const { certFile, keyFile, caFile } = writeCertificateFiles(await issue(TEST_CA, asClient('shop')));
      const { cert, key } = await issue(TEST_CA, SERVER);
      const tls = { cert, key, ca: TEST_CA.cert, requestCert: true };
      const port = await listen(createTlsServer(tls, (_, response) => response.end()));
      const proxy = await startProxy(port);
      const flags = ['--post-cert-file', certFile, '--post-key-file', keyFile];
      const variables = { NODE_EXTRA_CA_CERTS: caFile, [variable]: proxy.url, ...more };
      await expectDelivery(sender(`https://127.0.0.1:${port}/`, flags, variables, program));
      expect(proxy.seen).toEqual(isProxied ? [`CONNECT 127.0.0.1:${port} ${LOGIN}`] : []);
    });
  });

  it('posts plain HTTP through a proxy without a tunnel', async () => {
    const port = await listen(createServer());
    const proxy = await startProxy(port);
    const url = `http://127.0.0.1:${port}/pay?a=1`;
    await expectDelivery(sender(url, ['--proxy', proxy.url]));
    expect(proxy.seen).toEqual([`POST ${url} ${LOGIN}`]);
  });

  it('names a proxy that is down, without its password', async () => {
    const [receiver, proxy] = [await freeAddress(), await freeAddress()];
    const child = sender(`http://${receiver}/`, ['--proxy', `http://user:hidden@${proxy}`]);
    await child.until('the failure', () => child.stderr.includes('ECONNREFUSED'));
    expect(child.stderr).toContain(`through the proxy ${proxy}`);
    expect(child.output).not.toContain('hidden');
  });

  it('posts to a port that browsers block, and does not wait for an endless body', async () => {
    const server = createServer((_, response) => response.write('and so on'));
    let port: number | undefined;
    for (const each of BLOCKED_BY_BROWSERS) port ??= await listen(server, each).catch(() => undefined);
    await put(15);
    await expectDelivery(sender(`http://127.0.0.1:${String(port)}/`));
  });

  it('keeps its connection if a body follows its headers late', async () => {
    let connections = 0;
    const server = createServer((_, response) => {
      response.flushHeaders();
      setTimeout(() => response.end('thanks'), 20);
    }).on('connection', () => connections++);
    await put(20);
    await expectDelivery(sender(`http://127.0.0.1:${await listen(server)}/`));
    expect(connections).toBeLessThan(10);
  });

  it('lets a request finish after SIGTERM, and starts no other', async () => {
    const responses: ServerResponse[] = [];
    const port = await listen(createServer((_, response) => responses.push(response)));
    await put();
    const child = sender(`http://127.0.0.1:${port}/`);
    const response = await child.until('the request', () => responses[0]);
    child.signal('SIGTERM');
    await child.until('the signal', () => child.stderr.includes(' stopping: '));
    response.end();
    expect([await child.untilExit(), await left(), responses.length]).toEqual([0, 1, 1]);
  });
});
