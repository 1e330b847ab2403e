/** What a running node serves: gRPC methods and errors, HTTP routes and metrics. */
import { randomUUID } from 'node:crypto';
import { status } from '@grpc/grpc-js';
import { jsonFacts, metricFacts } from '../facts.js';
import { makeCertificates, nodeSettings, type NodeSettings, request, startNode } from '../harness/node.js';
import { errorFacts, Rpc } from '../harness/rpc.js';
import { LIMIT_MS, Workspace } from '../harness/workspace.js';

const STANDARD_METHODS = [
  '/grpc.health.v1.Health/Check',
  '/grpc.reflection.v1.ServerReflection/ServerReflectionInfo',
  '/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo',
];

export function observeNode(root: string): Promise<string[]> {
  return Workspace.use(root, async (workspace) => {
    // The certificate metrics exist only with TLS.
    const certificates = await makeCertificates(workspace);
    const prefixQuotas = [{ prefix: 'none/', leases: 0, waiters: 0 }];
    const settings = { ...(await nodeSettings(workspace)), ...certificates.node, prefixQuotas };
    await startNode(workspace, settings);
    const rpc = new Rpc(workspace, settings.clientAddress, certificates.client);
    const facts = [...(await errors(rpc)), ...(await routes(settings))];
    for (const path of [...[...rpc.methods.values()].map((method) => method.path), ...STANDARD_METHODS])
      if (await isServed(rpc, path)) facts.push(`gRPC ${path} is served`);
    return [...facts, ...metricFacts(await (await request(settings, '/metrics')).text())];
  });
}

async function errors(rpc: Rpc): Promise<string[]> {
  const acquire = (domain: string, more = {}) => ({ domain, requestId: randomUUID(), holder: 'ann', ...more });
  const granted = acquire('orders', { ttlMs: 900_000 });
  await rpc.call('Acquire', granted);
  const calls: readonly (readonly [string, string, object])[] = [
    ['an empty domain', 'Acquire', acquire('')],
    ['a reused request id', 'Acquire', { ...granted, domain: 'other' }],
    ['an exhausted quota', 'Acquire', acquire('none/a')],
    ['a transfer to a stranger', 'TransferLeadership', { toNodeId: 'n9' }],
  ];
  const facts: string[] = [];
  for (const [name, method, body] of calls) facts.push(...errorFacts(name, await rpc.errorOf(method, body)));
  return facts;
}

/** Sends an empty message. Any response, or any error from a handler, shows that the method exists. */
function isServed({ client }: Rpc, path: string): Promise<boolean> {
  const bytes = (buffer: Buffer): Buffer => buffer;
  const call = client.makeBidiStreamRequest(path, bytes, bytes, { deadline: Date.now() + LIMIT_MS });
  return new Promise((done) => {
    call.on('data', () => {
      done(true);
      call.cancel();
    });
    call.on('error', () => undefined);
    call.on('status', ({ code }: { code: status }) => {
      done(![status.UNIMPLEMENTED, status.UNAVAILABLE, status.DEADLINE_EXCEEDED].includes(code));
    });
    call.end(Buffer.alloc(0));
  });
}

async function routes(settings: NodeSettings): Promise<string[]> {
  const facts: string[] = [];
  for (const path of ['/livez', '/readyz', '/metrics', '/no-such-route'])
    for (const method of ['GET', 'HEAD', 'POST']) {
      const response = await request(settings, path, method);
      const body = await response.text();
      const type = response.headers.get('content-type') ?? '';
      const found = [`status ${response.status}`];
      if (response.ok) found.push(...type.split(/; */).map((part) => `content type has ${part}`));
      if (response.ok && type.includes('json') && body !== '') found.push(...jsonFacts([JSON.parse(body)]));
      facts.push(...found.map((fact) => `${method} ${path}: ${fact}`));
    }
  return facts;
}
