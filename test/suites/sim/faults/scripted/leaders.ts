import type { Append, Message } from '../../../../../src/core/raft/types.js';
import { lastIndex } from '../../../../../src/core/raft/view.js';
import { sameMachines } from '../../profiles/alike.js';
import { shortenAppends } from '../sequences.js';
import { DOMAIN, type Scenario, QUEUE, TTL_MS } from './stage.js';

/** Scenarios in which a member acts on information from an earlier leader's term. */
export const LEADER_SCENARIOS: readonly Scenario[] = [
  {
    // The old leader's clock stopped, so it notices no gap. Responses to a ReadIndex round and to a lease handoff are
    // still in flight to it. They must not confirm the calls that it receives after it resumes.
    name: 'deposed leader woken and asked',
    async run(stage, old) {
      const request = stage.request({ waitMs: 2 * TTL_MS });
      const lease = await stage.acquire(old, request);
      const blocker = await stage.acquire(old, stage.request({ domain: QUEUE }));
      const waiter = stage.request({ domain: QUEUE, waitMs: TTL_MS });
      const read = { type: 'get', domain: DOMAIN, freshness: 'linearizable' } as const;
      await stage.send(old, waiter);
      stage.partition(stage.others(old), [old]);
      await stage.send(old, { type: 'release', lease: blocker }, read);
      old.pause();
      old.machine.sleep();
      const next = await stage.leader(old);
      await stage.call(next, { type: 'forceRelease', ...lease, note: 'an operator' });
      await stage.call(next, { type: 'withdraw', domain: QUEUE, requestId: waiter.requestId });
      await stage.acquire(next);
      old.machine.wake();
      old.resume();
      await stage.send(old, { type: 'renew', leases: [lease] }, read, waiter, request);
      // Restore only a follower's link. The new leader's messages would depose the old leader at once.
      stage.world.network.healLink(stage.other(old, next).node, old.node);
      await stage.settle();
    },
  },
  {
    // The leader of the term in between has already rejected the call, and the client has seen that rejection.
    name: 'forwarded call two terms late',
    async run(stage, first) {
      const follower = stage.other(first);
      const lease = await stage.acquire(follower);
      stage.partition([follower], [first]);
      await stage.send(follower, stage.request());
      const second = await stage.transferLeadership(first, stage.other(first, follower));
      await stage.settle();
      await stage.call(second, { type: 'release', lease });
      await stage.transferLeadership(second, first);
      stage.world.network.heal();
      await stage.settle();
      await stage.call(first, stage.request());
    },
  },
  {
    // The candidate or its voter loses its unsynced vote, and takes part in another election of the same term.
    name: 'power lost behind a vote',
    async run(stage, old) {
      const candidate = stage.other(old);
      const forgetful = stage.other(old);
      const away = stage.other(old, forgetful);
      stage.begin(stage.transferLeadership(old, candidate));
      await stage.step(old, ({ effects }) =>
        effects.some((effect) => effect.type === 'send' && effect.message.type === 'timeoutNow'),
      );
      stage.partition(stage.others(old), [old]);
      const resume = stage.stall([forgetful]);
      await stage.settle();
      stage.partition([away], [forgetful]);
      forgetful.kill({ lose: 'unsynced', inFlight: 'lost' });
      resume();
      await stage.step(old, ({ context }) => context.leadership === undefined);
      stage.world.network.sever(old.node);
      stage.world.network.healLink(forgetful.node, old.node);
      stage.world.startLater(forgetful, 0);
      await stage.leader(away);
    },
  },
  {
    // Two of five members return with conflicting entries. On one, acknowledgements of them still wait for the disk.
    name: 'minority back with a dead tail',
    overrides: ({ replica }) => ({ ...sameMachines(5), replica: { ...replica, logKeepBytes: 1_000_000 } }),
    async run(stage, old) {
      const { world } = stage;
      const slow = stage.other(old);
      const minority = [old, slow];
      stage.partition(minority, stage.others(...minority));
      stage.partition(stage.others(...minority), minority);
      const resume = stage.stall([slow]);
      await stage.fillLog(old, 20);
      await stage.leader(old);
      // Otherwise the complete append that is queued on the broken link would arrive before the shortened one.
      world.network.sever(old.node);
      world.network.heal();
      shortenAppends(world);
      await stage.settle();
      resume();
      await stage.step(
        old,
        ({ context: { raft, appliedTerm } }) => raft.leader !== undefined && appliedTerm === raft.hard.term,
      );
    },
  },
  {
    // The leader learns how long the follower's log is only after it has begun to send a snapshot.
    name: 'snapshot sent to a longer log',
    overrides: ({ replica }) => ({ replica: { ...replica, snapshotAfterMs: 5, logKeepBytes: 20 } }),
    async run(stage, leader) {
      const { network, effectTriggers } = stage.world;
      const ahead = stage.other(leader);
      const slow = stage.other(leader, ahead);
      let unheard: Message | undefined;
      // This trigger never finishes. It only records the follower's latest response.
      effectTriggers.set('unheard answers', (effect, { process }) => {
        if (process === ahead.process && effect.type === 'send' && effect.message.type === 'appendReply') {
          unheard = effect.message;
        }
        return false;
      });
      const resume = stage.stall([slow]);
      stage.partition([ahead], [leader]);
      await stage.fillLog(leader, 4);
      stage.partition([leader], [slow]);
      await stage.fillLog(leader, 4);
      stage.partition([leader], [ahead]);
      resume();
      await stage.step(
        leader,
        ({ context: { raft } }) => raft.log.compactionPoint.index > (ahead.replica?.context.applied ?? 0),
      );
      network.sever(ahead.node);
      network.healLink(leader.node, ahead.node);
      network.healLink(ahead.node, leader.node);
      await stage.step(ahead, ({ events }) =>
        events.some((event) => event.type === 'chunk' && event.chunk.total !== undefined),
      );
      network.deliverLate(await stage.orWaitForever(unheard));
      // The entries that the leader commits on this response now survive only on that follower.
      await stage.step(leader, () => true);
      leader.kill({ lose: 'none', inFlight: 'lost' });
      await stage.leader(leader);
    },
  },
  {
    // A late append keeps the follower's disk busy, so the install of the first snapshot has to wait.
    name: 'second snapshot before an install',
    overrides: ({ replica, network }) => ({
      replica: { ...replica, snapshotAfterMs: 5, logKeepBytes: 20, logKeepTransferBytes: 20 },
      network: { ...network, chunkBytes: 100_000 },
    }),
    async run(stage, leader) {
      const { network, effectTriggers } = stage.world;
      const behind = stage.other(leader);
      const appends: Append[] = [];
      effectTriggers.set('late appends', (effect) => {
        if (effect.type === 'send' && effect.message.type === 'append' && effect.message.to.node === behind.node)
          appends.push(effect.message);
        return false;
      });
      await stage.settle();
      stage.partition([leader], [behind]);
      for (let round = 0; round < 4; round++) await stage.fillLog(leader, 2);
      const last = lastIndex((await stage.orWaitForever(behind.replica)).context.raft);
      const late = await stage.orWaitForever(appends.find(({ prev, entries }) => prev.index + entries.length > last));
      network.sever(behind.node);
      network.heal();
      await stage.step(behind, ({ events }) => events.some(({ type }) => type === 'chunk'));
      network.deliverLate(late);
      await stage.step(behind, ({ context }) => context.raft.persistence.install !== undefined);
      const resume = stage.stall([behind]);
      await stage.fillLog(leader, 4);
      network.sever(behind.node);
      await stage.step(behind, ({ events }) => events.some(({ type }) => type === 'chunk'));
      resume();
      await stage.settle();
    },
  },
];
