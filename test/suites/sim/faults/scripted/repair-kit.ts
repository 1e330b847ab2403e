/** The faults and checks that the scenarios with repairs share. */
import { isDeepStrictEqual } from 'node:util';
import { membershipOf } from '../../../../../src/core/raft/view.js';
import { repairView } from '../../../../../src/core/replica/repair/state.js';
import { isRepaired } from '../../checkers/repairs.js';
import { ByteDisk } from '../../disk/byte-disk.js';
import type { SimMember } from '../../member.js';
import { listsMember } from '../../membership.js';
import type { Parameters } from '../../parameters.js';
import { sameMachines } from '../../profiles/alike.js';
import type { Scenario, Stage } from './stage.js';

export const KILLED = { lose: 'none', inFlight: 'lost' } as const;
/** A repair takes a few election timeouts. One that has not begun after this time never will. */
export const WATCH_MS = 5_000;
/** The limit for a whole repair, which may include crashes and elections. */
export const REPAIR_MS = 20_000;

/** Returns a scenario that begins once every node is a voter. */
export function scenario(name: string, run: Scenario['run'], { nodes = 3, weight = 5 } = {}): Scenario {
  const overrides = ({ replica, clients }: Parameters): Partial<Parameters> => ({
    ...sameMachines(nodes),
    codecs: true,
    replica: { ...replica, autoRepair: true, scrubPauseMs: 500 },
    clients: { ...clients, workers: 1, watchers: 0, pauseMs: [50, 400] },
    durationMs: 10 * REPAIR_MS,
    faultWeights: [],
    deaf: 'nobody',
  });
  return {
    name,
    weight,
    overrides,
    async run(stage, leader) {
      await stage.until(() => stage.world.members.every((member) => isRepaired(leader, member)));
      await stage.wait(1_000);
      await run(stage, await stage.leader());
    },
  };
}

export function diskOf({ disk }: SimMember): ByteDisk {
  if (!(disk instanceof ByteDisk)) throw new Error('only a disk that holds bytes can be repaired');
  return disk;
}

export function damageTable(member: SimMember): void {
  member.corrupted = true;
  diskOf(member).plantRecord();
}

export function damageAtRest(member: SimMember): void {
  member.kill(KILLED);
  damageTable(member);
}

export function wipe(member: SimMember): void {
  member.kill(KILLED);
  member.disk.wipe();
  member.wiped = true;
  member.start();
}

export async function restart(stage: Stage, member: SimMember): Promise<void> {
  member.kill(KILLED);
  member.start();
  await stage.until(() => isRepaired(stage.world.leader(), member));
  await stage.wait(1_000);
}

export function repairsOf({ replica }: SimMember): number {
  return replica === undefined ? 0 : repairView(replica.context.repair).repairs.length;
}

export function isListedAt(leader: SimMember | undefined, { member }: SimMember): boolean {
  const raft = leader?.replica?.context.raft;
  return raft !== undefined && member !== undefined && listsMember(membershipOf(raft).configuration, member);
}

/** Starts the node, whose directory must then stay as it is. */
export async function expectUntouched(stage: Stage, member: SimMember): Promise<void> {
  const before = diskOf(member).list();
  member.start();
  await stage.wait(WATCH_MS);
  const isUntouched = member.isNew && isDeepStrictEqual(diskOf(member).list(), before);
  check(stage, isUntouched, `${member.node} has begun a repair to which no majority could agree`);
}

export function expectRepair(stage: Stage, member: SimMember): Promise<void> {
  return expect(stage, `${member.node} votes again`, () => isRepaired(stage.world.leader(), member));
}

export async function expect(stage: Stage, what: string, condition: () => boolean): Promise<void> {
  await Promise.race([stage.until(condition), stage.wait(REPAIR_MS)]);
  check(stage, condition(), `expected within ${REPAIR_MS} ms: ${what}`);
}

export function check({ world }: Stage, holds: boolean, text: string): void {
  if (!holds) world.report({ code: 'REPAIR', text });
}
