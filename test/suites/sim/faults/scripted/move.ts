import { isDeepStrictEqual } from 'node:util';
import { LATEST_CLUSTER_VERSION } from '../../../../../src/base/cluster-version.js';
import { ByteDisk } from '../../disk/byte-disk.js';
import type { SimMember } from '../../member.js';
import { CLUSTER } from '../../process.js';
import type { Scenario, Stage } from './stage.js';

const POWER_LOSS = { lose: 'unsynced', inFlight: 'lost' } as const;
const KEPT = ['hard', 'compactionPoint', 'entries', 'summary', 'records'] as const;

/**
 * A moved copy of one member reaches the original cluster while that member is down. Then all members move. Reports
 * FORM if the copy is admitted, and DUR if a move and a power loss change a vote, the log or the state.
 */
export const MOVE_SCENARIO: Scenario = {
  name: 'moved to new addresses',
  overrides: () => ({ codecs: true, faultWeights: [] }),
  async run(stage, leader) {
    const { world } = stage;
    while (!world.members.every(({ replica }) => replica?.context.lease.clusterVersion === LATEST_CLUSTER_VERSION))
      await stage.settle();
    const original = stage.other(leader);
    const copy = original.createClone(await movedDisk(stage, original), ({ events }) => {
      if (events.some(({ type }) => type === 'message'))
        world.report({ code: 'FORM', text: `a moved copy of ${original.node} gets messages of the original cluster` });
    });
    copy.start();
    await new Promise<void>((resolve) => world.scheduler.after(1_200, resolve));
    copy.kill(POWER_LOSS);
    await stage.settle();
    const moved = await Promise.all(world.members.map(async (each) => [each, await movedDisk(stage, each)] as const));
    // The other checkers expect an incarnation to begin with a bootstrap.
    world.rollBack();
    for (const [member, disk] of moved) {
      member.disk.restore(disk.copy());
      member.start();
    }
    await stage.acquire(await stage.leader());
  },
};

/** Kills the member, and moves a copy of its disk. */
async function movedDisk(stage: Stage, member: SimMember): Promise<ByteDisk> {
  const { world } = stage;
  const { node } = member;
  member.kill(POWER_LOSS);
  const disk = new ByteDisk(world.runtimeFor(`moved ${node}`), { node, cluster: CLUSTER }, world.parameters.disk);
  disk.restore(member.disk.copy());
  const before = await disk.read();
  await disk.move(member.addresses.map((each) => ({ ...each, peerAddress: `new.${each.peerAddress}` })));
  disk.crash(POWER_LOSS);
  const after = await disk.read();
  for (const part of KEPT)
    if (!isDeepStrictEqual(after[part], before[part]))
      world.report({ code: 'DUR', text: `the move of ${node} changed the field ${part}` });
  return stage.orWaitForever(disk);
}
