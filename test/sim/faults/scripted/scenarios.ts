import type { Random } from '../../../../src/base/random.js';
import type { World } from '../../world.js';
import { FORMING_PLOTS } from './bootstrap.js';
import { EXPIRY_PLOTS } from './expiry.js';
import { HOLDER_PLOTS } from './holders.js';
import { LEADER_PLOTS } from './leaders.js';
import { type Plot, Stage } from './stage.js';

/** All scripted scenarios. Each runs equally often. The order determines which seed runs which scenario. */
export const PLOTS: readonly Plot[] = [...LEADER_PLOTS, ...EXPIRY_PLOTS, ...HOLDER_PLOTS, ...FORMING_PLOTS];

/** Starts the scenario that the parameters name. Throws if there is none. */
export function playPlot(world: World, random: Random, inflict: Stage['inflict']): void {
  const plot = PLOTS.find(({ name }) => name === world.parameters.plot);
  if (plot === undefined) throw new Error(`the parameters of seed ${world.parameters.seed} name no scripted scenario`);
  const stage = new Stage(world, random, inflict);
  stage.begin(stage.play(plot));
}
