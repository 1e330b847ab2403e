import { MAX_PARKED_CALLS, MAX_UNAPPLIED_ENTRIES, MAX_UNCOMMITTED_BYTES } from '../../../../../../src/base/limits.js';
import { drawRate, type Parameters } from '../../../parameters.js';
import { sameMachines } from '../../../profiles/alike.js';
import { chance, pick, stream } from '../../../random.js';
import type { Scenario, Stage } from '../stage.js';
import { EPISODES } from './episodes.js';
import { Route } from './route.js';
import { storm } from './storm.js';
import { scheduledRuns } from './successor.js';

const EPISODES_PER_RUN = 3;
/** A leader forgets a lifeline within 15 s by its own clock. This limit adds a margin. */
const FORGET_MS = 16_000;

/** Clients with lifelines: a few episodes whose outcome is known, and then a storm, or a quiet time and a scheduled job. */
export const LIFELINE_SCENARIO: Scenario = {
  name: 'lifelines',
  weight: 25,
  overrides,
  async run(stage) {
    const { random, world } = stage;
    for (let at = 1; at <= EPISODES_PER_RUN; at++) {
      const [name, episode] = pick(random, Object.entries(EPISODES));
      const route = new Route(stage, `route${at}`);
      const leader = await healthyLeader(stage);
      world.trace.record(`${route.name}: ${name}`);
      await episode(stage, route, leader);
      world.coverage.count(name);
      route.close();
    }
    if (chance(random, 750)) {
      const route = new Route(stage, 'storm');
      await storm(stage, route);
      route.close();
    } else {
      await expectForgotten(stage);
      await scheduledRuns(stage, new Route(stage, 'scheduled'));
    }
  },
};

function overrides({ seed, clients, replica }: Parameters): Partial<Parameters> {
  const random = stream(seed, 'lifeline machines');
  const machines = sameMachines(pick(random, [1, 3, 3, 3, 3]));
  return {
    ...machines,
    rates: machines.rates.map(() => drawRate(random)),
    clients: { ...clients, workers: 0, rawSessions: 0, domains: 1 },
    replica: {
      ...replica,
      maxHeldCalls: MAX_PARKED_CALLS,
      maxUnappliedEntries: MAX_UNAPPLIED_ENTRIES,
      maxUncommittedBytes: MAX_UNCOMMITTED_BYTES,
    },
    durationMs: 150_000,
    faultWeights: [],
    waitForAllLeases: false,
    deaf: 'nobody',
  };
}

/** Returns the leader once all members have applied what it has. */
async function healthyLeader(stage: Stage): ReturnType<Stage['leader']> {
  const { world } = stage;
  await stage.until(() => {
    const applied = world.leader()?.replica?.context.applied ?? NaN;
    return world.members.every(({ replica }) => replica?.context.applied === applied);
  });
  return stage.leader();
}

/** LEAK: all streams have closed, so the leader may keep only the records that a lease still needs. */
async function expectForgotten(stage: Stage): Promise<void> {
  const leader = await healthyLeader(stage);
  await stage.wait(1_000);
  const { lease, leadership } = await stage.orWaitForever(leader.replica?.context);
  const needed = new Set([...lease.leases.values()].flatMap(({ lifelineId }) => lifelineId ?? [])).size;
  await stage.wait(FORGET_MS);
  if (leadership === undefined || leader.replica?.context.leadership !== leadership) return;
  stage.world.coverage.count('lifeline records checked');
  const { byKey, byWitness, routes, troubled } = leadership.lifelines;
  const { byLifeline } = leadership.expiry.clock;
  for (const [name, { size }] of Object.entries({ byKey, byWitness, routes, troubled, byLifeline })) {
    if (size > needed)
      stage.world.report({ code: 'LEAK', text: `${name} has ${size} entries for ${needed} lifelines with a lease` });
  }
}
