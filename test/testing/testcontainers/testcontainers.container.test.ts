/** Tests `fencepost/testcontainers` as a user's tests would use it. `attack.container.test.ts` runs it on an internal network. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { connect } from 'fencepost';
import { FencepostContainer } from 'fencepost/testcontainers';
import { Network } from 'testcontainers';
import { beforeEach, describe, expect, it } from 'vitest';
import { freePorts } from '../../../src/testing/processes/ports.js';
import { post } from '../../server/api/http/kit.js';
import { blocksIn, UserProject } from '../../support/snippets.js';
import { buildImage, docker, ENGINE_MISSING, IMAGE, RUN } from '../../suites/deploy/docker/engine.js';

const NAME = `${RUN}-module`;
const NODES = ['n1', 'n2', 'n3'];
const GET = '/fencepost.v1.LeaseService/Get';
const FULL = { tags: ['full'] };

function container(): FencepostContainer {
  return new FencepostContainer(IMAGE).withName(NAME);
}

/** Lists the engine's containers, networks and volumes. */
async function resources(): Promise<string[]> {
  const lists = [docker('ps', '-aq'), docker('network', 'ls', '-q'), docker('volume', 'ls', '-q')];
  return (await Promise.all(lists)).join('\n').split('\n').sort();
}

it('rejects bad arguments before it needs an engine', async () => {
  for (const image of ['', undefined] as string[])
    expect(() => new FencepostContainer(image)).toThrow('name of an image');
  for (const count of [0, 2, 5, NaN]) expect(() => container().withNodes(count)).toThrow(`1 or 3, not ${count}`);
  await expect(container().withReuse().start()).rejects.toThrow('Remove withReuse()');
  await expect(container().withNetworkMode('none').start()).rejects.toThrow('Use withNetwork()');
});

