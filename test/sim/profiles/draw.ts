/**
 * Chooses the profile of a seed. A profile focuses a run on one area, to reach rules that matter for only a few
 * milliseconds. It overrides some of the values from `drawParameters` and keeps the rest.
 */
import { OPERATOR_SCENARIOS } from '../faults/scripted/operator.js';
import { SCENARIOS } from '../faults/scripted/scenarios.js';
import { drawParameters, type Parameters } from '../parameters.js';
import { chance, pick, stream, weighted } from '../random.js';
import { repeatedBootstrap } from './bootstrap.js';
import { hardOnDisks } from './disks.js';
import { elections } from './elections.js';
import { endings } from './endings.js';
import { members } from './members.js';
import { minHolds } from './min-holds.js';
import { scripted } from './scripted.js';
import { snapshots } from './snapshots.js';
import { takeover } from './takeover.js';
import { transfer } from './transfer.js';

/** The weights of the profiles, out of 16. `everything` keeps the drawn parameters. */
const PROFILES = [
  ['everything', 6],
  ['forming', 2],
  ['transfer', 2],
  ['disks', 2],
  ['endings', 2],
  ['elections', 1],
  ['snapshots', 1],
] as const;

/** Seeds per thousand that change the membership. This is drawn independently of the profiles above. */
const MEMBERS = 90;
/** Of a thousand general seeds, this many run a scenario with an operator instead. */
const OPERATOR = 150;
/** Seeds per thousand that use long leases. */
const TAKEOVER = 4;
/** Of a thousand seeds that have minimum holds, this many focus on them. */
const MIN_HOLDS = 250;
/**
 * Of the remaining seeds, the multiples of this number run the scripted scenarios in turn. A random choice could miss a
 * scenario for a thousand seeds.
 */
const SCENARIO_EVERY = 11;

/** Returns the parameters of `seed`, with its profile applied. */
export function parametersOf(seed: number): Parameters {
  const drawn = drawParameters(seed);
  const own = stream(seed, 'members');
  if (chance(own, MEMBERS)) return members(own, drawn);
  if (chance(stream(seed, 'takeover'), TAKEOVER)) return takeover(drawn);
  const scenario = seed % SCENARIO_EVERY === 0 ? SCENARIOS[(seed / SCENARIO_EVERY) % SCENARIOS.length] : undefined;
  if (scenario !== undefined) return scripted(stream(seed, 'plotted'), drawn, scenario);
  const random = stream(seed, 'profile');
  if (drawn.clients.minHolds > 0 && chance(random, MIN_HOLDS)) return minHolds(random, drawn);
  switch (weighted(random, PROFILES)) {
    case 'everything':
      return chance(random, OPERATOR) ? scripted(random, drawn, pick(random, OPERATOR_SCENARIOS)) : drawn;
    case 'forming':
      return repeatedBootstrap(random, drawn);
    case 'transfer':
      return transfer(random, drawn);
    case 'disks':
      return hardOnDisks(random, drawn);
    case 'endings':
      return endings(random, drawn);
    case 'elections':
      return elections(random, drawn);
    case 'snapshots':
      return snapshots(random, drawn);
  }
}
