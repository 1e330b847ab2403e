/** Writes the three data directories of a fixture. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '../../../support/until.js';
import type { AcquireRequest, Lease, Status } from '../api-client.js';
import type { Build } from '../build.js';
import { FixtureCluster, MEMBERS, storedAddress } from '../fixture-cluster.js';
import type { ClusterManifest } from '../manifest.js';
import { copyLevelFiles } from '../stores/leveldb.js';

/** The highest TTL and cool-down. Both count from the election in the test, so neither ends while it runs. */
const DAY_MS = 86_400_000;
const COOL_DOWN_MS = 600_000;
const QUEUE = 'orders/eu';
const CRASH_GRACE = { crashGraceMs: 1_000, lifelineId: '6f1c2a54-0b7e-4d39-8a61-3c9e5d7f2b10' };
const OFTEN = { waitMs: DAY_MS, schedule: { everyMs: 100 } };
const ORDERS_QUOTA = { prefix: 'orders/', leases: 40, waiters: 30 };
const SEMAPHORE = { name: 'gpu', slots: 3, freeSlot: 'gpu#2' };

/** Sends the fixture's requests and records them for the manifest. */
class Requests {
  readonly granted: { request: AcquireRequest; token: string }[] = [];
  readonly waiting: AcquireRequest[] = [];
  readonly ended: AcquireRequest[] = [];
  readonly #cluster: FixtureCluster;

  constructor(cluster: FixtureCluster) {
    this.#cluster = cluster;
  }

  /** Takes a lease that stays live. */
  async hold(fields: Partial<AcquireRequest> & { domain: string }): Promise<void> {
    const { request, lease } = await this.#acquire(fields);
    this.granted.push({ request, token: lease.token });
  }

  /** Joins the queue and stays in it until the nodes are killed. */
  async wait(holder: string, options: Partial<AcquireRequest>): Promise<void> {
    const metadata = { reason: `${holder} is next` };
    const request = {
      domain: QUEUE,
      holder,
      requestId: randomUUID(),
      ttlMs: DAY_MS / 2,
      waitMs: DAY_MS,
      metadata,
      ...options,
    };
    this.waiting.push(request);
    // The call fails when the nodes are killed. An earlier failure shows as a waiter that never arrives.
    this.#cluster.acquire(request).catch(() => undefined);
    await until(`${holder} to queue`, async () => {
      const { domain } = await this.#cluster.api('n1').call('Get', { domain: QUEUE });
      return domain.queueLength === this.waiting.length;
    });
  }

  /** Takes three leases. The returned function ends them, one in each way that a caller can. */
  async takeThree(prefix: string): Promise<() => Promise<unknown>> {
    const api = this.#cluster.api('n1');
    const released = await this.#acquire({ domain: `${prefix}/released` });
    const forced = await this.#acquire({ domain: `${prefix}/forced` });
    const withdrawn = await this.#acquire({ domain: `${prefix}/withdrawn` });
    this.ended.push(released.request, forced.request, withdrawn.request);
    return () =>
      Promise.all([
        api.call('Release', { lease: released.lease, outcome: 'WORK_OUTCOME_FAILED', exitCode: 3 }),
        api.call('ForceRelease', { ...forced.lease, note: 'the holder hangs' }),
        api.call('Withdraw', withdrawn.request),
      ]);
  }

  /** Takes a lease with a minimum hold. The returned function releases it, which closes the domain. */
  async takeWithMinHold(domain: string): Promise<() => Promise<unknown>> {
    const { request, lease } = await this.#acquire({ domain, minHoldMs: DAY_MS });
    this.ended.push(request);
    return () => this.#cluster.api('n1').call('Release', { lease });
  }

