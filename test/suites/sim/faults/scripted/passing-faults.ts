/** Disk faults that lose no data. When they end, every node must be a working voter again, without an operator. */
import { isDeepStrictEqual } from 'node:util';
import { isRepaired } from '../../checkers/repairs.js';
import type { Outage } from '../../disk/device.js';
import type { SimMember } from '../../member.js';
import { between, chance, pick } from '../../random.js';
import {
  check,
  damageAtRest,
  diskOf,
  expect,
  expectRepair,
  isListedAt,
  KILLED,
  repairsOf,
  scenario,
  WATCH_MS,
  wipe,
} from './repair-kit.js';
import type { Scenario, Stage } from './stage.js';

const UNREADABLE: Outage = { failsReads: true };
const OUTAGES: readonly Outage[] = [
  UNREADABLE,
  UNREADABLE,
  { failsReads: true, failsWrites: 'EIO' },
  { failsWrites: 'EROFS' },
  { failsWrites: 'ENOSPC' },
];

export const PASSING_FAULT_SCENARIOS: readonly Scenario[] = [
  scenario('disks fail for a while', failForAWhile, { weight: 8 }),
  scenario('a disk returns just before its repair', returnInTime),
  scenario('a twice repaired disk fails a start', failAfterRepairs),
  scenario('a damaged disk takes no write', rejectWrites),
  scenario('a node cannot finish its repair', neverFinish, { nodes: 5 }),
];

/** One, two or all disks fail. Most of their hosts are reset meanwhile. */
async function failForAWhile(stage: Stage): Promise<void> {
  const { random, world } = stage;
  const spared = pick(random, [[], [], [stage.other()], stage.others(stage.other())]);
  const failing = stage.others(...spared);
  const common = chance(random, 600) ? pick(random, OUTAGES) : undefined;
  for (const member of failing) beginOutage(member, common ?? pick(random, OUTAGES));
  for (const member of failing) {
    await stage.wait(between(random, 0, 300));
    if (chance(random, 800)) reset(member);
  }
  await stage.wait(between(random, 200, WATCH_MS));
  for (const member of failing) {
    diskOf(member).setOutage({});
    await stage.wait(between(random, 0, 500));
  }
  await expectAllVoters(stage);
  for (const member of world.members) member.corrupted = false;
}

/** The directory opens again after the start, and the leader agrees before the node's next attempt. */
async function returnInTime(stage: Stage, leader: SimMember): Promise<void> {
  const member = stage.other(leader);
  const before = member.member;
  beginOutage(member, UNREADABLE);
  reset(member);
  await stage.until(() => member.isNew);
  diskOf(member).setOutage({});
  await expectAllVoters(stage);
  check(stage, isDeepStrictEqual(member.member, before), `${member.node} has given up a directory that opens`);
}

/** A failed read proves no damage, so it must not end the node for good. */
async function failAfterRepairs(stage: Stage, leader: SimMember): Promise<void> {
  const member = stage.other(leader);
  for (const count of [1, 2]) {
    member.dispatch({ type: 'damaged', detail: 'a finding' });
    await expect(stage, `rewrite ${count} ends`, () => repairsOf(member) === count);
  }
  beginOutage(member, { failsReads: 'once' });
  reset(member);
  await expectAllVoters(stage);
}

/** Each start would otherwise cost the cluster a membership change. */
async function rejectWrites(stage: Stage, leader: SimMember): Promise<void> {
  const member = stage.other(leader);
  const before = member.member;
  damageAtRest(member);
  diskOf(member).damageIdentity();
  beginOutage(member, { failsWrites: pick(stage.random, ['EROFS', 'ENOSPC'] as const) });
  member.start();
  await stage.wait(WATCH_MS);
  check(stage, isDeepStrictEqual(member.member, before), `${member.node} asks for a repair that it cannot write`);
  diskOf(member).setOutage({});
  await expectAllVoters(stage);
}

/** The first node dies, or its disk hangs or fills up, once the leader has listed its new directory. */
async function neverFinish(stage: Stage, leader: SimMember): Promise<void> {
  const stuck = stage.other(leader);
  const old = stuck.member;
  wipe(stuck);
  stuck.disk.delaySyncs(200);
  await stage.until(
    () =>
      stuck.member !== undefined &&
      stuck.member.directory !== old?.directory &&
      isListedAt(stage.world.leader(), stuck),
  );
  const fault = pick(stage.random, ['dies', 'hangs', 'fills up']);
  if (fault === 'dies') stuck.kill(KILLED);
  else if (fault === 'hangs') stuck.disk.stall();
  else beginOutage(stuck, { failsWrites: 'ENOSPC' });
  const next = stage.other(leader, stuck);
  wipe(next);
  await expectRepair(stage, next);
  stuck.disk.delaySyncs(0);
  stuck.disk.resume();
  diskOf(stuck).setOutage({});
  stuck.start();
  await expectAllVoters(stage);
}

function beginOutage(member: SimMember, outage: Outage): void {
  member.corrupted = true;
  diskOf(member).setOutage(outage);
}

function reset(member: SimMember): void {
  member.kill(KILLED);
  member.start();
}

async function expectAllVoters(stage: Stage): Promise<void> {
  const { world } = stage;
  await expect(stage, 'every node votes again', () => world.members.every((each) => isRepaired(world.leader(), each)));
  await stage.acquire(await stage.leader());
}
