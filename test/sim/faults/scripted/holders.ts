import type { Call } from '../../../../src/base/api.js';
import { DOMAIN, type Plot, TTL_MS } from './stage.js';

/** Longer than the safety margins of client and leader together, but shorter than the client's attempt timeout. */
const LATE_MS = 400;
/** The number of finished requests to remember, in the scenario that needs one to be evicted. */
const REMEMBERED = 10;

/** Scenarios in which a holder gets a response late or never, or a copy of its request arrives late. */
export const HOLDER_PLOTS: readonly Plot[] = [
  lastHeardLate('grant heard late, then nothing', 'acquire'),
  lastHeardLate('renewal heard late, then nothing', 'renew'),
  {
    name: 'holder woken behind its successor',
    async play(stage, leader) {
      await stage.given(stage.holder.hold(DOMAIN, TTL_MS));
      const ms = 1.2 * TTL_MS;
      stage.holder.ports.sleep(ms, ms);
      await Promise.all([stage.acquire(leader), stage.wait(ms)]);
    },
  },
  {
    name: 'copy of a forgotten request',
    needs: ({ limits }) => ({ limits: { ...limits, finishedRequests: REMEMBERED } }),
    async play(stage, leader) {
      const { holder } = stage;
      const { links, attempts, name } = holder.ports;
      const holdOnce = async (): Promise<void> => {
        const lease = await stage.given(holder.hold(DOMAIN, TTL_MS));
        await stage.given(lease.release().then(() => true));
      };
      // Only an established connection can still deliver a call that the client has abandoned.
      await holdOnce();
      const { node } = await stage.given(attempts.all.findLast(({ client }) => client === name));
      links.cut(node);
      await holdOnce();
      await stage.fillLog(leader, REMEMBERED + 1);
      links.heal();
      await stage.beat();
    },
  },
];

/**
 * The holder is paused while the response to an acquire or renew arrives, and then cannot reach any node. The leader's
 * clock runs fast, and another client waits for the domain.
 */
function lastHeardLate(name: string, type: 'acquire' | 'renew'): Plot {
  const isIt = (call: Call): boolean =>
    call.type === type && (call.type === 'renew' ? call.leases[0] : call)?.domain === DOMAIN;
  return {
    name,
    needs: ({ rates }) => ({ rates: rates.map(() => 1.01) }),
    async play(stage, leader) {
      const { holder, world } = stage;
      stage.begin(holder.hold(DOMAIN, TTL_MS));
      await stage.step(leader, ({ events }) =>
        events.some((event) => (event.type === 'call' || event.type === 'forwarded') && isIt(event.call)),
      );
      holder.halt('stopped');
      await stage.wait(LATE_MS);
      for (const { node } of world.members) holder.ports.links.cut(node);
      holder.goOn('stopped');
      await stage.acquire(leader);
    },
  };
}
