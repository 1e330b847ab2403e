import { expect } from 'vitest';
import type { Child } from '../../support/processes/child.js';
import { until } from '../../support/until.js';
import type { Route } from './route.js';

const isSending = ({ running, stderr }: Child): boolean =>
  running && stderr.lastIndexOf(' sending: ') > stderr.lastIndexOf(' resigned: ');

/** Each fault waits for the evidence that it has happened. A replacement goes to the front of its list. */
export function faultsOf(route: Route, dispatchers: Child[], receivers: Child[]) {
  const { cluster, database } = route;
  const sender = (except?: Child) =>
    until('a sender', () => dispatchers.find((each) => each !== except && isSending(each)));
  return {
    killSender: async () => {
      await (await sender()).kill();
      await sender();
      dispatchers.unshift(route.startDispatcher());
    },
    pauseSender: async () => {
      const paused = await sender();
      const logged = paused.stderr.length;
      paused.signal('SIGSTOP');
      await sender(paused);
      paused.signal('SIGCONT');
      await paused.until('its resignation', () => paused.stderr.includes(' resigned: ', logged));
    },
    crashDatabase: () => database.crashAndRecover(),
    killReceiver: async () => {
      receivers[0]?.signal('SIGUSR2');
      expect(await receivers[0]?.untilExit()).toBe('SIGKILL');
      receivers.unshift(await route.startReceiver());
      await receivers[0]?.untilOutput(/duplicate/);
    },
    killLeader: async () => {
      const leader = await cluster.untilLeader();
      await cluster.kill(leader);
      expect(await cluster.untilLeader()).not.toBe(leader);
      cluster.start(leader);
      await cluster.untilAllServe();
    },
  };
}
