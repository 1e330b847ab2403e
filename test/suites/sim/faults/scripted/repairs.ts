/** The conditions under which a node repairs itself, and those under which it must not. */
import { isDeepStrictEqual } from 'node:util';
import { nextInt } from '../../../../../src/base/random.js';
import { repairView } from '../../../../../src/core/replica/repair/state.js';
import type { StoreContents } from '../../../../../src/core/replica/types.js';
import { DATABASE, IDENTITY_FILE, MARK_FILE, SET_ASIDE_FOLDER } from '../../../../../src/server/storage/directory.js';
import { ByteDisk } from '../../disk/byte-disk.js';
import type { SimMember } from '../../member.js';
import { CLUSTER } from '../../process.js';
import { chance, pick } from '../../random.js';
import {
  check,
  damageAtRest,
  damageTable,
  diskOf,
  expect,
  expectRepair,
  expectUntouched,
  isListedAt,
  KILLED,
  repairsOf,
  restart,
  scenario,
  WATCH_MS,
  wipe,
} from './repair-kit.js';
import { PASSING_FAULT_SCENARIOS } from './passing-faults.js';
import type { Scenario, Stage } from './stage.js';

/** The disk operations from a leader's agreement to the new member's first log write. */
const REPAIR_OPERATIONS = 30;

/** Scenarios with repairs. No other fault occurs, so each knows what must have happened after some time. */
export const REPAIR_SCENARIOS: readonly Scenario[] = [
  scenario('two disks rot at once', rotTogether),
  scenario('a rewrite reads faulty memory', rewriteWrongly),
  scenario('a leader finds damage that it may not repair', giveWay),
  scenario('disks keep failing', keepFailing),
  scenario('a repair is interrupted', interrupt, { weight: 8 }),
  scenario('a leader cannot commit a repair', lackMajority),
  scenario('most disks are lost', loseMost),
  scenario('two of five disks are lost', loseTwo, { nodes: 5 }),
  scenario('a former member asks for a repair', comeBack),
  scenario('an empty node runs at another address', runElsewhere),
  scenario('one node cannot repair', mixSettings),
  scenario('a start fails without damage', failHarmlessly),
  ...PASSING_FAULT_SCENARIOS,
];

/** No replacement could mend two of three nodes. Afterwards, their disks must hold all that they have promised. */
async function rotTogether(stage: Stage, leader: SimMember): Promise<void> {
  const damaged = [leader, stage.other(leader)];
  for (const member of damaged) damageTable(member);
  await expect(stage, 'both nodes write their stores again', () => damaged.every((each) => repairsOf(each) === 1));
  for (const member of damaged) {
    member.kill({ lose: 'unsynced', inFlight: 'lost' });
    member.start();
  }
  await stage.acquire(await stage.leader());
}

function loseLeases(contents: StoreContents): StoreContents {
  return { ...contents, records: [...contents.records].filter(({ type }) => type !== 'domain') };
}

function flipEntries(contents: StoreContents): StoreContents {
  const entries = contents.entries.map((entry) => ({ ...entry, payload: entry.payload.map((byte) => byte ^ 1) }));
  return { ...contents, entries };
}

/** The memory changes on its way to the store. The node must exit, and return with its own database or the peers' data. */
async function rewriteWrongly(stage: Stage, leader: SimMember): Promise<void> {
  const member = stage.other(leader);
  await stage.acquire(leader);
  await stage.wait(500);
  const { replica } = member;
  const before = member.member;
  const spoil = pick(stage.random, [loseLeases, flipEntries]);
  let wrongRewrites = 0;
  diskOf(member).faultyMemory = (contents) => {
    // All leases may have ended. A snapshot in flight may compact the whole log, which is then not copied.
    const keepFrom = replica?.context.snapshot.inFlight?.keepFrom ?? 0;
    const copied = { ...contents, entries: contents.entries.filter(({ index }) => index >= keepFrom) };
    if (!isDeepStrictEqual(spoil(copied), copied)) wrongRewrites++;
    return spoil(contents);
  };
  // The recovery trials would only add a second report of the same loss.
  member.corrupted = true;
  const isDamaged = chance(stage.random, 500);
  if (isDamaged) damageTable(member);
  else member.dispatch({ type: 'damaged', detail: 'a finding' });
  await stage.wait(WATCH_MS);
  check(stage, wrongRewrites === 0 || member.replica !== replica, `${member.node} keeps running with faulty memory`);
  diskOf(member).faultyMemory = undefined;
  await expectRepair(stage, member);
  check(stage, isDamaged || isDeepStrictEqual(member.member, before), `${member.node} has lost an intact database`);
  member.corrupted = false;
  await restart(stage, member);
}

