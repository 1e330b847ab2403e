/** Plots in which a member acts on what was true under an earlier leader. */
import type { Message } from '../../../../src/raft/types.js';
import { sameMachines } from '../../profiles/alike.js';
import { shortenAppends } from '../sequences.js';
import { DOMAIN, type Plot, QUEUE, TTL_MS } from './stage.js';

/** See the head of the file. */
export const LEADER_PLOTS: readonly Plot[] = [
  {
    // RD2, RD3. Its clock stood, so it knows of no gap; answers to a round and to a hand-over are still on their way to it.
    name: 'deposed leader woken and asked',
    async play(stage, old) {
      const lease = await stage.acquire(old);
      const inTheWay = await stage.acquire(old, stage.request({ domain: QUEUE }));
      const waiter = stage.request({ domain: QUEUE, waitMs: TTL_MS });
      const read = { type: 'get', domain: DOMAIN, freshness: 'linearizable' } as const;
      await stage.send(old, waiter);
      stage.cut(stage.others(old), [old]);
      await stage.send(old, { type: 'release', lease: inTheWay }, read);
      old.pause();
      old.machine.sleep();
      const next = await stage.leader(old);
      await stage.call(next, { type: 'forceRelease', ...lease, note: 'an operator' });
      await stage.call(next, { type: 'withdraw', domain: QUEUE, requestId: waiter.requestId });
      await stage.acquire(next);
      old.machine.wake();
      old.resume();
      await stage.send(old, { type: 'renew', leases: [lease] }, read, waiter);
      // The new leader's own lanes would tell it at once.
      stage.world.network.mend(stage.other(old, next).node, old.node);
      await stage.beat();
    },
  },
  {
    // S5. The leader in between has refused the call, and its client was told so.
    name: 'forwarded call two terms late',
    async play(stage, first) {
      const follower = stage.other(first);
      const lease = await stage.acquire(follower);
      stage.cut([follower], [first]);
      await stage.send(follower, stage.request());
      const second = await stage.handOver(first, stage.other(first, follower));
      await stage.beat();
      await stage.call(second, { type: 'release', lease });
      await stage.handOver(second, first);
      stage.world.network.heal();
      await stage.beat();
      await stage.call(first, stage.request());
    },
  },
  {
    // P3. The candidate or its voter forgets the election, and takes part in another of the same term.
    name: 'power lost behind a vote',
    async play(stage, old) {
      const candidate = stage.other(old);
      const forgetful = stage.other(old);
      const away = stage.other(old, forgetful);
      stage.begin(stage.handOver(old, candidate));
      await stage.step(old, ({ effects }) =>
        effects.some((effect) => effect.type === 'send' && effect.message.type === 'timeoutNow'),
      );
      stage.cut(stage.others(old), [old]);
      const resume = stage.stall([forgetful]);
      await stage.beat();
      stage.cut([away], [forgetful]);
      forgetful.kill({ lose: 'unsynced', underWay: 'lost' });
      resume();
      await stage.step(old, ({ context }) => context.leadership === undefined);
      stage.world.network.sever(old.node);
      stage.world.network.mend(forgetful.node, old.node);
      stage.world.startLater(forgetful, 0);
      await stage.leader(away);
    },
  },
  {
    // R1, R2, P9, P11. One of the two has answers to that tail waiting for its disk.
    name: 'minority back with a dead tail',
    needs: ({ replica }) => ({ ...sameMachines(5), replica: { ...replica, logKeepBytes: 1_000_000 } }),
    async play(stage, old) {
      const { world } = stage;
      const slow = stage.other(old);
      const minority = [old, slow];
      stage.cut(minority, stage.others(...minority));
      stage.cut(stage.others(...minority), minority);
      const resume = stage.stall([slow]);
      await stage.fillLog(old, 20);
      await stage.leader(old);
      // The append that waits on its cut link would come first, and whole.
      world.network.sever(old.node);
      world.network.heal();
      shortenAppends(world);
      await stage.beat();
      resume();
      await stage.step(
        old,
        ({ context: { raft, appliedTerm } }) => raft.leader !== undefined && appliedTerm === raft.hard.term,
      );
    },
  },
  {
    // S1 of the catalogue. The leader hears what the follower has only when the snapshot is on its way.
    name: 'snapshot sent to a longer log',
    needs: ({ replica }) => ({ replica: { ...replica, cutMs: 5, logKeepBytes: 20 } }),
    async play(stage, leader) {
      const { network, snares } = stage.world;
      const ahead = stage.other(leader);
      const slow = stage.other(leader, ahead);
      let unheard: Message | undefined;
      // It never springs: it keeps the newest.
      snares.lay('unheard answers', (effect, { process }) => {
        if (process === ahead.process && effect.type === 'send' && effect.message.type === 'appendReply') {
          unheard = effect.message;
        }
        return false;
      });
      const resume = stage.stall([slow]);
      stage.cut([ahead], [leader]);
      await stage.fillLog(leader, 4);
      stage.cut([leader], [slow]);
      await stage.fillLog(leader, 4);
      stage.cut([leader], [ahead]);
      resume();
      await stage.step(
        leader,
        ({ context: { raft } }) => raft.log.anchor.index > (ahead.replica?.context.applied ?? 0),
      );
      network.sever(ahead.node);
      network.mend(leader.node, ahead.node);
      network.mend(ahead.node, leader.node);
      await stage.step(ahead, ({ events }) =>
        events.some((event) => event.type === 'chunk' && event.chunk.total !== undefined),
      );
      network.deliverLate(await stage.given(unheard));
      // What it commits by that answer now depends on the follower alone.
      await stage.step(leader, () => true);
      leader.kill({ lose: 'none', underWay: 'lost' });
      await stage.leader(leader);
    },
  },
];
