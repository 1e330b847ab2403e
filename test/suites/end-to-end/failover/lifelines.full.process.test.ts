/**
 * Plays the table of docs/guides/takeover.md on direct connections and behind a sidecar. test/suites/end-to-end/proxies
 * has the shared proxies. Only a lifeline can end these leases.
 */
import { createHash, randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { Domain, NodeId } from '../../../../src/base/ids.js';
import type { ProcessNode } from '../../../../src/testing/processes/nodes.js';
import { Nginx, nginxMissing, siteFor } from '../../../support/third-party/nginx.js';
import { samplesOf } from '../../../support/samples.js';
import { until } from '../../../support/until.js';
import { Adapter, granted, type HeldLease, type Pending } from '../../clients/conformance/adapter.js';
import { buildAdapter, goMissing } from '../../clients/go/toolchain.js';
import { ProcessCluster } from '../../../support/processes/cluster.js';
import { ROOT } from '../../../support/processes/package.js';

const GRACE_MS = 1_000;
const domain = 'job' as Domain;
const TERMS = { domain, ttlMs: 3_600_000, waitMs: 3_600_000, crashGraceMs: GRACE_MS };
const TYPESCRIPT = [process.execPath, join(ROOT, 'test/suites/clients/conformance/typescript-adapter.mjs'), ROOT];

/** A holder and a standby, which reach a cluster in the same way. */
class Pair {
  readonly owned: AsyncDisposable[] = [];
  cluster!: ProcessCluster;
  nginx: Nginx | undefined;
  endpoints: readonly string[] = [];
  holder!: Adapter;
  lease!: HeldLease;
  standby!: Adapter;
  #waiting!: Pending;
  #command = TYPESCRIPT;

  async start(isGo: boolean, proxied: boolean): Promise<void> {
    if (isGo) this.#command = [this.#own(await buildAdapter()).path];
    this.cluster = this.#own(await ProcessCluster.started());
    const direct = this.cluster.endpoints;
    if (proxied) this.nginx = this.#own(await Nginx.start(direct.map((address) => siteFor(address, false))));
    this.endpoints = this.nginx?.addresses ?? direct;
    await this.addStandby();
    await this.expectHandoff();
  }

  async addStandby(): Promise<void> {
    this.standby = this.#own(await Adapter.start(this.#command, this.endpoints, {}));
    this.#waiting = this.standby.send('acquire', TERMS);
  }

  /** Waits until the standby holds the lease, and starts another standby. Returns the node with the holder's lifeline. */
  async expectHandoff(): Promise<ProcessNode> {
    [this.holder, this.lease] = [this.standby, await granted(this.#waiting)];
    const [node = expect.unreachable()] = await this.untilLifelines(1);
    await this.addStandby();
    await this.untilLifelines(2);
    return node;
  }

  /** A wrong expiry would come within this wait, which also outlasts a pardon. */
  async expectKept(): Promise<void> {
    await sleep(2.5 * GRACE_MS);
    expect(await this.token()).toBe(this.lease.token);
  }

  async token(): Promise<bigint> {
    const call = { type: 'get', domain, freshness: 'linearizable' } as const;
    return BigInt(
      (await this.cluster.callUntilSuccess(await this.cluster.untilLeader(), call)).answer.lease?.token ?? 0,
    );
  }

  /** Returns the node of each open lifeline. */
  untilLifelines(count: number): Promise<ProcessNode[]> {
    const at = async (node: ProcessNode): Promise<ProcessNode[]> => {
      const text = await fetch(`http://${node.httpAddress}/metrics`).then(
        (response) => response.text(),
        () => '',
      );
      return Array<ProcessNode>(samplesOf(text)['rpc_streams{method="Lifeline"}'] ?? 0).fill(node);
    };
    return until(
      `${count} lifelines`,
      async () => {
        const nodes = (await Promise.all(this.cluster.nodes.map(at))).flat();
        return nodes.length === count && nodes;
      },
      { everyMs: 200 },
    );
  }

  async restart(node: ProcessNode, signal: NodeJS.Signals): Promise<void> {
    this.cluster.signal(node, signal);
    await node.exited;
    this.cluster.start(node);
    await this.cluster.untilAllServe();
  }

  /** Pauses the holder for the fault, and for longer than a grace after it. */
  async expectKeptWhilePaused(fault: () => Promise<unknown>): Promise<void> {
    await this.untilLifelines(2);
    this.holder.signal('SIGSTOP');
    await fault();
    await this.expectKept();
    this.holder.signal('SIGCONT');
    await this.untilLifelines(2);
    await this.expectKept();
  }

  #own<T extends AsyncDisposable>(each: T): T {
    this.owned.unshift(each);
    return each;
  }
}

function pairOfSuite(isGo: boolean, proxied: boolean): Pair {
  const pair = new Pair();
  beforeAll(() => pair.start(isGo, proxied));
  afterAll(async () => {
    for (const each of pair.owned) await each[Symbol.asyncDispose]();
  });
  return pair;
}

describe.concurrent.each([
  { name: 'TypeScript', isGo: false },
  { name: 'Go', isGo: true },
])('$name', ({ isGo }) => {
  const missing = isGo ? goMissing : undefined;
  describe.skipIf(missing)(missing ?? 'the lease', { concurrent: false }, () => {
    const pair = pairOfSuite(isGo, false);

    it.each(['SIGKILL', 'SIGTERM'] as const)('stays through %s of each node, also in a pause', async (signal) => {
      const restartAll = async () => {
        for (const node of pair.cluster.nodes) await pair.restart(node, signal);
      };
      await restartAll();
      await pair.expectKept();
      await pair.expectKeptWhilePaused(restartAll);
    });

    it('stays while the leader is frozen for 3 s', async () => {
      const leader = await pair.cluster.untilLeader();
      pair.cluster.signal(leader, 'SIGSTOP');
      await sleep(3_000);
      pair.cluster.signal(leader, 'SIGCONT');
      await pair.expectKept();
    });

    it("stays through a pause that outlasts the node's keepalive", () =>
      pair.expectKeptWhilePaused(() => sleep(20_000)));

    it('passes on if the holder is killed together with the leader', async () => {
      const used = await pair.untilLifelines(2);
      const leader = pair.cluster.nodes.find((node) => !used.includes(node)) ?? expect.unreachable();
      await pair.cluster.callUntilSuccess(leader, { type: 'transferLeadership', to: leader.name as NodeId });
      await Promise.all([pair.cluster.kill(leader), pair.holder.kill()]);
      await pair.restart(leader, 'SIGKILL');
      await pair.expectHandoff();
      await pair.expectKept();
    });

    it('passes on if the holder is killed, but waits for the TTL if its own node dies too', async () => {
      await pair.holder.kill();
      const node = await pair.expectHandoff();
      pair.holder.signal('SIGSTOP');
      await pair.cluster.kill(node);
      await pair.holder.kill();
      await pair.expectKept();
    });
  });
});

describe.skipIf(nginxMissing).concurrent(nginxMissing ?? 'the lease', () => {
  const pair = pairOfSuite(false, true);

  it("ends while the holder's own sidecar is down, and the holder then learns that", async () => {
    // A worker on another host would have the same endpoints, and a sidecar of its own.
    const route = createHash('sha256').update(pair.endpoints.toSorted().join()).digest('hex');
    const neighbour = await fetch(`http://${pair.cluster.node().apiAddress}/fencepost.v1.LeaseService/Lifeline`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ id: randomUUID(), number: 1, route }),
    });
    await pair.nginx?.kill();
    await until('the expiry', async () => (await pair.token()) !== pair.lease.token);
    await neighbour.body?.cancel();
    await pair.nginx?.restart();
    await until('the loss', () => pair.holder.reportedLoss(pair.lease));
    await pair.holder.kill();
    await pair.expectHandoff();
    await pair.expectKept();
  });
});
