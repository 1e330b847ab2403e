import type { Call } from '../../../../../src/base/api.js';
import type { SimMember } from '../../member.js';
import { plantExpiry } from '../old-expiry.js';
import { DOMAIN, type Scenario, type Stage, TTL_MS } from './stage.js';

/** Half of this TTL is well above the slack that the takeover bound has for a leader change. */
const LONG_TTL_MS = 10_000;

/**
 * Scenarios in which a call or a leader change races with the Checkpoint or Expire of a lease. Each ends with another client trying to
 * acquire the domain.
 */
export const EXPIRY_SCENARIOS: readonly Scenario[] = [
  {
    // If the renewal were acknowledged before the Checkpoint is cleared, the next leader would expire the lease early.
    name: 'renewed while a checkpoint is open',
    async run(stage, leader) {
      const { renew } = await checkpointed(stage, leader);
      const resume = stage.stall(stage.others(leader));
      await stage.send(leader, renew);
      resume();
      await stage.acquire(await stage.transferLeadership(leader));
    },
  },
  {
    // If the renewal were acknowledged before its ClearCheckpoint commits, the outage would leave the Checkpoint valid.
    name: 'void lost in an outage',
    async run(stage, leader) {
      const { members } = stage.world;
      const { renew } = await checkpointed(stage, leader);
      await stage.settle();
      const resume = stage.stall(members);
      await stage.send(leader, renew);
      for (const member of members) member.kill({ lose: 'unsynced', inFlight: 'lost' });
      resume();
      for (const member of members) if (!member.gone) member.start();
      await stage.acquire(await stage.leader());
    },
  },
  {
    // A repeated Acquire is a renewal, so it must also clear a Checkpoint that an earlier leader wrote.
    name: 'acquired again behind an inherited checkpoint',
    async run(stage, first) {
      const { request } = await checkpointed(stage, first);
      const second = await stage.transferLeadership(first);
      await stage.call(second, request);
      await stage.acquire(await stage.transferLeadership(second));
    },
  },
  {
    // An Expire that was decided before a ClearCheckpoint names an old version of the lease, and must be ignored.
    name: 'expiry from before a void',
    async run(stage, leader) {
      const { renew } = await checkpointed(stage, leader);
      await stage.settle();
      const before = await stage.orWaitForever(leader.replica?.context.lease.leases.get(DOMAIN));
      await stage.orWaitForever(stage.call(leader, renew));
      const now = await stage.leader();
      // If the Checkpoint was lost with its leader, there was no ClearCheckpoint and this Expire would be valid.
      const cleared = (now.replica?.context.lease.leases.get(DOMAIN)?.version ?? 0) > before.version;
      if (cleared) plantExpiry(now, [before], 'this term');
      await stage.call(leader, stage.request());
    },
  },
  {
    // An Expire that an earlier leader decided knows nothing of later renewals, and must be ignored.
    name: 'expiry from the term before',
    async run(stage, first) {
      const lease = await stage.acquire(first);
      const second = await stage.transferLeadership(first);
      await stage.orWaitForever(stage.call(second, { type: 'renew', leases: [lease] }));
      const now = await stage.leader();
      const renewed = await stage.orWaitForever(now.replica?.context.lease.leases.get(DOMAIN));
      plantExpiry(now, [renewed], 'the term before');
      await stage.call(now, stage.request());
    },
  },
  {
    // A renewal must wait for the outcome of an Expire in flight. One uncommitted entry leaves the leader no room for a
    // Checkpoint, whose ClearCheckpoint would delay the response anyway and hide a bug.
    name: 'renewed while an expiry is open',
    overrides: ({ replica }) => ({ replica: { ...replica, maxUncommittedBytes: 1 } }),
    async run(stage, leader) {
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
    // An Expire that commits after a release and a new grant must not end the new lease.
    name: 'expiry behind the next grant',
    async run(stage, leader) {
      const lease = await stage.acquire(leader);
      await stage.wait(TTL_MS - 100);
      const resume = stage.stall(stage.others(leader));
      await stage.send(leader, { type: 'release', lease }, stage.request());
      await stage.proposes(leader, 'expire');
      resume();
      await stage.call(leader, stage.request());
    },
  },
  {
    // A new leader that ignored the Checkpoint would keep the abandoned lease for a second full TTL.
    name: 'leader change just before an expiry',
    overrides: () => ({ durationMs: 2.5 * LONG_TTL_MS }),
    async run(stage, leader) {
      await stage.acquire(leader, stage.request({ ttlMs: LONG_TTL_MS }));
      await stage.wait(0.95 * LONG_TTL_MS);
      await stage.acquire(await stage.transferLeadership(leader), stage.request({ waitMs: LONG_TTL_MS }));
    },
  },
  {
    // No leader stays long enough for a Checkpoint to be due, so each must write one before it transfers leadership.
    name: 'transfers under a dead holder',
    overrides: () => ({ durationMs: 5 * TTL_MS }),
    async run(stage, first) {
      const { token } = await stage.acquire(first);
      for (let leader = first; leader.replica?.context.lease.leases.get(DOMAIN)?.token === token;) {
        await stage.wait(0.3 * TTL_MS);
        leader = await stage.transferLeadership(leader);
      }
    },
  },
];

/** Acquires a lease and waits until its Checkpoint is proposed. Returns the two calls that would renew the lease. */
async function checkpointed(stage: Stage, leader: SimMember): Promise<Record<'request' | 'renew', Call>> {
  const request = stage.request();
  const lease = await stage.acquire(leader, request);
  await stage.proposes(leader, 'checkpoint');
  return { request, renew: { type: 'renew', leases: [lease] } };
}
