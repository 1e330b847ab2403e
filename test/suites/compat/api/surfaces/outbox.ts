/** `fencepost outbox` against a real PostgreSQL server, a node and a receiver. */
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer, type IncomingHttpHeaders } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import type { AddressInfo, Server } from 'node:net';
import { join } from 'node:path';
import { freeAddress } from '../../../../../src/testing/processes/ports.js';
import { metricFacts } from '../facts.js';
import { makeCertificates, nodeSettings, startNode } from '../harness/node.js';
import { Transcript, words } from '../harness/transcript.js';
import { LIMIT_MS, Workspace } from '../harness/workspace.js';
import { withPostgres } from './sql.js';

const AUTHORIZATION = 'Bearer compat';

/** Two messages fail and are parked. An operator then discards them. */
export function observeOutbox(root: string): Promise<string[]> {
  return withPostgres((server) =>
    Workspace.use(root, async (workspace) => {
      const transcript = new Transcript(workspace);
      const { host, port, user, database } = server.connection;
      const at = `--at postgres://${user}@${host}:${port}/${database} --timeout-ms ${LIMIT_MS}`;
      const settings = await nodeSettings(workspace);
      await startNode(workspace, settings);
      await workspace.succeed(words(`fence migrate ${at}`));
      await server.pool().query(`
        select fencing.advance('orders', 5);
        select fencing.enqueue('mail', 'orders', '{"to":"ann"}') from generate_series(1, 2)`);
      writeFileSync(join(workspace.folder, 'secret'), `whsec_${Buffer.alloc(32, 1).toString('base64')}`);
      writeFileSync(join(workspace.folder, 'authorization'), AUTHORIZATION);

      const receiver = await startFailingReceiver(workspace);
      const metricsAddress = await freeAddress();
      const webhook = `--post ${receiver.url} --secret-file secret --authorization-file authorization`;
      const delivery = `--post-timeout-ms ${LIMIT_MS} --retry-for-ms 1 --overtake-parked --ttl 15m`;
      const addresses = `--endpoints ${settings.clientAddress} --metrics-address ${metricsAddress} ${at}`;
      const sender = workspace.start(words(`outbox run mail --json ${webhook} ${delivery} ${addresses}`));
      await sender.until('two parked messages', () => sender.output.match(/"parked"/g)?.length === 2);
      const metrics = await fetch(`http://${metricsAddress}/metrics`);
      transcript.facts.push(...metricFacts(await metrics.text()));
      sender.signal('SIGTERM');
      await transcript.finish('outbox run', sender);

      const [headers = {}] = receiver.requests;
      transcript.note('outbox run: sends the authorization', headers.authorization === AUTHORIZATION);
      for (const name of Object.keys(headers))
        transcript.note(`outbox run: sends the header ${name}`, /^(webhook|fenc)/.test(name));
      for (const line of ['status', 'discard --cancelled', 'discard --parked', 'retry --all'])
        await transcript.step(`outbox ${line}`, words(`outbox ${line} mail --json ${at}`));

      await server.pool().query(`select fencing.advance('orders', 5); select fencing.enqueue('bills', 'orders', '{}')`);
      await postThroughProxy(workspace, transcript, `outbox run bills --endpoints ${settings.clientAddress} ${at}`);
      return transcript.facts;
    }),
  );
}

/** The receiver demands a client certificate. It listens on no port, so only the proxy's tunnel reaches it. */
async function postThroughProxy(workspace: Workspace, transcript: Transcript, line: string): Promise<void> {
  const { client, node } = await makeCertificates(workspace);
  const [ca, cert, key] = [node.clientCaFile, node.clientCertFile, node.clientKeyFile].map((file) =>
    readFileSync(file),
  );
  let isDelivered = false;
  const receiver = createTlsServer({ ca, cert, key, requestCert: true }, (_, response) => {
    response.end();
    isDelivered = true;
  });
  const proxy = createServer().on('connect', (_, socket) => {
    socket.write('HTTP/1.1 200 OK\r\n\r\n');
    receiver.emit('connection', socket);
  });
  const post = `--post https://${await freeAddress()}/ --proxy ${await listen(workspace, proxy)}`;
  const flags = `--secret-file secret --post-cert-file ${client.cert} --post-key-file ${client.key} --pause-per-domain`;
  const sender = workspace.start(words(`${line} ${post} ${flags}`), { env: { NODE_EXTRA_CA_CERTS: client.ca } });
  await sender.until('a delivery', () => isDelivered);
  sender.signal('SIGTERM');
  await transcript.finish('outbox run through a proxy, with a client certificate', sender);
}

async function startFailingReceiver(workspace: Workspace): Promise<{ url: string; requests: IncomingHttpHeaders[] }> {
  const requests: IncomingHttpHeaders[] = [];
  const server = createServer((request, response) => {
    requests.push(request.headers);
    response.writeHead(500).end();
  });
  return { url: await listen(workspace, server), requests };
}

/** Resolves to the server's URL. */
async function listen(workspace: Workspace, server: Server): Promise<string> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  workspace.onClose(() => server.close());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
}
