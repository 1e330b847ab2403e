import { expect } from 'vitest';
import { DEFAULT_CONCURRENCY } from '../../../src/guard/postgres/outbox/dispatcher.js';
import type { Child } from '../../support/processes/child.js';
import { until } from '../../support/until.js';
import type { Route } from './route.js';

const isSending = ({ running, stderr }: Child): boolean =>
  running && stderr.lastIndexOf(' sending: ') > stderr.lastIndexOf(' resigned: ');

/** Each fault waits for the evidence that it has happened. A replacement goes to the front of its list. */
export function faultsOf(route: Route, dispatchers: Child[], receivers: Child[]) {
  const { cluster } = route;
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
    crashDatabase: () => route.database.crashAndRecover(),
    switchDatabase: async () => {
      const logs = (): string => dispatchers.map(({ stderr }) => stderr).join('');
      const rejections = (): number => logs().split(/read-only|during recovery/).length;
      const before = rejections();
      await route.switchOver(() => until('a sender on the standby', () => rejections() > before, { everyMs: 100 }));
      const { rows } = await route.pool.query<{ now: string }>('select now()::text');
      const isServed = async () =>
        (await route.pool.query('select from fencing.outbox_queue where served_at > $1', [rows[0]?.now])).rowCount ===
        1;
      await until('a sender on the new primary', isServed, { everyMs: 100, more: logs });
      // A resignation would also end the stall, but only because there are several copies.
      expect(logs()).not.toContain('this copy cannot use the database');
    },
    throttle: async () => {
      const receiver = receivers[0] ?? expect.unreachable();
      const printed = receiver.lines.length;
      receiver.signal('SIGHUP');
      const report = await receiver.until('the end of the pause', () =>
        receiver.lines.slice(printed).find((line) => line.startsWith('throttled')),
      );
      // The 16th rejection starts the pause, and the sender has refilled its other places by then.
      expect(Number(report.split(' ')[1]), 'the requests during a pause').toBeLessThan(2 * DEFAULT_CONCURRENCY);
    },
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