  /**
   * Creates five idle semaphores. The returned function grows, shrinks and deletes one each, and makes the fourth
   * permanent at its size. It uses the fifth again, which stays forgettable.
   */
  async createSemaphores(prefix: string): Promise<() => Promise<unknown>> {
    const api = this.#cluster.api('n1');
    const changes = Object.entries({ GROW: 5, SHRINK: 2, DELETE: 0 }).map(([action, slots]) => ({
      name: `${prefix}/${action.toLowerCase()}`,
      action: `SEMAPHORE_ACTION_${action}`,
      slots,
    }));
    changes.push({ name: `${prefix}/permanent`, action: 'SEMAPHORE_ACTION_GROW', slots: 3 });
    const use = async (name: string): Promise<void> => {
      const { request, lease } = await this.#acquire({ domain: name, slots: 3 });
      await api.call('Release', { lease });
      this.ended.push(request);
    };
    for (const { name } of changes) await use(name);
    await use(`${prefix}/forgettable`);
    const change = async (request: object): Promise<void> => {
      assert.equal((await api.call('ChangeSemaphore', request)).outcome, 'SEMAPHORE_OUTCOME_DONE');
    };
    return () => Promise.all([...changes.map(change), use(`${prefix}/forgettable`)]);
  }

  /**
   * Gives a schedule a failure, a success, a skipped run and a change of its terms. A run of the new terms then stays held, so
   * that the schedule never changes by itself.
   */
  async useSchedule(domain: string): Promise<void> {
    const api = this.#cluster.api('n1');
    const change = async (action: string): Promise<boolean> => {
      const request = { domain, action: `SCHEDULE_ACTION_${action}`, note: 'a holiday' };
      return (await api.call('ChangeSchedule', request)).outcome === 'SCHEDULE_OUTCOME_DONE';
    };
    for (const outcome of ['WORK_OUTCOME_FAILED', 'WORK_OUTCOME_SUCCEEDED']) {
      const granted = this.#acquire({
        domain,
        waitMs: DAY_MS,
        schedule: { cron: '0 0 * * *', timeZone: 'Europe/Berlin' },
      });
      await until(`a run of ${domain} to open`, () => change('TRIGGER'));
      await api.call('Release', { lease: (await granted).lease, outcome });
    }
    assert.ok(await change('SKIP'));
    await this.hold({ domain, ...OFTEN });
  }

  /** Takes a run. The returned function completes it, and holds the next one, which the leader opens. */
  async takeRun(domain: string): Promise<() => Promise<unknown>> {
    const { lease } = await this.#acquire({ domain, ...OFTEN });
    return async () => {
      await this.#cluster.api('n1').call('Release', { lease, outcome: 'WORK_OUTCOME_SUCCEEDED' });
      await this.hold({ domain, ...OFTEN });
    };
  }

  /** Lets a lease expire into a cool-down. */
  async expire(domain: string, ttlMs: number): Promise<void> {
    const { request } = await this.#acquire({ domain, ttlMs, coolDownMs: COOL_DOWN_MS });
    await until(`${domain} to expire`, async () => {
      return (await this.#cluster.api('n1').call('Get', { domain })).domain.lease === null;
    });
    this.ended.push(request);
  }

  async #acquire(
    fields: Partial<AcquireRequest> & { domain: string },
  ): Promise<{ request: AcquireRequest; lease: Lease }> {
    const request = { holder: `holder of ${fields.domain}`, requestId: randomUUID(), ttlMs: DAY_MS, ...fields };
    const { granted } = await this.#cluster.acquire(request);
    assert.ok(granted !== undefined, `${fields.domain} was not granted`);
    return { request, lease: granted };
  }
}