describe('leaving nothing behind, the module', () => {
  beforeEach(async (context) => {
    if (ENGINE_MISSING !== undefined) context.skip(ENGINE_MISSING);
    await buildImage();
    const before = await resources();
    return async () => {
      expect(await resources()).toEqual(before);
    };
  });

  it('serves the host from one node, until that is killed', async () => {
    await using cluster = await container().start();
    await using client = connect({ endpoints: cluster.getEndpoints() });
    const lease = await client.acquire('orders');
    const { json } = await post(`http://${cluster.getApiEndpoints().join()}${GET}`, { domain: 'orders' });
    expect(json).toHaveProperty('domain.lease.token', String(lease.token));
    await lease.release();
    expect(await docker('port', cluster.getId())).toMatch(/^(\S+ -> 127\.0\.0\.1:\d+\n?){2}$/);
    expect(() => cluster.getContainer('n2')).toThrow("no node 'n2'. Its nodes are: n1.");

    expect(await cluster.killLeader()).toBe('n1');
    await expect(cluster.leader()).rejects.toThrow('No leader can be elected without n1');
    await expect(cluster.restart('n2')).rejects.toThrow("no node 'n2'");
    await cluster.stop();
    await expect(cluster.restart('n1')).rejects.toThrow('was stopped');
    await expect(cluster.killLeader()).rejects.toThrow('was stopped');
  });

  async function keepsLeaseThrough(rounds: number): Promise<void> {
    await using cluster = await container().withNodes(3).start();
    const endpoints = [cluster.getEndpoints(), cluster.getApiEndpoints()];
    await using client = connect({ endpoints: cluster.getEndpoints() });
    const lease = await client.acquire('orders');
    for (let round = 1; round <= rounds; round++) {
      const killed = await cluster.killLeader();
      await cluster.restart(killed);
      expect(await cluster.getContainer(killed).exec(['fencepost-probe', '/readyz'])).toHaveProperty('exitCode', 0);
      expect([cluster.getEndpoints(), cluster.getApiEndpoints()]).toEqual(endpoints);
      expect((await client.get('orders')).lease?.token, `round ${round}`).toBe(lease.token);
    }
    expect(lease.signal.reason).toBeUndefined();
    await lease.release();
  }

  it('keeps a lease while the leader is killed and restarted twice', () => keepsLeaseThrough(2));

  it('keeps a lease while the leader is killed and restarted twenty times', FULL, () => keepsLeaseThrough(20));

  it('restarts a dead cluster one node at a time, and then a running node', FULL, async () => {
    await using cluster = await container().withNodes(3).start();
    await using client = connect({ endpoints: cluster.getEndpoints() });
    const lease = await client.acquire('orders', { ttlMs: 300_000 });
    await docker('kill', ...NODES.map((id) => cluster.getContainer(id).getId()));
    for (const id of [...NODES, 'n1']) await cluster.restart(id);
    expect((await client.get('orders')).lease?.token).toBe(lease.token);
  });

  it('chooses other ports if one is taken', FULL, async () => {
    await using occupant = createServer();
    /** Takes the client port of the first attempt, between its choice and the container's start. */
    class Unlucky extends FencepostContainer {
      protected override async beforeContainerCreated(): Promise<void> {
        if (occupant.listening) return;
        const bindings = this.hostConfig.PortBindings as Record<string, { HostPort: string }[]>;
        await once(occupant.listen(Number(bindings['7101/tcp']?.[0]?.HostPort), '127.0.0.1'), 'listening');
      }
    }
    await using cluster = await new Unlucky(IMAGE).withName(NAME).start();
    expect(occupant.listening).toBe(true);
    expect(await cluster.leader()).toBe('n1');
  });

  it("serves the host and a user's network from three nodes, which can be killed and restarted", FULL, async () => {
    await using network = await new Network({ nextUuid: () => NAME }).start();
    await using cluster = await container().withNodes(3).withNetwork(network).withNetworkAliases('locks').start();
    const application = ['run', '--rm', `--name=${NAME}-application`, `--network=${NAME}`, '--dns=127.0.0.1'];
    const endpoints = cluster.getNetworkEndpoints().join();
    await docker(...application, IMAGE, 'acquire', 'orders', '--ttl-ms', '300000', '--endpoints', endpoints);
    const request = { method: 'POST', headers: { 'content-type': 'application/json' }, body: '{"domain":"orders"}' };
    const script = `for (const address of process.argv.slice(1))
      fetch('http://' + address + '${GET}', ${JSON.stringify(request)}).then(({ status }) => console.log(status));`;
    const apis = [...cluster.getNetworkApiEndpoints(), 'locks:7401'];
    expect(await docker(...application, '--entrypoint=node', IMAGE, '-e', script, ...apis)).toBe('200\n200\n200\n200');

    const killed = await cluster.killLeader();
    const leader = await cluster.leader();
    expect(leader).not.toBe(killed);
    await using client = connect({ endpoints: cluster.getEndpoints() });
    // A leader hint is a node id, so it must lead to one of the host's endpoints.
    const statuses = (await client.status()).map((each) => each.type === 'answered' && each.status);
    expect(statuses).toMatchObject(NODES.map((node) => node !== killed && { node, leader }));

    await cluster.getContainer(leader).stop();
    await expect(cluster.leader()).rejects.toThrow('No leader can be elected');
    await cluster.getContainer(killed).restart();
    expect(await cluster.leader()).not.toBe(leader);
    expect((await client.get('orders')).lease).toBeDefined();
  });

  it('runs the example of the manual', FULL, async () => {
    const blocks = blocksIn(readFileSync('docs/test-your-application.md', 'utf8'), 'ts');
    const example = blocks.find((block) => block.includes('fencepost/testcontainers')) ?? '';
    const code = example.replace(`Container('fencepost')`, `Container('${IMAGE}').withName('${NAME}')`);
    expect(code).toContain(IMAGE);
    await using project = await UserProject.create();
    expect(await project.typeErrors([code])).toEqual([[]]);
    expect(await project.run({ language: 'ts', code })).toMatch(/^killed n[123]\ntrue\n$/);
  });

  it('says how to get a missing image', async () => {
    // The registry is a closed local port, so the pull asks no other machine.
    const image = `127.0.0.1:${(await freePorts(1)).join()}/fencepost:missing`;
    await expect(new FencepostContainer(image).start()).rejects.toThrow(/fencepost:missing is missing.*npm run image/);
  });

  it('reports the log of a node that exits', async () => {
    const start = container().withEnvironment({ FENCEPOST_DRAIN_MS: 'soon' }).start();
    await expect(start).rejects.toThrow(/n1 exited with code \d+.*FENCEPOST_DRAIN_MS/s);
  });

  it('names the nodes that are not ready in time', FULL, async () => {
    const start = container().withEnvironment({ FENCEPOST_FORM_DELAY: '1h' }).withStartupTimeout(1).start();
    await expect(start).rejects.toThrow(/ready after 1 ms.*\nn1: /);
  });

  it("fails if a node's name is taken, and keeps the container that has it", FULL, async () => {
    const other = await docker('create', `--name=${NAME}-n2`, IMAGE);
    await expect(container().withNodes(3).start()).rejects.toThrow(/did not start.*already in use/);
    await docker('rm', '--volumes', other);
  });
});
