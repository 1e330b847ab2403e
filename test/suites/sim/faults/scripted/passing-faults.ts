/** Disk faults that leave a majority its data. When they end, every node must be a voter again, without an operator. */
import { isDeepStrictEqual } from 'node:util';
import { retirementIfReplaced } from '../../../../../src/server/node/replacement-watch.js';
import { committedMembers } from '../../../../../src/core/raft/replacement.js';
import { listedMembers } from '../../../../../src/core/replica/membership/current.js';
import { DATABASE, IDENTITY_FILE, MARK_FILE, SET_ASIDE_FOLDER } from '../../../../../src/server/storage/directory.js';
import { REPAIRS_FILE } from '../../../../../src/server/storage/repairs-file.js';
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
  scenario('most volumes are mounted late', mountMostLate),
  scenario('volumes are mounted after the repairs', mountAfterRepairs),
  scenario('a replaced volume returns at a reboot', mountAtReboot),
  scenario("another node's volume is mounted", mountAnother),
  scenario('files are lost under most nodes', loseFiles),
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

/** No leader can agree to a repair, so the nodes must notice their volumes. */
async function mountMostLate(stage: Stage): Promise<void> {
  const late = chance(stage.random, 500) ? stage.others() : stage.others(stage.other());
  const volumes = late.map((member) => [member, startUnmounted(member)] as const);
  await stage.wait(between(stage.random, 200, WATCH_MS));
  for (const [member, volume] of volumes) diskOf(member).mount(volume);
  await expectAllVoters(stage);
}

/** Two nodes replace themselves on their mount points. Only their memory then has what the volumes hide. */
async function mountAfterRepairs(stage: Stage): Promise<void> {
  const volumes = new Map<SimMember, unknown>();
  for (const member of stage.others(stage.other())) {
    volumes.set(member, startUnmounted(member));
    await expectRepair(stage, member);
    await stage.wait(1_000);
  }
  for (const [member, volume] of volumes) {
    member.corrupted = true;
    diskOf(member).mount(volume);
  }
  await expectRewrites(stage, [...volumes.keys()], SET_ASIDE_FOLDER);
}

/** The node has replaced itself on the mount point, and its next start finds the volume. */
async function mountAtReboot(stage: Stage, leader: SimMember): Promise<void> {
  const member = stage.other(leader);
  const volume = startUnmounted(member);
  await expectRepair(stage, member);
  await stage.wait(1_000);
  member.kill(KILLED);
  diskOf(member).mount(volume);
  member.start();
  await stage.until(() => member.replica !== undefined);
  const { context } = await stage.orWaitForever(member.replica);
  const reporter = await stage.leader();
  const report = (await stage.orWaitForever(reporter.replica)).context;
  // The simulator has no monitor calls, so the scenario passes the report on.
  const retirement = retirementIfReplaced(context, reporter.node, committedMembers(report.raft), listedMembers(report));
  check(stage, retirement !== undefined, `${member.node} does not notice that it was replaced`);
  member.kill(KILLED);
  member.corrupted = true;
  await member.disk.retire(await stage.orWaitForever(retirement));
  member.start();
  await expectAllVoters(stage);
}

/** A rewrite must leave that volume as it is. The operator then puts the right one back. */
async function mountAnother(stage: Stage, leader: SimMember): Promise<void> {
  const member = stage.other(leader);
  const disk = diskOf(member);
  member.corrupted = true;
  disk.mount(leader.disk.copy());
  const before = disk.list();
  await stage.wait(WATCH_MS);
  check(stage, isDeepStrictEqual(disk.list(), before), `${member.node} has written to another node's volume`);
  wipe(member);
  await expectAllVoters(stage);
}

/** Files are deleted, or the write-ahead log is zeroed or cut off. The next start would refuse each of these directories. */
async function loseFiles(stage: Stage): Promise<void> {
  const members = stage.others(stage.other());
  const all = [IDENTITY_FILE, MARK_FILE, DATABASE];
  for (const member of members) {
    member.corrupted = true;
    if (chance(stage.random, 300)) diskOf(member).zeroLog(pick(stage.random, [0, 4_096]));
    else for (const name of pick(stage.random, [all, ...all.map((each) => [each])])) diskOf(member).delete(name);
  }
  await expectRewrites(stage, members, REPAIRS_FILE);
}

/** Waits until each member has the file `sign` and a sound disk. After a power loss, it must then be the same member. */
async function expectRewrites(stage: Stage, members: readonly SimMember[], sign: string): Promise<void> {
  const isMended = (each: SimMember): boolean =>
    diskOf(each).list().includes(sign) && isRepaired(stage.world.leader(), each);
  await expect(stage, 'the nodes write their stores again', () => members.every(isMended));
  const before = members.map(({ member }) => member);
  for (const member of members) {
    member.kill({ lose: 'unsynced', inFlight: 'lost' });
    member.start();
  }
  await expectAllVoters(stage);
  check(
    stage,
    isDeepStrictEqual(
      members.map(({ member }) => member),
      before,
    ),
    'a node has lost its rewritten store',
  );
}

/** Restarts the node on an empty mount point. Returns its volume. */
function startUnmounted(member: SimMember): unknown {
  member.kill(KILLED);
  const volume = member.disk.copy();
  member.mayBootstrap = false;
  wipe(member);
  return volume;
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
