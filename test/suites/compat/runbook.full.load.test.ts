/**
 * The life of a cluster as docs/operations describes it: an upgrade from the last release, a backup, the loss of all
 * machines, a restore, and a rollback to copied directories. Workers write to a guarded table throughout.
 */
import { cp, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type * as fencepost from 'fencepost';
import type * as guard from 'fencepost/guard/postgres';
import { expect, test } from 'vitest';
import { BASELINE_CLUSTER_VERSION } from '../../../src/base/cluster-version.js';
import type { ProcessNode } from '../../../src/testing/processes/nodes.js';
import { FencedDatabase } from '../../guard/postgres/database.js';
import { execute } from '../../support/processes/child.js';
import { ProcessCluster } from '../../support/processes/cluster.js';
import { commandOf } from '../../support/processes/package.js';
import { POSTGRES } from '../../support/third-party/postgres.js';
import { until } from '../../support/until.js';
import { type Build, CURRENT } from './build.js';
import { buildRelease } from './history.js';
import { connectWith } from './load.js';
import { LAST_RELEASE } from './releases.js';

const TTL_MS = 3_000;
const [KIND] = POSTGRES;
const GUARD = CURRENT.load('fencepost/guard/postgres') as typeof guard;

type Lease = guard.FencedLease & { readonly holder: string };

/** The guarded table, and the clients that compete for writing to it. */
class Ledger implements AsyncDisposable {
  /** The rejections of holders whose lease was granted after the last loss of data, and still held. */
  readonly wronglyRejected: string[] = [];
  /** The number of writes by each worker. */
  readonly writes = new Map<string, number>();
  /** Counts the losses of data. A lease from an earlier era may be forgotten without its holder's knowledge. */
  era = 0;
  readonly #fence;
  readonly #clients: fencepost.Client[] = [];
  readonly #loops: Promise<void>[] = [];
  #stopping = false;

  constructor(db: FencedDatabase) {
    this.#fence = GUARD.postgresFence(db.pool, { limitMs: 60_000 });
  }

  /** Appends a row. Returns the outcome. */
  async write({ domain, token, cluster, incarnation, holder }: Lease): Promise<string> {
    const sql = 'insert into ledger (domain, token, holder) values ($1, $2, $3)';
    try {
      await this.#fence.fenced({ domain, token, cluster, incarnation }, (tx) =>
        tx.query(sql, [domain, String(token), holder]),
      );
      return 'applied';
    } catch (error) {
      if (GUARD.isStale(error)) return 'stale';
      throw error;
    }
  }

  addWorker(holder: string, build: Build, endpoints: readonly string[]): void {
    const client = connectWith(build, { endpoints, holder });
    this.#clients.push(client);
    this.writes.set(holder, 0);
    this.#loops.push(this.#work(holder, client));
  }

  async #work(holder: string, client: fencepost.Client): Promise<void> {
    while (!this.#stopping) {
      const { era } = this;
      // Calls fail while the cluster is down or frozen, and a worker then simply tries again.
      const lease = await client.acquire('orders', { ttlMs: TTL_MS, waitMs: 1_000 }).catch(() => sleep(50));
      if (lease === undefined) continue;
      const status = await this.write(lease);
      if (status === 'applied') this.writes.set(holder, (this.writes.get(holder) ?? 0) + 1);
      else if (era === this.era && lease.isHeld()) this.wronglyRejected.push(`${holder} ${lease.token} ${status}`);
      await lease.release().catch(() => undefined);
    }
  }

  /** Waits until every worker has written a few more rows. */
  async untilProgress(when: string): Promise<void> {
    const before = new Map(this.writes);
    await until(`writes ${when}`, () =>
      [...before].every(([name, count]) => (this.writes.get(name) ?? 0) >= count + 5),
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stopping = true;
    await Promise.all(this.#clients.map((client) => client.close()));
    await Promise.all(this.#loops);
  }
}

test(
  'a guarded table stays right through an upgrade, a restore and a rollback',
  { timeout: 900_000 },
  async (context) => {
    if (KIND?.bin === undefined) return context.skip(KIND?.name);
    const old = await buildRelease(LAST_RELEASE, context);
    await using db = await FencedDatabase.start(KIND);
    await db.pool.query('create table ledger (id bigserial, domain text, token bigint, holder text)');
    // The operator has once held the cluster back, to keep a downgrade possible.
    await using cluster = await ProcessCluster.started({ package: old.root, config: { maxClusterVersion: 7 } });
    const { nodes } = cluster;
    const endpoints = nodes.map(({ clientAddress }) => clientAddress);
    await using ledger = new Ledger(db);
    ledger.addWorker('old', old, endpoints);
    ledger.addWorker('new', CURRENT, endpoints);

    const fencepost = async (...args: string[]) => {
      const env = { FENCEPOST_ENDPOINTS: endpoints.join() };
      return (await execute(process.execPath, [commandOf(CURRENT.root), ...args], { env })).stdout;
    };
    const untilHealthy = () =>
      until('health', () => fencepost('health').then(Boolean, () => false), { more: () => cluster.logs() });
    const restart = async (node: ProcessNode, root: string) => {
      cluster.signal(node, 'SIGTERM');
      expect(await node.exited, node.log).toBe(0);
      node.package = root;
      cluster.start(node);
      await untilHealthy();
      await ledger.untilProgress(`after the restart of ${node.name}`);
    };
    /** A new client has seen no revision, so only the cluster can keep its token above the earlier ones. */
    const writeAsNewClient = async (holder: string): Promise<Lease> => {
      await using client = connectWith(CURRENT, { endpoints, holder });
      const lease = await client.acquire('invoices', { ttlMs: TTL_MS, waitMs: 60_000 });
      expect(await ledger.write(lease), holder).toBe('applied');
      return lease;
    };
    const [first, ...others] = nodes as [ProcessNode, ...ProcessNode[]];
    await ledger.untilProgress('on the last release');

    // Upgrade, with one step back. The first leader of this release raises the cluster version, also beside old nodes.
    expect(await fencepost('status')).toMatch(/cluster version +7, held back by n1/);
    for (const node of nodes) await cluster.configure(node, { maxClusterVersion: BASELINE_CLUSTER_VERSION });
    await restart(first, CURRENT.root);
    await fencepost('transfer-leadership', first.name);
    const baseline = new RegExp(`cluster version +${BASELINE_CLUSTER_VERSION}, held back`);
    await until('the baseline version', async () => baseline.test(await fencepost('status')));
    await restart(first, old.root);
    for (const node of [...others, first]) await restart(node, CURRENT.root);

    // Back up, work on, and lose all machines.
    const backup = join(dirname(first.dataDir), 'fencepost.backup');
    await fencepost('snapshot', 'save', backup);
    await ledger.untilProgress('after the backup');
    const lost = await writeAsNewClient('before the loss');
    await cluster.kill(...nodes);
    ledger.era++;
    for (const node of nodes) await cluster.wipe(node);

    // Restore.
    const { host, port } = db.server.connection;
    // The test server runs without fsync, so the report has a finding and the exit code is 1.
    const doctor = await fencepost(
      'fence',
      'doctor',
      '--json',
      '--at',
      `postgres://postgres@${host}:${port}/postgres`,
    ).catch((error: unknown) => (error as { stdout: string }).stdout);
    const floor = (JSON.parse(doctor) as { floors: [{ floor: string }] }).floors[0].floor;
    for (const node of nodes)
      await fencepost(
        'snapshot',
        'restore',
        backup,
        '--data-dir',
        node.dataDir,
        '--floor',
        floor,
        '--grant-freeze',
        '16s',
      );
    for (const node of nodes) cluster.start(node);
    expect((await writeAsNewClient('after the restore')).incarnation).not.toBe(lost.incarnation);
    expect(await ledger.write(lost)).toBe('stale');
    await ledger.untilProgress('after the restore');

    // Copy the directories at one moment, work on, and put the copies back.
    await cluster.kill(...nodes);
    for (const { dataDir } of nodes) await cp(dataDir, `${dataDir}.copy`, { recursive: true });
    for (const node of nodes) cluster.start(node);
    await ledger.untilProgress('after the copy');
    const erased = await writeAsNewClient('before the rollback');
    await cluster.kill(...nodes);
    ledger.era++;
    for (const { dataDir } of nodes) {
      await rm(dataDir, { recursive: true });
      await cp(`${dataDir}.copy`, dataDir, { recursive: true });
    }
    for (const node of nodes) cluster.start(node);
    expect((await writeAsNewClient('after the rollback')).incarnation).toBe(erased.incarnation);
    expect(await ledger.write(erased)).toBe('stale');
    await ledger.untilProgress('after the rollback');
    await untilHealthy();

    expect(ledger.wronglyRejected).toEqual([]);
    // Each grant writes one row, so a stale write or a reused token would break the strict order.
    const outOfOrder = `select * from (select *, lag(token) over (partition by domain order by id) as before from ledger) as rows
                      where token <= before`;
    expect((await db.pool.query(outOfOrder)).rows).toEqual([]);
  },
);
