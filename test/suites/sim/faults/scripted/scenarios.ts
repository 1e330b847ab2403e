import type { Random } from '../../../../../src/base/random.js';
import type { World } from '../../world.js';
import { ACCESS_SCENARIOS } from './access.js';
import { BALANCER_SCENARIOS } from './balancer.js';
import { BOOTSTRAP_SCENARIOS } from './bootstrap.js';
import { DIVERGENCE_SCENARIO } from './divergence.js';
import { EXPIRY_SCENARIOS } from './expiry.js';
import { FLEET_SCENARIOS } from './fleet.js';
import { HALF_BROKEN_SCENARIOS } from './half-broken.js';
import { HISTORY_SCENARIO } from './history.js';
import { HOLDER_SCENARIOS } from './holders.js';
import { INTACT_MAJORITY_SCENARIOS } from './intact-majority.js';
import { LEADER_SCENARIOS } from './leaders.js';
import { LIFELINE_SCENARIO } from './lifelines/scenario.js';
import { MEMBER_SCENARIOS } from './members.js';
import { MOVE_SCENARIO } from './move.js';
import { NARROW_STOP_SCENARIOS } from './narrow-stops.js';
import { NEEDLESS_ELECTION_SCENARIOS } from './needless-elections.js';
import { OPERATOR_SCENARIOS } from './operator.js';
import { OVERLOAD_SCENARIO } from './overload.js';
import { REBUILD_SCENARIOS } from './rebuilds.js';
import { REPAIR_SCENARIOS } from './repairs.js';
import { SCHEDULE_SCENARIOS } from './schedules.js';
import { type Scenario, Stage, type StageFaults } from './stage.js';

/** All scripted scenarios. The name of each determines its seeds. */
export const SCENARIOS: readonly Scenario[] = [
  ...LEADER_SCENARIOS,
  ...EXPIRY_SCENARIOS,
  ...HOLDER_SCENARIOS,
  ...BALANCER_SCENARIOS,
  ...HALF_BROKEN_SCENARIOS,
  ...INTACT_MAJORITY_SCENARIOS,
  ...NARROW_STOP_SCENARIOS,
  ...NEEDLESS_ELECTION_SCENARIOS,
  ...BOOTSTRAP_SCENARIOS,
  ...MEMBER_SCENARIOS,
  ...OPERATOR_SCENARIOS,
  ...REBUILD_SCENARIOS,
  ...ACCESS_SCENARIOS,
  ...REPAIR_SCENARIOS,
  ...SCHEDULE_SCENARIOS,
  ...FLEET_SCENARIOS,
  OVERLOAD_SCENARIO,
  DIVERGENCE_SCENARIO,
  MOVE_SCENARIO,
  LIFELINE_SCENARIO,
  HISTORY_SCENARIO,
];

/** Starts the scenario that the parameters name. Throws if there is none. */
export function startScenario(world: World, random: Random, faults: StageFaults): void {
  const scenario = SCENARIOS.find(({ name }) => name === world.parameters.scenario);
  if (scenario === undefined)
    throw new Error(`the parameters of seed ${world.parameters.seed} name no scripted scenario`);
  const stage = new Stage(world, random, faults, () => world.healed);
  stage.begin(stage.run(scenario));
}
