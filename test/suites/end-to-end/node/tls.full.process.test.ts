/**
 * Tests three real nodes with mutual TLS on both ports, using certificates from `fencepost cert`. The tests share the
 * nodes and depend on their order.
 */
import { randomUUID } from 'node:crypto';
import { cp, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import type { Call } from '../../../../src/base/api.js';
import type { RequestId } from '../../../../src/base/ids.js';
import { connect as connectCli } from '../../../../src/cli/connection/connect.js';
import { type Client, connect, type ConnectOptions, type TlsOptions } from '../../../../src/client/index.js';
import type { Reply } from '../../../../src/client/rpc/channel.js';
import { openPipelineChannel } from '../../../../src/client/rpc/pipeline-channel.js';
import { securityOf } from '../../../../src/client/rpc/tls.js';
import { openGrpcChannel } from '../../../../src/client/rpc/unary-channel.js';
import type { ProcessNode } from '../../../../src/testing/processes/nodes.js';
import { run } from '../../../cli/kit.js';
import { acquireOf } from '../../../core/replica/helpers.js';
import { until } from '../../../support/until.js';
import { ProcessCluster } from '../../../support/processes/cluster.js';
import { fencepost } from '../../../support/processes/package.js';

const EVERYBODY = '--node n1=127.0.0.1 --node n2=127.0.0.1 --node n3=127.0.0.1 --client alice --client bob';

let home: string;
let cluster: ProcessCluster;

/** Nodes and clients read `home/live`, which starts as a copy of `home/old`. `home/new` has different CAs. */
const filesOf = (name: string, set = 'live') => ({
  caFile: join(home, 'live', name, 'ca.pem'),
  certFile: join(home, set, name, 'client.pem'),
  keyFile: join(home, set, name, 'client-key.pem'),
});
const flags = (): string =>
  `--endpoints ${cluster.endpoints.join(',')} --ca-file live/bob/ca.pem --cert-file live/bob/client.pem --key-file live/bob/client-key.pem`;
const cli = (line: string) => run(line, undefined, { folder: home, connect: connectCli });
const logged = (node: ProcessNode, text: string | RegExp, from = 0) =>
  until(`${node.name} to log ${String(text)}`, () => new RegExp(text).test(node.log.slice(from)), {
    more: () => cluster.logs(),
  });

function clientOf(options: Partial<ConnectOptions>): Client {
  const client = connect({ endpoints: cluster.endpoints, ...options });
  onTestFinished(() => client.close());
  return client;
}

/** Sends one call over a new connection. It retries a connect timeout, which is safe because nothing was sent. */
async function send(address: string, tls: TlsOptions | undefined, call: Call, open = openGrpcChannel): Promise<Reply> {
  for (;;) {
    const channel = open(address, securityOf(tls));
    const reply = await new Promise<Reply>((done) => channel.send(call, 30_000, done));
    channel.close();
    if (reply.type !== 'noResponse' || !reply.why.startsWith('no connection within')) return reply;
  }
}

/** Waits until all three nodes name the same leader. */
async function roles(): Promise<{ leader: ProcessNode; follower: ProcessNode }> {
  let named: (string | undefined)[] = [];
  const agree = async (): Promise<boolean> => {
    const replies = await Promise.all(
      cluster.endpoints.map((each) => send(each, filesOf('bob'), { type: 'getStatus' })),
    );
    named = replies.map((reply) => (reply.type === 'answer' ? reply.header?.leader : undefined));
    return named.every((name) => name !== undefined && name === named[0]);
  };
  await until('one leader for all', agree, { more: () => cluster.logs() });
  const leader = cluster.nodes.find(({ name }) => name === named[0]);
  const follower = cluster.nodes.find((node) => node !== leader);
  if (leader === undefined || follower === undefined) throw new Error('no leader');
  return { leader, follower };
}

beforeAll(async () => {
  home = await mkdtemp(join(tmpdir(), 'fencepost-tls-'));
  for (const set of ['old', 'new'])
    expect(await cli(`cert --dir ${set} ${EVERYBODY}`)).toMatchObject({ code: 0, err: '' });
  await cp(join(home, 'old'), join(home, 'live'), { recursive: true });
  cluster = await ProcessCluster.create({ config: { auditGrants: true, autoRepair: false } });
  for (const node of cluster.nodes) {
    const file = (name: string): string => join(home, 'live', node.name, `${name}.pem`);
    await cluster.configure(node, {
      clientCertFile: file('server'),
      clientKeyFile: file('server-key'),
      clientCaFile: file('ca'),
      peerCertFile: file('peer'),
      peerKeyFile: file('peer-key'),
      peerCaFile: file('peer-ca'),
    });
    cluster.start(node);
  }
  for (const node of cluster.nodes) await logged(node, '"serving"');
}, 120_000);

afterAll(async () => {
  await cluster[Symbol.asyncDispose]();
  await rm(home, { recursive: true, force: true });
});

describe('a cluster with mutual TLS', () => {
  it.each(['pipelined', 'unary'] as const)('serves a %s client, and its watch', async (transport) => {
    const client = clientOf({ tls: filesOf('alice'), transport });
    const { token } = await client.acquire(transport, {});
    for await (const { revision } of client.observe(transport)) {
      expect(revision).toBeGreaterThanOrEqual(token);
      break;
    }
    const line = new RegExp(`"domain":"${transport}".*"principal":"CN=alice"`);
    await until('the audit line', () => cluster.nodes.some(({ log }) => line.test(log)));
  });

  it('serves the command line, without a warning', async () => {
    expect(await cli(`acquire by-hand ${flags()}`)).toMatchObject({ code: 0 });
    const { stdout, stderr } = await fencepost(`run job ${flags()} -- echo done`.split(' '), { cwd: home }).success();
    expect([stdout, stderr]).toEqual(['done\n', expect.not.stringContaining('Warning')]);
  });

  it.each([
    ['leader', 'calls', openGrpcChannel],
    ['leader', 'pipeline', openPipelineChannel],
    ['follower', 'calls', openGrpcChannel],
    ['follower', 'pipeline', openPipelineChannel],
  ] as const)('binds a lease and its request id to their subject at the %s, over %s', async (role, way, open) => {
    const { clientAddress } = (await roles())[role];
    const as = (name: string, call: Call) => send(clientAddress, filesOf(name), call, open);
    const acquire = acquireOf(`${role}/${way}`, { requestId: randomUUID() as RequestId, ttlMs: 600_000 });
    const reply = await as('alice', acquire);
    if (reply.type !== 'answer' || reply.answer.type !== 'acquire' || reply.answer.outcome.type !== 'granted')
      throw new Error(JSON.stringify(reply));
    const { domain, requestId } = acquire;
    const lease = { domain, token: reply.answer.outcome.lease.token };
    const renew: Call = { type: 'renew', leases: [lease] };
    const release: Call = { type: 'release', lease };
    for (const call of [acquire, release, { type: 'withdraw', domain, requestId } as const])
      expect(await as('bob', call), call.type).toMatchObject({ failure: { reason: 'REQUEST_ID_REUSED' } });
    expect(await as('bob', renew)).toMatchObject({ answer: { results: [{ ended: { reason: 'never_granted' } }] } });
    expect(await as('alice', renew)).toMatchObject({ answer: { results: [{ type: 'live' }] } });
    expect(await as('alice', release)).toMatchObject({ answer: { released: true } });
  });

  it.each([
    ['no TLS', () => undefined, 'a node that requires TLS', 'does not use TLS'],
    [
      'no certificate',
      () => ({ caFile: filesOf('bob').caFile }),
      /requires (a client certificate|TLS)/,
      'presented no certificate',
    ],
    ['a foreign certificate', () => filesOf('bob', 'new'), 'rejects this certificate', 'not from a trusted CA'],
  ])('rejects a client with %s, and both ends report the reason', async (_, tls, why, line) => {
    const { follower } = await roles();
    const reply = await send(follower.clientAddress, tls(), { type: 'getStatus' });
    expect(reply).toEqual({ type: 'noResponse', reached: false, why: expect.stringMatching(why) as string });
    await logged(follower, `"port":"client","remote":"127.0.0.1","reason":"[^"]*${line}`);
  });

  it('keeps serving when a key file is deleted, and reports it in the log and metrics', async () => {
    const { follower } = await roles();
    const key = (set: string): string => join(home, set, follower.name, 'server-key.pem');
    await rm(key('live'));
    await logged(follower, 'clientKeyFile .* cannot be read.*the old certificates remain in use');
    expect(await send(follower.clientAddress, filesOf('bob'), { type: 'getStatus' })).toHaveProperty('answer');
    const metrics = await (await fetch(`http://${follower.httpAddress}/metrics`)).text();
    expect(metrics).toContain('fencepost_certificate_reload_failing{port="client"} 1');
    expect(metrics.match(/^fencepost_certificate_expiry_timestamp_seconds\S+ \d{10}$/gm)).toHaveLength(4);
    await cp(key('old'), key('live'));
    await logged(follower, 'certificates reloaded');
  });

  it('rotates its CAs and every certificate while a holder keeps its lease', async () => {
    const client = clientOf({ tls: filesOf('alice') });
    const lease = await client.acquire('rotation', { ttlMs: 60_000 });
    const put = async (name: string, files: readonly string[], sets: readonly string[]): Promise<void> => {
      for (const file of files) {
        const texts = await Promise.all(sets.map((set) => readFile(join(home, set, name, `${file}.pem`), 'utf8')));
        await writeFile(join(home, 'live', name, `${file}.pem`), texts.join(''));
      }
    };
    const step = async (ofNodes: readonly string[], ofClients: readonly string[], sets: readonly string[]) => {
      for (const name of ['alice', 'bob']) await put(name, ofClients, sets);
      await Promise.all(
        cluster.nodes.map(async (node) => {
          const from = node.log.length;
          await put(node.name, ofNodes, sets);
          for (const port of ['client', 'peer']) await logged(node, `"port":"${port}".*certificates reloaded`, from);
        }),
      );
      return await roles();
    };
    await step(['ca', 'peer-ca'], ['ca'], ['old', 'new']);
    await step(['server', 'server-key', 'peer', 'peer-key'], ['client', 'client-key'], ['new']);
    const { leader, follower } = await step(['ca', 'peer-ca'], ['ca'], ['new']);
    expect(await send(follower.clientAddress, filesOf('bob', 'old'), { type: 'getStatus' })).toMatchObject({
      type: 'noResponse',
    });

    // The restart forces new connections from the holder, and from a process that has only seen the new files.
    cluster.signal(leader, 'SIGTERM');
    expect(await leader.exited).toBe(0);
    cluster.start(leader);
    await logged(leader, '"serving"');
    expect(await client.verify(lease.domain, lease.token)).toMatchObject({ current: true });
    expect(lease.isHeld()).toBe(true);
    await lease.release();
  });

  it('does not start a node with bad certificate files, and admits a member with a new disk', async () => {
    const { follower: node } = await roles();
    await cluster.kill(node);
    cluster.start(node, '--client-key-file', join(home, 'none.pem'), '--peer-cert-file', filesOf('bob').certFile);
    expect(await node.exited).toBe(2);
    await logged(node, /5 problems.*clientKeyFile .*none.pem\) cannot be read.*does not name node/s);
    await cluster.wipe(node);
    cluster.start(node);
    await logged(node, 'fencepost member replace');
    expect(await cli(`member replace ${node.name} ${flags()}`)).toMatchObject({ code: 0 });
    await logged(node, '"serving"');
  });
});
