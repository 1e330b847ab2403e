import type { Revision } from '../../../../../src/base/revision.js';
import type { SimMember } from '../../member.js';
import { between } from '../../random.js';
import { Restore, saveBackup } from '../restore.js';
import { type Scenario, type Stage, TTL_MS } from './stage.js';

const DAY_MS = 86_400_000;
/** A node that reaches its successor must have retired after this time. */
const RETIRED_MS = 1_000;
const KILLED = { lose: 'none', inFlight: 'lost' } as const;

/** With a grant freeze, the old cluster looks like a rebuild too, so only the bases tell the two apart. */
const overrides = () => ({ codecs: true, durationMs: 8 * TTL_MS, faultWeights: [], freezeMs: 50 });

/** Scenarios in which the past of a rebuilt cluster returns. */
export const REBUILD_SCENARIOS: readonly Scenario[] = [
  {
    name: 'rolled back after a restore',
    overrides,
    async run(stage, leader) {
      await restoreAhead(stage, leader, () => undefined);
      await stage.acquire(await stage.leader());
      stage.copies.rollBackAll(between(stage.random, 200, 1_000));
      await stage.wait(2 * TTL_MS);
    },
  },
  {
    name: 'dark hosts return',
    overrides,
    async run(stage, leader) {
      const { world } = stage;
      const [first, ...others] = world.members;
      const dark = await restoreAhead(stage, leader, () => others.map((member) => stage.copies.keepDark(member)));
      await stage.leader();
      await stage.until(() => world.members.every(({ listening }) => listening));
      // An old node takes the address of a new one, so that a new node finds its predecessor too.
      for (const member of [first, others.at(-1)]) member?.kill(KILLED);
      for (const member of [first, ...dark]) member?.start();
      await stage.wait(RETIRED_MS);
      for (const old of dark) {
        const isKnown = world.members.some(({ rivals }) => rivals.has(old.node));
        if (!isKnown) world.report({ code: 'SUCCESSOR', text: `no alarm names the replaced ${old.node}` });
        if (old.up) world.report({ code: 'SUCCESSOR', text: `the replaced ${old.node} runs beside its successor` });
      }
      others.at(-1)?.start();
    },
  },
];

/** Restores a backup with tomorrow's time as the floor, as `deploy` does. Returns what `beforeLoss` returns. */
async function restoreAhead<T>(stage: Stage, leader: SimMember, beforeLoss: () => T): Promise<T> {
  const backup = await stage.orWaitForever(saveBackup(leader));
  const floor = (Math.floor(leader.machine.wallMs + DAY_MS) * 1_000) as Revision;
  const result = beforeLoss();
  stage.lostDisks.loseAll(stage.random, new Restore(stage.world, backup, undefined), floor);
  return result;
}
