/** Plots in which a call meets the Checkpoint or the Expire of its lease. Each ends when a rival has asked for the domain. */
import type { Call } from '../../../../src/base/api.js';
import type { SimMember } from '../../member.js';
import { plantExpiry } from '../old-expiry.js';
import { DOMAIN, type Plot, type Stage, TTL_MS } from './stage.js';

/** See the head of the file. */
export const EXPIRY_PLOTS: readonly Plot[] = [
  {
    // F5, schedule A.
    name: 'renewed while a checkpoint is open',
    async play(stage, leader) {
      const { renew } = await checkpointed(stage, leader);
      const resume = stage.stall(stage.others(leader));
      await stage.send(leader, renew);
      resume();
      await stage.acquire(await stage.handOver(leader));
    },
  },
  {
    // F5, schedule B.
    name: 'void lost in an outage',
    async play(stage, leader) {
      const { members } = stage.world;
      const { renew } = await checkpointed(stage, leader);
      await stage.beat();
      const resume = stage.stall(members);
      await stage.send(leader, renew);
      for (const member of members) member.kill({ lose: 'unsynced', underWay: 'lost' });
      resume();
      for (const member of members) if (!member.gone) member.start();
      await stage.acquire(await stage.leader());
    },
  },
  {
    // F5, schedule C; F8.
    name: 'acquired again behind an inherited checkpoint',
    async play(stage, first) {
      const { request } = await checkpointed(stage, first);
      const second = await stage.handOver(first);
      await stage.call(second, request);
      await stage.acquire(await stage.handOver(second));
    },
  },
  {
    // Research 5.2, rule 3.
    name: 'expiry from before a void',
    async play(stage, leader) {
      const { renew } = await checkpointed(stage, leader);
      await stage.beat();
      const before = await stage.given(leader.replica?.context.lease.leases.get(DOMAIN));
      await stage.given(stage.call(leader, renew));
      const now = await stage.leader();
      // Where the Checkpoint was lost with its leader there was no Void, and this Expire would be a valid one.
      const voided = (now.replica?.context.lease.leases.get(DOMAIN)?.version ?? 0) > before.version;
      if (voided) plantExpiry(now, [before], 'this term');
      await stage.call(leader, stage.request());
    },
  },
  {
    // L2. With one entry open the leader has no room for a Checkpoint, whose Void would make the answers wait anyway.
    name: 'renewed while an expiry is open',
    needs: ({ replica }) => ({ replica: { ...replica, maxUncommittedBytes: 1 } }),
    async play(stage, leader) {
      const request = stage.request();
      const lease = await stage.acquire(leader, request);
      await stage.wait(TTL_MS / 3);
      const resume = stage.stall(stage.others(leader));
      await stage.send(leader, request);
      await stage.proposes(leader, 'expire');
      await stage.send(leader, { type: 'renew', leases: [lease] });
      resume();
      await stage.call(leader, stage.request());
    },
  },
  {
    // L1.
    name: 'expiry behind the next grant',
    async play(stage, leader) {
      const lease = await stage.acquire(leader);
      await stage.wait(TTL_MS - 100);
      const resume = stage.stall(stage.others(leader));
      await stage.send(leader, { type: 'release', lease }, stage.request());
      await stage.proposes(leader, 'expire');
      resume();
      await stage.call(leader, stage.request());
    },
  },
];

/** A lease is left alone until its Checkpoint is on its way to the followers; returns the two calls that would renew it. */
async function checkpointed(stage: Stage, leader: SimMember): Promise<Record<'request' | 'renew', Call>> {
  const request = stage.request();
  const lease = await stage.acquire(leader, request);
  await stage.proposes(leader, 'checkpoint');
  return { request, renew: { type: 'renew', leases: [lease] } };
}
