/** Plots in which a new history may begin while a holder of the old one lives (F1, F3, F14). */
import { maySpare } from '../../membership.js';
import { type Plot, TTL_MS } from './stage.js';

/** Milliseconds by which a clock may be behind the others without keeping them from forming. */
const BEHIND_MS = 9_000;
/** Milliseconds after which a member that forms has given up asking who does not answer. */
const ASKED_MS = 3_000;

/** See the head of the file. The first member is the one that writes the record of a history. */
export const FORMING_PLOTS: readonly Plot[] = [
  {
    name: 'formed again under a holder',
    needs: () => ({ holdMs: 1.02 * TTL_MS, durationMs: 5 * TTL_MS }),
    async play(stage, leader) {
      // The old history is the longer one, and by the first member's clock it has not even begun.
      await stage.fillLog(leader, 60);
      await stage.acquire(leader);
      stage.world.members[0]?.machine.jumpWall(-BEHIND_MS);
      stage.inflict('form again');
      await stage.acquire(await stage.leader());
    },
  },
  {
    name: 'first member wiped behind a partition',
    async play(stage) {
      const { members } = stage.world;
      const first = await stage.given(members.slice(0, 1).find((member) => maySpare(members, member)));
      stage.cut([first], stage.others(first));
      stage.cut(stage.others(first), [first]);
      first.kill({ lose: 'unsynced', underWay: 'lost' });
      first.disk.wipe();
      first.wiped = true;
      first.start();
      await stage.wait(ASKED_MS);
      for (const member of members) await stage.send(member, stage.request());
    },
  },
];