async function giveWay(stage: Stage, first: SimMember): Promise<void> {
  for (const member of stage.world.members) member.autoRepair = false;
  await restart(stage, first);
  const leader = await stage.leader();
  if (leader !== first) await stage.transferLeadership(leader, first);
  damageTable(first);
  await expect(stage, 'another node leads', () => (stage.world.leader() ?? first) !== first);
  await stage.wait(WATCH_MS);
  check(stage, first.up && repairsOf(first) === 0, `${first.node} has stopped or repaired itself without the setting`);
}

/** A failing node may stop only if the others can spare it, and must then stay down. */
async function keepFailing(stage: Stage, leader: SimMember): Promise<void> {
  const failing = chance(stage.random, 500) ? stage.others(leader) : [stage.other()];
  for (const count of [1, 2, 3]) {
    for (const member of failing) member.dispatch({ type: 'damaged', detail: 'a finding' });
    const isDone = (member: SimMember): boolean => member.gone || repairsOf(member) === count;
    await expect(stage, `rewrite ${count} ends`, () => failing.every(isDone));
  }
  const [only] = failing;
  if (only === undefined || failing.length > 1) {
    await stage.wait(2 * WATCH_MS);
    check(
      stage,
      failing.some(({ up }) => up),
      'two failing nodes have stopped, and left no majority',
    );
    for (const member of failing.filter(({ up }) => up)) await restart(stage, member);
    return;
  }
  await expect(stage, 'the failing node stops', () => only.gone);
  only.start();
  await stage.wait(WATCH_MS);
  check(stage, !only.up, `${only.node} runs after its third repair within a day`);
}

/** Wherever the crashes fall, the old files are kept whole, and count as one repair. */
async function interrupt(stage: Stage): Promise<void> {
  const { random, world } = stage;
  const member = stage.other();
  damageAtRest(member);
  member.start();
  await stage.until(() => isListedAt(world.leader(), member));
  for (let crashes = nextInt(random, 1, 2); crashes > 0; crashes--) {
    await new Promise<void>((resolve) => {
      member.disk.atOperation(nextInt(random, 1, REPAIR_OPERATIONS / 2), resolve);
    });
    member.kill({ lose: pick(random, ['none', 'unsynced']), inFlight: pick(random, ['lost', 'torn', 'kept']) });
    member.start();
  }
  await expectRepair(stage, member);
  const kept = diskOf(member).list(SET_ASIDE_FOLDER);
  const isWhole = [DATABASE, IDENTITY_FILE, MARK_FILE].every((name) => kept.includes(name));
  check(stage, isWhole, `${member.node} has kept only these of its old files: ${kept.join(', ')}`);
  const causes = repairView((await stage.orWaitForever(member.replica)).context.repair).repairs.map(
    ({ cause }) => cause,
  );
  check(stage, isDeepStrictEqual(causes, ['damaged']), `${member.node} reports the repairs [${causes.join(', ')}]`);
}

/** The other follower replies to heartbeats, but stores no entry. */
async function lackMajority(stage: Stage, leader: SimMember): Promise<void> {
  const member = stage.other(leader);
  const resume = stage.stall(stage.others(leader, member));
  damageAtRest(member);
  await expectUntouched(stage, member);
  resume();
  await expectRepair(stage, member);
}

