/** A replica that sleeps through idle ticks must act when a replica that gets every tick does. Time is virtual. */
import { afterEach, describe, expect, it, vi } from 'vitest';
import { TICK_MS } from '../../../src/base/limits.js';
import { startTicker } from '../../../src/server/node/ticker.js';
import type { SleepingReplica } from '../../../src/core/replica/replica.js';
import type { Event } from '../../../src/core/replica/types.js';
import { acquireOf, granted } from '../../core/replica/helpers.js';
import { scene } from '../../core/replica/waiters/kit.js';
import { START_UNIX_MS } from '../../support/memory-cluster.js';

afterEach(() => {
  // Restoring a spy on a fake timer later would install that fake again.
  vi.restoreAllMocks();
  vi.useRealTimers();
});

/** Takes one member out of an idle cluster, and drives it with fake timers from the start of a tick. */
async function drive(role: 'leader' | 'follower', sleeps: boolean) {
  const { cluster, leader, followers } = await scene();
  await granted(cluster, leader, acquireOf('d', { ttlMs: 5_000 }));
  await cluster.run(2_000 + TICK_MS - (cluster.now % TICK_MS));
  const replica = cluster.replica(role === 'leader' ? leader : followers[0]);
  vi.useFakeTimers({ now: Math.round(cluster.now) });
  /** The type of each effect or message, with the tick of its time. */
  const actions: string[] = [];
  const delays: number[] = [];
  let paused = 0;
  const now = (): number => Date.now() + paused;
  const dispatch = (event: Event): void => {
    for (const effect of ticker.replica.step({ nowMs: now(), unixMs: START_UNIX_MS + now() }, [event]))
      actions.push(`${Math.floor(now() / TICK_MS)} ${effect.type === 'send' ? effect.message.type : effect.type}`);
  };
  const driven: SleepingReplica = sleeps ? replica : { ...replica, idleMs: () => 0 };
  const ticker = startTicker(driven, { now, dispatch, clients: () => 7, fired: (ms) => delays.push(ms) });
  const { self } = replica.context.options;
  const { term } = replica.context.raft.hard;
  /** Delivers what a healthy peer sends. */
  const hear = (): void => {
    const { member: from } = cluster.node(role === 'leader' ? followers[0] : leader);
    const common = { from, to: self, term, round: 0 };
    const message =
      role === 'leader'
        ? ({ type: 'heartbeatReply', ...common, diskLow: false } as const)
        : ({ type: 'heartbeat', ...common, commit: 0 } as const);
    dispatch({ type: 'message', message });
  };
  const pause = (ms: number): void => {
    paused += ms;
  };
  return { actions, delays, dispatch, hear, pause, ticker, leader: cluster.node(leader).member.node };
}

type Driven = Awaited<ReturnType<typeof drive>>;

/** Runs `script` with and without sleep. */
async function compare(role: 'leader' | 'follower', script: (driven: Driven) => void) {
  const run = async (sleeps: boolean) => {
    const driven = await drive(role, sleeps);
    script(driven);
    vi.useRealTimers();
    return driven;
  };
  const awake = await run(false);
  const asleep = await run(true);
  expect(asleep.actions).toEqual(awake.actions);
  return { actions: asleep.actions.join(), wakeUps: asleep.delays.length / awake.delays.length };
}

function hearFor(rounds: number, { hear }: Driven): void {
  vi.advanceTimersByTime(5);
  for (let round = 0; round < rounds; round++) {
    vi.advanceTimersByTime(100);
    hear();
  }
}

describe('a sleeping replica', () => {
  it('wakes up for few ticks, and campaigns on time after its last heartbeat', async () => {
    const { actions, wakeUps } = await compare('follower', (driven) => {
      hearFor(50, driven);
      vi.advanceTimersByTime(1_000);
    });
    expect(actions).toContain('preVote');
    expect(wakeUps).toBeLessThan(0.25);
  });

  it("campaigns early on time after the leader's process exits", async () => {
    const { actions } = await compare('follower', (driven) => {
      hearFor(3, driven);
      vi.advanceTimersByTime(24);
      driven.dispatch({ type: 'streamEnded', node: driven.leader });
      driven.dispatch({ type: 'probed', node: driven.leader, outcome: 'refused' });
      vi.advanceTimersByTime(200);
    });
    expect(actions).toContain('preVote');
  });

  it('sends heartbeats on time, and steps down on time without a quorum', async () => {
    const { actions } = await compare('leader', (driven) => {
      hearFor(3, driven);
      vi.advanceTimersByTime(700);
    });
    expect(actions).toMatch(/heartbeat.*serving/);
  });

  it('steps down after a pause, and reports the delay', async () => {
    const driven = await drive('leader', true);
    hearFor(3, driven);
    driven.pause(1_001);
    vi.advanceTimersByTime(100);
    expect(driven.ticker.replica.context.leadership).toBeUndefined();
    expect(Math.max(...driven.delays)).toBe(1_001);
  });

  it('reports a slow step as a delay, and does not sleep after it', async () => {
    const driven = await drive('follower', true);
    hearFor(3, driven);
    const startedAt = Date.now();
    driven.pause(400);
    driven.ticker.replica.step({ nowMs: startedAt, unixMs: START_UNIX_MS + startedAt }, [{ type: 'tick' }]);
    vi.advanceTimersByTime(1);
    expect(driven.delays.at(-1)).toBeGreaterThan(250);
  });

  it('sets one timer for each tick, because Node.js also wakes up for a cleared one', async () => {
    const driven = await drive('follower', true);
    hearFor(3, driven);
    const before = driven.delays.length;
    const timers = vi.spyOn(globalThis, 'setTimeout');
    hearFor(20, driven);
    expect(timers).toHaveBeenCalledTimes(driven.delays.length - before);
    timers.mockRestore();
  });

  it('gets no tick after the ticker stops', async () => {
    const driven = await drive('follower', true);
    hearFor(3, driven);
    driven.ticker.stop();
    driven.dispatch({ type: 'tick' });
    expect(vi.getTimerCount()).toBe(0);
  });
});

it("tells the replica the number of the node's clients", async () => {
  const { ticker } = await drive('follower', true);
  vi.advanceTimersByTime(200);
  expect(ticker.replica.context.health.watchdog.clients).toBe(7);
});
