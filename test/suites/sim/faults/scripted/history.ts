import type { Scenario, Stage } from './stage.js';

const SKEW_MS = 600_000;
/** Each round of the checker samples a few leases and times. */
const ROUNDS = 4;

/** Clocks are wrong in a quiet cluster, whose log has few times that could bound a gap in the history. */
export const HISTORY_SCENARIO: Scenario = {
  name: 'history under wrong clocks',
  overrides: ({ clients, replica }) => ({
    clients: { ...clients, workers: 0, rawSessions: 0 },
    replica: { ...replica, snapshotAfterMs: 20, logKeepBytes: 20 },
  }),
  async run(stage, leader) {
    const late = stage.other(leader);
    late.kill({ lose: 'none', inFlight: 'lost' });
    await stage.call(leader, { type: 'release', lease: await stage.acquire(leader) });
    await stage.fillLog(leader, 10);
    await stage.wait(1_500);

    // A member with a slow clock gets that lease's end only in a snapshot.
    late.machine.jumpWall(-SKEW_MS);
    late.start();
    await stage.wait(1_500);
    await search(stage);

    // The first time that this member sees is earlier than those that it has missed.
    leader.machine.jumpWall(-SKEW_MS);
    const lease = await stage.acquire(leader);
    await search(stage);

    // Neither end of the second lease shows that the clock was fast for a moment.
    leader.machine.jumpWall(2 * SKEW_MS);
    await stage.fillLog(leader, 3);
    leader.machine.jumpWall(-2 * SKEW_MS);
    await stage.call(leader, { type: 'release', lease });
    await search(stage);
    stage.world.correctClocks();
  },
};

async function search(stage: Stage): Promise<void> {
  await stage.wait(200);
  for (let round = 0; round < ROUNDS; round++) await stage.world.tenures.checkMembers();
}