/** Neither empty nor damaged nodes may replace each other, or start a new cluster. The operator puts the disks back. */
async function loseMost(stage: Stage): Promise<void> {
  const { members } = stage.world;
  const damaged = stage.other();
  const wiped = stage.others(damaged).slice(chance(stage.random, 300) ? 1 : 0);
  for (const member of members) member.kill(KILLED);
  const copies = [damaged, ...wiped].map((member) => [member, member.disk.copy()] as const);
  damageAtRest(damaged);
  for (const member of wiped) {
    member.disk.wipe();
    member.wiped = true;
  }
  for (const member of stage.others(damaged)) member.start();
  await expectUntouched(stage, damaged);
  check(
    stage,
    wiped.every(({ isNew }) => isNew),
    'an empty node has joined without a majority',
  );
  for (const [member, copy] of copies) {
    member.kill(KILLED);
    member.disk.restore(copy);
    member.wiped = member.corrupted = false;
    member.start();
  }
}

/** The first learner is slow, so the leader has time to begin the second repair too early. */
async function loseTwo(stage: Stage, leader: SimMember): Promise<void> {
  const lost = stage.others(leader).slice(0, 2);
  for (const member of lost) {
    wipe(member);
    member.disk.delaySyncs(200);
  }
  await stage.wait(WATCH_MS);
  for (const member of lost) member.disk.delaySyncs(0);
  for (const member of lost) await expectRepair(stage, member);
}

/** A replaced directory and a removed node return at the recorded address. */
async function comeBack(stage: Stage, leader: SimMember): Promise<void> {
  const { world, random } = stage;
  const member = stage.other(leader);
  if (chance(random, 500)) {
    const remove = { type: 'changeMembers', change: { type: 'remove', node: member.node }, force: false } as const;
    await stage.call(leader, remove);
    await stage.until(() => !isListedAt(world.leader(), member));
    wipe(member);
  } else {
    member.kill(KILLED);
    const old = member.disk.copy();
    wipe(member);
    await expectRepair(stage, member);
    member.kill(KILLED);
    member.disk.restore(old);
    member.wiped = true;
    member.start();
  }
  await stage.wait(WATCH_MS);
  check(stage, !isListedAt(world.leader(), member), `${member.node} has been let in again`);
  member.kill(KILLED);
  member.gone = true;
}

/** A clone can dial the others, but the member's address does not lead to it. The member itself is only paused. */
async function runElsewhere(stage: Stage, leader: SimMember): Promise<void> {
  const { world } = stage;
  const member = stage.other(leader);
  const { node } = member;
  const disk = new ByteDisk(world.runtimeFor(`clone ${node}`), { node, cluster: CLUSTER }, world.parameters.disk);
  const stranger = member.createClone(disk, () => undefined);
  member.pause();
  stranger.start();
  await stage.wait(WATCH_MS);
  check(stage, !isListedAt(world.leader(), stranger), `a process at another address is taking the place of ${node}`);
  stranger.kill(KILLED);
  member.resume();
}

async function mixSettings(stage: Stage, leader: SimMember): Promise<void> {
  const member = stage.other(leader);
  const unable = stage.other(leader, member);
  unable.autoRepair = false;
  await restart(stage, unable);
  damageAtRest(member);
  await expectUntouched(stage, member);
  unable.autoRepair = true;
  unable.kill(KILLED);
  unable.start();
  await expectRepair(stage, member);
}

/** A full disk is no damage, and a member that was replaced or has the only copy of some entries needs an operator. */
async function failHarmlessly(stage: Stage, leader: SimMember): Promise<void> {
  const member = stage.other(leader);
  const before = member.member;
  member.kill(KILLED);
  if (chance(stage.random, 500)) member.disk.fail('ENOSPC');
  else {
    await member.disk.retire({ reason: 'this member was replaced' });
    member.corrupted = true;
  }
  member.start();
  await stage.wait(WATCH_MS);
  check(stage, isDeepStrictEqual(member.member, before), `${member.node} repairs a directory that is not damaged`);
}
