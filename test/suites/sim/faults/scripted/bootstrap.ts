import { canLoseDisk } from '../../membership.js';
import { type Scenario, TTL_MS } from './stage.js';

/** A clock can be this far behind the others without preventing a bootstrap. */
const BEHIND_MS = 9_000;
/** After this time, a bootstrapping member has timed out on peers that do not respond. */
const ASKED_MS = 3_000;
/** The members have started again within this time after the loss of their disks. */
const RESTARTED_MS = 400;

/**
 * Scenarios in which a new incarnation could begin while a holder from the old one is still active. The first member is
 * the one that writes Genesis.
 */
export const BOOTSTRAP_SCENARIOS: readonly Scenario[] = [
  {
    name: 'formed again under a holder',
    overrides: () => ({ freezeMs: 1.02 * TTL_MS, durationMs: 5 * TTL_MS }),
    async run(stage, leader) {
      // The old incarnation has the longer log. By the first member's clock, it has not even begun yet.
      await stage.fillLog(leader, 60);
      await stage.acquire(leader);
      stage.world.members[0]?.machine.jumpWall(-BEHIND_MS);
      stage.inject('form again');
      await stage.acquire(await stage.leader());
    },
  },
  {
    name: 'first member wiped behind a partition',
    async run(stage) {
      const { members } = stage.world;
      const first = await stage.orWaitForever(members.slice(0, 1).find((member) => canLoseDisk(members, member)));
      stage.partition([first], stage.others(first));
      stage.partition(stage.others(first), [first]);
      first.kill({ lose: 'unsynced', inFlight: 'lost' });
      first.disk.wipe();
      first.wiped = true;
      first.start();
      await stage.wait(ASKED_MS);
      for (const member of members) await stage.send(member, stage.request());
    },
  },
  {
    // A restarted member offers its Genesis. The offer arrives after every directory that it lists is lost.
    name: 'old Genesis offered to new directories',
    async run(stage) {
      const { members, network } = stage.world;
      const first = await stage.orWaitForever(members[0]);
      first.kill({ lose: 'none', inFlight: 'lost' });
      for (const { node } of stage.others(first)) network.stall(first.node, node, RESTARTED_MS);
      first.start();
      await stage.settle();
      stage.inject('form again');
      await stage.wait(RESTARTED_MS);
    },
  },
];