/** Runs a cluster of `build` and saves its data directories in `folder`. */
export async function writeDirectories(build: Build, folder: string): Promise<ClusterManifest> {
  await using cluster = await FixtureCluster.create(build);
  const requests = new Requests(cluster);
  await writeSnapshotPart(cluster, requests);
  await writeTail(cluster, requests);

  const api = cluster.api('n2');
  const { lastRevision, term } = await api.call('GetStatus');
  const durable = (status: Status) => status.durableRevision === lastRevision;
  await Promise.all(MEMBERS.map((name) => cluster.untilStatus(name, 'the whole log', durable)));
  // A paused node cannot save its next snapshot, and its directory looks as it would after a crash.
  cluster.signal('SIGSTOP');
  for (const name of MEMBERS) await copyLevelFiles(cluster.dataDir(name), join(folder, name));
  cluster.signal('SIGCONT');

  const state = await cluster.state('n2');
  const ended = await Promise.all(
    requests.ended.map(async (request) => {
      const response = await cluster.acquire(request);
      assert.ok(response.ended !== undefined, `${request.domain} has not ended`);
      return { request, ended: response.ended };
    }),
  );
  const { semaphores } = await api.call('ListSemaphores');
  const schedules = (await api.call('ListSchedules')).schedules.map(
    ({ explanation: _explanation, late: _late, ...lasting }) => lasting,
  );
  const { tenures } = await api.call('GetHistory', { domain: 'tail/released' });
  const [failedTenure] = tenures;
  assert.ok(failedTenure?.note === 'failed with exit code 3', 'the release in the tail has lost its outcome');
  await cluster.kill();

  const snapshot = await readSnapshot(build, folder, lastRevision);
  const { granted, waiting } = requests;
  const coolingDown = ['snapshot/expired', 'tail/expired', 'snapshot/min-hold', 'tail/min-hold'];
  const tail = { revision: lastRevision, state, failedTenure };
  return { snapshot, tail, term, granted, waiting, ended, coolingDown, semaphore: SEMAPHORE, semaphores, schedules };
}

async function writeSnapshotPart(cluster: FixtureCluster, requests: Requests): Promise<void> {
  const api = cluster.api('n1');
  await cluster.start(['n1', 'n2', 'n4'], { bootstrap: true });
  await cluster.start(['n3']);
  await changeMembers(cluster, { add: { nodeId: 'n3', peerAddress: storedAddress('n3') } });
  await changeMembers(cluster, { promote: { nodeId: 'n3' } });
  const prefixQuotas = { quotas: [ORDERS_QUOTA] };
  await api.call('ChangeLimits', { queueLimit: 7, leasesPerPrincipal: 500, prefixQuotas });
  await requests.hold({ domain: QUEUE, metadata: { region: 'eu', city: 'Zürich' } });
  await requests.hold({ domain: SEMAPHORE.name, slots: SEMAPHORE.slots });
  for (const holder of ['first reader', 'second reader'])
    await requests.hold({ domain: 'catalog', holder, shared: true });
  const endThree = await requests.takeThree('snapshot');
  await endThree();
  await requests.hold({ domain: 'snapshot/crash-grace', ...CRASH_GRACE });
  await requests.hold({ domain: 'snapshot/live-min-hold', minHoldMs: DAY_MS });
  const release = await requests.takeWithMinHold('snapshot/min-hold');
  await release();
  const changeSemaphores = await requests.createSemaphores('snapshot');
  await changeSemaphores();
  await requests.useSchedule('snapshot/job');
  await requests.expire('snapshot/expired', 3_000);

  // A leader checkpoints the holds before a transfer. One of these two changes the leader.
  for (const toNodeId of ['n2', 'n1']) await cluster.available(() => api.call('TransferLeadership', { toNodeId }));

  // LevelDB turns its write-ahead log into a table file when it reopens, so the fixture gets both kinds of file.
  await cluster.kill();
  await cluster.start([...MEMBERS, 'n4']);
  await cluster.available(() => api.call('TransferLeadership', { toNodeId: 'n1' }));
  await requests.wait('first waiter', { shared: true, ...CRASH_GRACE });
}

