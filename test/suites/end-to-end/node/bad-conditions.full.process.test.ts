import { randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { cp, mkdir, rm } from 'node:fs/promises';
import { createServer } from 'node:net';
import { join } from 'node:path';
import type { ServiceError } from '@grpc/grpc-js';
import { describe, expect, it } from 'vitest';
import type { Call } from '../../../../src/base/api.js';
import type { Domain } from '../../../../src/base/ids.js';
import { freePorts } from '../../../../src/testing/processes/ports.js';
import type { ProcessNode } from '../../../../src/testing/processes/nodes.js';
import { until } from '../../../support/until.js';
import { acquireOf } from '../../../support/processes/calls.js';
import { execute } from '../../../support/processes/child.js';
import { ProcessCluster } from '../../../support/processes/cluster.js';
import { fencepost } from '../../../support/processes/package.js';

const UNAVAILABLE = 14;
const RESOURCE_EXHAUSTED = 8;
const INVALID_ARGUMENT = 3;

async function errorOf(
  cluster: ProcessCluster,
  node: ProcessNode,
  call: Call,
  timeoutMs?: number,
): Promise<ServiceError> {
  try {
    await cluster.call(node, call, timeoutMs);
  } catch (error) {
    return error as ServiceError;
  }
  throw new Error('the call should have failed');
}

async function grantedAt(cluster: ProcessCluster, node: ProcessNode, domain: string): Promise<number> {
  const { answer } = await cluster.call(node, acquireOf(domain), 20_000);
  if (answer.outcome.type !== 'granted') throw new Error(`not granted: ${JSON.stringify(answer.outcome)}`);
  return answer.outcome.lease.token;
}

describe('a cluster of three', () => {
  it('grants with two nodes, and with one node rejects an acquire before its deadline', async () => {
    await using cluster = await ProcessCluster.started();
    const [one, two, three] = cluster.nodes;
    if (one === undefined || two === undefined || three === undefined) throw new Error('three nodes expected');
    await cluster.kill(three);
    await cluster.untilLeader();
    expect(await grantedAt(cluster, one, 'with-two')).toBeGreaterThan(0);
    await cluster.kill(two);
    for (const timeoutMs of [1_500, 6_000]) {
      const sentAt = Date.now();
      const error = await errorOf(cluster, one, acquireOf('with-one'), timeoutMs);
      expect(error.code, error.message).toBe(UNAVAILABLE);
      expect(Date.now() - sentAt).toBeLessThan(timeoutMs);
      expect(error.metadata.get('fencepost-reason')).toEqual(['NO_LEADER']);
      expect(error.metadata.get('fencepost-outcome')).toHaveLength(1);
      expect(Number(error.metadata.get('retry-delay-ms')[0])).toBeGreaterThan(0);
    }
    cluster.start(two);
    await cluster.untilLeader();
    // The cluster grants again. A rejected attempt with an unknown outcome can hold its domain for one TTL at most.
    expect(await grantedAt(cluster, one, 'after')).toBeGreaterThan(0);
  });
});

describe('with a bad data directory', () => {
  it('a node exits and names the problem: wrong node, wrong cluster or missing file', async () => {
    await using cluster = await ProcessCluster.started({ config: { autoRepair: false } });
    const [one, two, three] = cluster.nodes;
    if (one === undefined || two === undefined || three === undefined) throw new Error('three nodes expected');
    await cluster.kill(one, two, three);
    await rm(one.dataDir, { recursive: true });
    await cp(two.dataDir, one.dataDir, { recursive: true });
    cluster.start(one);
    expect(await one.exited).toBe(1);
    expect(one.log).toContain('belongs to node \\"n2\\"');
    await cluster.configure(two, { cluster: 'other' });
    cluster.start(two);
    expect(await two.exited).toBe(1);
    expect(two.log).toContain('belongs to cluster \\"test\\"');
    await rm(join(three.dataDir, 'database', 'CURRENT'));
    cluster.start(three);
    expect(await three.exited).toBe(1);
    expect(three.log).toMatch(/CURRENT: is missing/);
  });

  it('a second process on a copy of a directory raises an alarm, and the first keeps serving', async () => {
    await using cluster = await ProcessCluster.started();
    const [one, ...others] = cluster.nodes;
    if (one === undefined) throw new Error('nodes expected');
    await cluster.kill(one);
    const [clientAddress = '', peerAddress = ''] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
    const unused = { httpAddress: 'none', apiAddress: 'none' };
    const clone = { ...one, dataDir: `${one.dataDir}-copy`, clientAddress, peerAddress, ...unused };
    await cp(one.dataDir, clone.dataDir, { recursive: true });
    cluster.start(one);
    await cluster.untilAllServe();
    // A member treats the process that it admitted first as the original.
    await until('both others have admitted the first', () =>
      others.every(({ name }) => new RegExp(`"peer":"${name}".*connected to a peer`).test(one.log)),
    );
    await cluster.configure(clone);
    cluster.start(clone);
    try {
      const alarm = 'two processes run with the data directory';
      await until('a member raises the alarm', () => others.some(({ log }) => log.includes(alarm)));
      // The rejected process logs the reason. The original is replaced only if it stalls for half a second.
      const stalled = (): boolean => one.log.includes('unresponsive, and replaced by a newer process');
      await until('the copy is refused', () => clone.log.includes(alarm) || stalled());
      expect(one.log.includes(alarm) && !stalled(), one.log).toBe(false);
      const { answer } = await cluster.callUntilSuccess(one, acquireOf('beside-a-clone'));
      expect(answer.outcome.type).toBe('granted');
    } finally {
      await cluster.kill(clone);
    }
  });

  it('the directory of a running member cannot be opened by a second process', async () => {
    await using cluster = await ProcessCluster.started();
    const one = cluster.node();
    await using second = fencepost(['start', '--config', await configBeside(cluster, one)]);
    const { stderr, code } = await second.result();
    expect(code, stderr).toBe(1);
    expect(stderr).toMatch(/LOCK|in use|open in another process/i);
  });
});

const FAKETIME = ['x86_64', 'aarch64']
  .map((machine) => `/usr/lib/${machine}-linux-gnu/faketime/libfaketime.so.1`)
  .find((path) => existsSync(path));

describe('clock skew', () => {
  it.skipIf(FAKETIME === undefined)(
    'of a minute prevents the bootstrap, and the log gives its size (needs libfaketime)',
    async () => {
      const behind = { LD_PRELOAD: FAKETIME ?? '', FAKETIME: '-60', FAKETIME_DONT_FAKE_MONOTONIC: '1' };
      await using cluster = await ProcessCluster.create({ environment: { n2: behind } });
      for (const node of cluster.nodes) cluster.start(node);
      const [one, two, three] = cluster.nodes;
      if (one === undefined || two === undefined || three === undefined) throw new Error('three nodes expected');
      expect(await two.exited, two.log).toBe(1);
      // A node that reaches the slow clock also exits. A node that starts later finds no peer and waits.
      expect(await Promise.race([one.exited, three.exited])).toBe(1);
      const refusal = /wall clocks of n\d and this node are (59|60|61) s apart/;
      expect(two.log).toMatch(refusal);
      expect(one.log + three.log).toMatch(refusal);
      for (const { log } of cluster.nodes) expect(log).not.toContain('started as a cluster member');
    },
  );
});

describe('on invalid usage, a node', () => {
  it('names all ports that are in use, and exits with 2', async () => {
    await using cluster = await ProcessCluster.create({ nodes: 1 });
    const node = cluster.node();
    const blockers = await Promise.all([node.clientAddress, node.peerAddress, node.httpAddress].map(listenOn));
    cluster.start(node);
    expect(await node.exited).toBe(2);
    expect(node.log).toContain(node.clientAddress);
    expect(node.log).toContain(node.peerAddress);
    expect(node.log).toContain(`${node.httpAddress} is in use`);
    expect(node.log).toContain('3 problems:');
    for (const blocker of blockers) blocker.close();
  });

  it('rejects a request and names every invalid field with its limit', async () => {
    await using cluster = await ProcessCluster.started({ nodes: 1 });
    const node = cluster.node();
    const error = await errorOf(cluster, node, acquireOf('a//b', { ttlMs: 10, holder: 'x'.repeat(256) }));
    expect(error.code).toBe(INVALID_ARGUMENT);
    for (const part of ['domain', 'ttl_ms', '3000', 'holder', '255'])
      expect(error.details.replaceAll(/[\s ](?=\d{3})/g, '')).toContain(part);
    const leases = Array.from({ length: 1_001 }, () => ({ domain: 'd' as Domain, token: 5 as never }));
    expect((await errorOf(cluster, node, { type: 'renew', leases })).details).toMatch(/leases.*1.?000/);
  });
});

describe('on a full disk', () => {
  it('new leases are rejected only while below the floor, and renewals and releases still work', async () => {
    await using cluster = await ProcessCluster.started();
    const leader = await cluster.untilLeader();
    const token = await grantedAt(cluster, leader, 'before');
    await restartAll(cluster, { diskFloorBytes: Number.MAX_SAFE_INTEGER });
    const one = cluster.node();
    await until('the refusal', async () => isExhausted(await errorOf(cluster, one, acquireOf(randomUUID()))));
    const error = await errorOf(cluster, one, acquireOf('refused'));
    expect(error.metadata.get('fencepost-reason')).toEqual(['DISK_FULL']);
    const lease = { domain: 'before' as Domain, token: token as never };
    expect((await cluster.call(one, { type: 'renew', leases: [lease] })).answer.results[0]?.type).toBe('live');
    expect((await cluster.call(one, { type: 'release', lease })).answer.released).toBe(true);
    await restartAll(cluster, {});
    expect(await grantedAt(cluster, one, 'refused')).toBeGreaterThan(0);
  });

  it.skipIf(process.getuid?.() !== 0)(
    'a failed write ends the process with 74, and nothing acknowledged is lost (needs root: mounts a small disk)',
    async () => {
      await using cluster = await ProcessCluster.create();
      const [, , victim] = cluster.nodes;
      if (victim === undefined) throw new Error('three nodes expected');
      await mkdir(victim.dataDir);
      await execute('mount', ['-t', 'tmpfs', '-o', 'size=2m', 'tmpfs', victim.dataDir]);
      try {
        for (const node of cluster.nodes) cluster.start(node);
        await cluster.untilLeader();
        const entry = cluster.other(victim);
        const tokens = new Map<Domain, number>();
        const fill = [['k', 'x'.repeat(4_000)]] as const;
        while (victim.child !== undefined && tokens.size < 5_000) {
          const domain = `fill/${tokens.size}` as Domain;
          const { answer } = await cluster.call(entry, acquireOf(domain, { metadata: fill }), 20_000);
          if (answer.outcome.type === 'granted') tokens.set(domain, answer.outcome.lease.token);
        }
        expect(await victim.exited, victim.log).toBe(74);
        expect(victim.log).toContain('a write to the disk failed');
        const leases = [...tokens].map(([domain, token]) => ({ domain, token: token as never })).slice(-1_000);
        const { answer } = await cluster.call(entry, { type: 'renew', leases });
        expect(answer.results.every(({ type }) => type === 'live')).toBe(true);
        // With free space again, the node restarts and catches up.
        await execute('mount', ['-o', 'remount,size=200m', victim.dataDir]);
        cluster.start(victim);
        await until('the member to be back', async () => {
          const hashes = await Promise.all([hashOf(cluster, entry), hashOf(cluster, victim)]);
          return hashes[0] !== undefined && hashes[0] === hashes[1];
        });
      } finally {
        await cluster.kill(victim);
        await execute('umount', [victim.dataDir]);
      }
    },
  );
});

function isExhausted({ code }: { readonly code: number }): boolean {
  return code === RESOURCE_EXHAUSTED;
}

/** Stops all nodes and starts them with `more` in their configuration. */
async function restartAll(cluster: ProcessCluster, more: Readonly<Record<string, unknown>>): Promise<void> {
  await cluster.kill(...cluster.nodes);
  for (const node of cluster.nodes) {
    await cluster.configure(node, more);
    cluster.start(node);
  }
  await cluster.untilLeader();
}

/** Returns a node's state hash, or undefined if the call fails. */
async function hashOf(cluster: ProcessCluster, node: ProcessNode): Promise<string | undefined> {
  try {
    return (await cluster.call(node, { type: 'getStateHash' })).answer.hash;
  } catch {
    return undefined;
  }
}

/** A configuration for the same directory on other ports. */
async function configBeside(cluster: ProcessCluster, node: ProcessNode): Promise<string> {
  const [client, peer] = await freePorts(2);
  await cluster.configure(node, {
    clientAddress: `127.0.0.1:${client ?? 0}`,
    peerAddress: `127.0.0.1:${peer ?? 0}`,
    httpAddress: 'none',
  });
  return join(node.dataDir, '..', `${node.name}.json`);
}

function listenOn(address: string): Promise<ReturnType<typeof createServer>> {
  return new Promise((done) => {
    const server = createServer();
    server.listen(Number(address.split(':')[1]), '127.0.0.1', () => {
      done(server);
    });
  });
}
