import type { Call } from '../../../../../src/base/api.js';
import { checkKept } from '../../checkers/kept.js';
import { between } from '../../random.js';
import { DOMAIN, type Scenario, TTL_MS } from './stage.js';

/** Longer than the safety margins of client and leader together, but shorter than the client's attempt timeout. */
const LATE_MS = 400;
/** A round trip that outlasts the interval between the attempts of a renewal, but is far from the safe deadline. */
const SLOW_ROUND_TRIP_MS = 600;
/** The number of finished requests to remember, in the scenario that needs one to be evicted. */
const REMEMBERED = 10;

/** Scenarios in which a holder gets a response late or never, or a copy of its request arrives late. */
export const HOLDER_SCENARIOS: readonly Scenario[] = [
  lateResponseThenPartition('grant heard late, then nothing', 'acquire'),
  lateResponseThenPartition('renewal heard late, then nothing', 'renew'),
  {
    // The last renewal succeeds, but the holder has given the lease up by the time that it reads the response.
    name: 'renewal heard after the deadline',
    async run(stage, leader) {
      const { holder, world } = stage;
      await stage.orWaitForever(holder.hold(DOMAIN, TTL_MS));
      for (const { node } of world.members) holder.ports.links.partition(node);
      stage.begin(stage.acquire(leader));
      await stage.wait(between(stage.random, 0.7, 0.9) * TTL_MS);
      holder.ports.links.extraLatencyMs = LATE_MS / 2;
      holder.ports.links.heal();
      await stage.wait(TTL_MS);
    },
  },
  {
    name: 'holder on a slow link',
    overrides: ({ clients }) => ({
      clients: { ...clients, pipeline: true, workers: 0, rawSessions: 0 },
      durationMs: 10 * TTL_MS,
      faultWeights: [],
    }),
    async run(stage) {
      const { holder, world } = stage;
      const lease = await stage.orWaitForever(holder.hold(DOMAIN, TTL_MS));
      holder.ports.links.extraLatencyMs = SLOW_ROUND_TRIP_MS / 2;
      await stage.wait(3 * TTL_MS);
      checkKept([lease], world.report);
    },
  },
  {
    // The leader defers the repeated acquire, so only the order of their stream holds the withdrawal back.
    name: 'pipelined behind an open expiry',
    overrides: ({ clients }) => ({ clients: { ...clients, pipeline: true } }),
    async run(stage, leader) {
      const request = stage.request();
      await stage.orWaitForever(stage.holder.call(leader.node, request));
      await stage.proposes(leader, 'expire');
      const resume = stage.stall(stage.others(leader));
      const withdrawal = { type: 'withdraw', domain: DOMAIN, requestId: request.requestId } as const;
      stage.begin(stage.holder.burst(leader.node, [request, withdrawal]));
      await stage.settle();
      resume();
      await stage.wait(LATE_MS);
    },
  },
  {
    name: 'holder woken behind its successor',
    async run(stage, leader) {
      await stage.orWaitForever(stage.holder.hold(DOMAIN, TTL_MS));
      const ms = 1.2 * TTL_MS;
      stage.holder.ports.sleep(ms, ms);
      await Promise.all([stage.acquire(leader), stage.wait(ms)]);
    },
  },
  {
    name: 'copy of a forgotten request',
    overrides: ({ limits }) => ({ limits: { ...limits, finishedRequests: REMEMBERED } }),
    async run(stage, leader) {
      const { holder } = stage;
      const { links, attempts, name } = holder.ports;
      const holdOnce = async (): Promise<void> => {
        const lease = await stage.orWaitForever(holder.hold(DOMAIN, TTL_MS));
        await stage.orWaitForever(lease.release().then(() => true));
      };
      // Only an established connection can still deliver a call that the client has abandoned.
      await holdOnce();
      const { node } = await stage.orWaitForever(attempts.all.findLast(({ client }) => client === name));
      links.partition(node);
      await holdOnce();
      await stage.fillLog(leader, REMEMBERED + 1);
      links.heal();
      await stage.settle();
    },
  },
  {
    // The Release skips the waiter, which has no open call. Its next call arrives while the domain is still held.
    name: 'waiter back behind a release',
    overrides: ({ replica }) => ({ replica: { ...replica, waiterGraceMs: TTL_MS } }),
    async run(stage, leader) {
      const lease = await stage.acquire(leader);
      const waiter = stage.request({ waitMs: 2 * TTL_MS });
      await stage.call(leader, waiter);
      const resume = stage.stall(stage.others(leader));
      await stage.send(leader, { type: 'release', lease }, waiter);
      resume();
      await stage.wait(TTL_MS / 4);
    },
  },
  {
    // Only the second waiter has reached the new leader when the domain is freed. The first still has its grace period.
    name: 'waiters meet a new leader',
    overrides: ({ replica }) => ({ replica: { ...replica, waiterGraceMs: TTL_MS } }),
    async run(stage, old) {
      const lease = await stage.acquire(old);
      const [first, second] = [stage.request({ waitMs: 2 * TTL_MS }), stage.request({ waitMs: 2 * TTL_MS })];
      await stage.send(old, first, second);
      const next = await stage.transferLeadership(old);
      await stage.send(next, second, { type: 'release', lease });
      await stage.wait(TTL_MS / 4);
    },
  },
];

/**
 * The holder is paused while the response to an acquire or renew arrives, and then cannot reach any node. The leader's
 * clock runs fast, and another client waits for the domain.
 */
function lateResponseThenPartition(name: string, type: 'acquire' | 'renew'): Scenario {
  const matches = (call: Call): boolean =>
    call.type === type && (call.type === 'renew' ? call.leases[0] : call)?.domain === DOMAIN;
  return {
    name,
    overrides: ({ rates }) => ({ rates: rates.map(() => 1.01) }),
    async run(stage, leader) {
      const { holder, world } = stage;
      stage.begin(holder.hold(DOMAIN, TTL_MS));
      await stage.step(leader, ({ events }) =>
        events.some((event) => (event.type === 'call' || event.type === 'forwarded') && matches(event.call)),
      );
      holder.halt('stopped');
      await stage.wait(LATE_MS);
      for (const { node } of world.members) holder.ports.links.partition(node);
      holder.resume('stopped');
      await stage.acquire(leader);
    },
  };
}
