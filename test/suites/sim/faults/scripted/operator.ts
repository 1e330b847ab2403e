import type { Call } from '../../../../../src/base/api.js';
import type { Revision } from '../../../../../src/base/revision.js';
import { between, chance, pick } from '../../random.js';
import { fenceFloor, recoverBackup, Restore, saveBackup } from '../restore.js';
import { DOMAIN, QUEUE, type Scenario, type Stage, TTL_MS } from './stage.js';

const HOUR_MS = 3_600_000;
const YEARS_MS = 12 * 365 * 24 * HOUR_MS;
/** Slow disks must elect a leader within this time. */
const ELECTED_MS = 60_000;
const POWER_LOSS = { lose: 'unsynced', inFlight: 'lost' } as const;

/** Only a disk that holds bytes runs the production code of a restore. */
const overrides: NonNullable<Scenario['overrides']> = () => ({ codecs: true, durationMs: 6 * TTL_MS });

/** Scenarios in which an operator follows the runbooks, or makes the mistakes that they warn of. */
export const OPERATOR_SCENARIOS: readonly Scenario[] = [
  ...(['restored', 'recovered', 'bootstrapped'] as const).map((how): Scenario => ({
    name: `${how} after fast clocks`,
    overrides,
    async run(stage, first) {
      const { world, random } = stage;
      setClocks(stage, pick(random, [2 * HOUR_MS, YEARS_MS]));
      const second = await stage.transferLeadership(first);
      // The new cluster's lead covers the time up to its first election, so the last election must come later than that.
      await stage.wait(TTL_MS);
      const saved = await stage.orWaitForever(saveBackup(second));
      // The survivor, the backup and the fences miss the last election, and a holder that pauses before it writes.
      first.kill(POWER_LOSS);
      await stage.acquire(await stage.transferLeadership(second, stage.other(first, second)));
      for (const member of world.members) member.kill(POWER_LOSS);
      world.correctClocks();
      first.start();
      await stage.step(first, () => true);
      const backup = { restored: saved, recovered: recoverBackup(first), bootstrapped: undefined }[how];
      // An operator who does not trust the old clocks gives at least tomorrow's time.
      const tomorrow = chance(random, 500) ? Math.floor(first.machine.wallMs + 24 * HOUR_MS) * 1_000 : 0;
      const floor = Math.max(fenceFloor(world) ?? 0, tomorrow) as Revision;
      if (how === 'recovered' && first.member !== undefined) world.tenures.recoverFrom(first.member);
      stage.lostDisks.loseAll(random, backup && new Restore(world, backup, undefined), floor);
      await stage.acquire(await stage.leader());
    },
  })),
  {
    name: 'restored beside the old cluster',
    // The check is only as good as the network, so no other fault may hide the old cluster.
    overrides: (parameters) => ({ ...overrides(parameters), spares: 1, faultWeights: [] }),
    async run(stage, leader) {
      const backup = await stage.orWaitForever(saveBackup(leader));
      const spare = await stage.orWaitForever(stage.world.members.at(-1));
      spare.kill(POWER_LOSS);
      spare.disk.wipe();
      spare.backup = new Restore(stage.world, backup, undefined).stateFor(0);
      spare.addresses = spare.addresses.filter(({ node }) => node === spare.node);
      spare.mayBootstrap = true;
      spare.start();
      await stage.wait(TTL_MS);
      // Without the backup, the node knows no old member. It must wait for an operator, because holders may still run.
      spare.kill(POWER_LOSS);
      spare.disk.wipe();
      spare.backup = undefined;
      spare.mayBootstrap = false;
      spare.start();
      await stage.wait(TTL_MS);
      // A founder that lists only itself is started with `--form` again. It must hear the members that joined later.
      const founder = stage.other(leader, spare);
      const { addresses } = founder;
      founder.addresses = addresses.filter(({ node }) => node === founder.node);
      founder.formDelayMs = 3_000;
      stage.lostDisks.wipe(founder);
      await stage.wait(4_000);
      founder.kill(POWER_LOSS);
      founder.addresses = addresses;
      founder.start();
    },
  },
  {
    name: 'clocks years ahead for seconds',
    overrides,
    async run(stage) {
      setClocks(stage, YEARS_MS);
      await stage.wait(TTL_MS);
      stage.world.correctClocks();
      await stage.acquire(await stage.leader());
    },
  },
  {
    name: 'one member started from a copy',
    async run(stage, leader) {
      stage.copies.rollBack(stage.other(leader), 800);
      await stage.wait(600);
      await stage.fillLog(leader, 5);
      await stage.wait(600);
    },
  },
  {
    name: 'cool-down ended, and the call repeated',
    overrides,
    async run(stage, leader) {
      const runJob = async (): Promise<void> => {
        const lease = await stage.acquire(leader, stage.request({ minHoldMs: TTL_MS }));
        await stage.call(leader, { type: 'release', lease });
      };
      await runJob();
      const token = await stage.orWaitForever(leader.replica?.context.lease.revision);
      const end = { type: 'forceRelease', domain: DOMAIN, token, note: 'an operator', coolDown: true } as const;
      await stage.call(leader, end);
      await runJob();
      await stage.call(leader, end);
      await stage.acquire(leader);
    },
  },
  {
    name: 'restarted within a minimum hold',
    overrides,
    async run(stage, leader) {
      const lease = await stage.acquire(leader, stage.request({ minHoldMs: 2 * TTL_MS }));
      await stage.wait(between(stage.random, 1_200, 2_500));
      // The hold is checkpointed before the transfer, when the release is in the log but not applied.
      const resume = stage.stall(stage.world.members);
      await stage.send(leader, { type: 'release', lease }, { type: 'transferLeadership', to: undefined });
      resume();
      await stage.wait(between(stage.random, 1_200, 2_000));
      const next = await stage.leader();
      for (const member of stage.world.members) member.stop();
      await stage.step(next, ({ effects }) => effects.some(({ type }) => type === 'stopped'));
      await stage.acquire(await stage.leader());
    },
  },
  {
    name: 'elected on slow disks',
    overrides: ({ clients }) => ({
      // A disk that holds bytes syncs several times in a row for one write.
      codecs: false,
      clients: { ...clients, workers: 1, pauseMs: [200, 1_000] },
      durationMs: 2 * ELECTED_MS,
      faultWeights: [],
    }),
    async run(stage, leader) {
      const { world, random } = stage;
      const syncMs = between(random, 550, 1_500);
      // A candidate's own disk may be fast while its voter's is slow.
      const fast = chance(random, 300) ? stage.other(leader) : leader;
      for (const { disk } of stage.others(leader, fast)) disk.delaySyncs(syncMs);
      leader.kill(POWER_LOSS);
      if ((await Promise.race([stage.leader(), stage.wait(ELECTED_MS)])) === undefined)
        world.report({ code: 'LIVE', text: `disks that sync in ${syncMs.toFixed(0)} ms elect no leader` });
      for (const { disk } of world.members) disk.delaySyncs(0);
    },
  },
  {
    name: 'restored with a minimum hold',
    overrides,
    async run(stage, leader) {
      await stage.acquire(leader, stage.request({ minHoldMs: 3 * TTL_MS }));
      await stage.wait(between(stage.random, 500, 2_000));
      const backup = await stage.orWaitForever(saveBackup(leader));
      stage.lostDisks.loseAll(stage.random, new Restore(stage.world, backup, undefined));
      await stage.acquire(await stage.leader(), stage.request({ waitMs: 4 * TTL_MS }));
    },
  },
  {
    name: 'concurrent quota changes',
    async run(stage, first) {
      const { world, random } = stage;
      const draw = (): Call => {
        const prefix = pick(random, ['x/', 'y/', 'z/']);
        const setQuota = { prefix, leases: pick(random, [0, 1, 2]), waiters: 0 };
        return { type: 'changeLimits', change: chance(random, 300) ? { removeQuota: prefix } : { setQuota } };
      };
      const resume = stage.stall(world.members);
      await stage.send(first, ...Array.from({ length: 5 }, draw));
      if (chance(random, 500)) first.kill(POWER_LOSS);
      resume();
      await stage.send(await stage.leader(), draw(), draw());
    },
  },
  {
    // The new quota must count the lease that exists, and the waiters keep their turns in a queue that is now too long.
    name: 'limits lowered under a queue',
    async run(stage, leader) {
      const lease = await stage.acquire(leader);
      await stage.send(leader, stage.request({ waitMs: TTL_MS }), stage.request({ waitMs: TTL_MS }));
      const setQuota = { prefix: DOMAIN, leases: 1, waiters: 2 };
      await stage.call(leader, { type: 'changeLimits', change: { setQuota } });
      await stage.call(leader, stage.request({ domain: QUEUE }));
      await stage.call(leader, { type: 'changeLimits', change: { removeQuota: DOMAIN } });
      await stage.call(leader, { type: 'changeLimits', change: { queueLimit: 1 } });
      await stage.call(leader, { type: 'release', lease });
      await stage.settle();
    },
  },
];

function setClocks({ world }: Stage, aheadMs: number): void {
  for (const { machine } of world.members) machine.jumpWall(aheadMs);
}