async function writeTail(cluster: FixtureCluster, requests: Requests): Promise<void> {
  const endThree = await requests.takeThree('tail');
  const release = await requests.takeWithMinHold('tail/min-hold');
  const releaseOpened = await requests.takeWithMinHold('tail/opened');
  await releaseOpened();
  const changeSemaphores = await requests.createSemaphores('tail');
  const completeRun = await requests.takeRun('tail/job');
  // The cool-down of `tail/expired` would fill this quota below cluster version 6, so the replay depends on the version.
  const quotas = [ORDERS_QUOTA, { prefix: 'tail/expired', leases: 1, waiters: 1 }];
  await cluster.api('n1').call('ChangeLimits', { prefixQuotas: { quotas } });
  const { appliedRevision: token } = await cluster.api('n1').call('GetStatus');
  // The leader examines the members for two seconds before a removal, whose entry must follow the expiry below.
  const removal = sleep(4_300).then(() => changeMembers(cluster, { remove: { nodeId: 'n4' } }));
  // A node saves a snapshot one second after a change, and no command forces one. This lease is checkpointed after
  // three seconds, so the last snapshot is a quiet two seconds old when the expiry begins the tail.
  await requests.expire('tail/expired', 6_000);
  // The rest must fit into the second before the next snapshot. `readSnapshot` fails otherwise.
  await Promise.all([
    requests.hold({ domain: 'tail/held', ttlMs: DAY_MS - 1, metadata: { job: '42' } }),
    requests.hold({ domain: SEMAPHORE.name, slots: SEMAPHORE.slots }),
    requests.hold({ domain: 'tail/expired-sibling' }),
    requests.wait('second waiter', { minHoldMs: 1 }),
    requests.hold({ domain: 'catalog', shared: true }),
    endThree(),
    release(),
    cluster.api('n1').call('ForceRelease', { domain: 'tail/opened', token, note: 'run again', coolDown: true }),
    changeSemaphores(),
    completeRun(),
    cluster
      .api('n1')
      .call('ChangeSchedule', { domain: 'snapshot/job', action: 'SCHEDULE_ACTION_DELETE', note: 'in use' }),
    cluster.api('n1').call('ChangeLimits', { queueLimit: 9, waitersPerPrincipal: 60 }),
    removal,
  ]);
  // A new leader puts an Advance into the tail, and the next lease gets a token above it.
  await cluster.available(() => cluster.api('n1').call('TransferLeadership', { toNodeId: 'n2' }));
  await requests.hold({ domain: 'tail/advanced', ...CRASH_GRACE });
}

async function changeMembers(cluster: FixtureCluster, change: object): Promise<void> {
  const step = () => cluster.api('n1').call('ChangeMembers', change);
  await until(JSON.stringify(change), async () => (await cluster.available(step)).done);
}

/**
 * Proves that each saved directory has a snapshot and a log tail. An isolated node cannot learn that its tail is
 * committed, so the state that it shows is exactly its snapshot.
 */
async function readSnapshot(build: Build, folder: string, lastRevision: string): Promise<ClusterManifest['snapshot']> {
  await using cluster = await FixtureCluster.create(build, folder);
  await cluster.start(MEMBERS, { isolated: true });
  const snapshots = [];
  for (const name of MEMBERS) {
    await cluster.untilStatus(name, 'an open directory', (status) => status.limits !== null);
    const status = await cluster.api(name).call('GetStatus');
    const state = await cluster.state(name);
    const held = (domain: string) => state.domains.find((each) => each.name === domain)?.lease != null;
    assert.equal(status.lastRevision, lastRevision, `the log of ${name} ends elsewhere`);
    const positions = `the snapshot of ${name} is at ${status.appliedRevision} and its log ends at ${lastRevision}`;
    assert.ok(held('tail/expired'), `the tail was too slow, so repeat on an idle machine: ${positions}`);
    snapshots.push({ revision: status.appliedRevision, state, hash: await cluster.stateHash(name) });
  }
  const [first] = snapshots;
  assert.ok(first !== undefined);
  for (const snapshot of snapshots) assert.deepEqual(snapshot, first);
  return first;
}
