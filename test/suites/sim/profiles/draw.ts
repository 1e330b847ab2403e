/**
 * Chooses the profile of a seed. A profile focuses a run on one area, to reach rules that matter for only a few
 * milliseconds. It overrides some of the values from `drawParameters` and keeps the rest.
 */
import { SCENARIOS } from '../faults/scripted/scenarios.js';
import type { Scenario } from '../faults/scripted/stage.js';
import { drawParameters, type Parameters } from '../parameters.js';
import { split, stream, type Streams, weighted } from '../random.js';
import { repeatedBootstrap } from './bootstrap.js';
import { hardOnDisks } from './disks.js';
import { elections } from './elections.js';
import { endings } from './endings.js';
import { members } from './members.js';
import { minHolds } from './min-holds.js';
import { readers } from './readers.js';
import { repairs } from './repairs.js';
import { scripted } from './scripted.js';
import { snapshots } from './snapshots.js';
import { takeover } from './takeover.js';
import { tenants } from './tenants.js';
import { transfer } from './transfer.js';

interface Profile {
  readonly name: string;
  /** About this many of a thousand seeds use the profile. */
  readonly weight: number;
  readonly apply: (of: Streams, drawn: Parameters) => Parameters;
}

const PROFILES: readonly Profile[] = [
  { name: 'general', weight: 255, apply: (_, drawn) => drawn },
  { name: 'bootstrap', weight: 100, apply: repeatedBootstrap },
  { name: 'transfer', weight: 100, apply: transfer },
  { name: 'disks', weight: 100, apply: hardOnDisks },
  { name: 'endings', weight: 100, apply: endings },
  { name: 'members', weight: 90, apply: members },
  { name: 'repairs', weight: 50, apply: repairs },
  { name: 'elections', weight: 50, apply: elections },
  { name: 'snapshots', weight: 50, apply: snapshots },
  { name: 'minimum holds', weight: 25, apply: minHolds },
  { name: 'readers', weight: 25, apply: (_, drawn) => readers(drawn) },
  { name: 'tenants', weight: 10, apply: (_, drawn) => tenants(drawn) },
  { name: 'takeover', weight: 4, apply: (_, drawn) => takeover(drawn) },
  ...SCENARIOS.map(scriptedProfile),
];

/** By default a scenario is in one seed of 200, so 2 000 seeds miss it with a probability below 1 in 10 000. */
function scriptedProfile(scenario: Scenario): Profile {
  return { name: scenario.name, weight: scenario.weight ?? 5, apply: (of, drawn) => scripted(of, drawn, scenario) };
}

/** Returns the profile or scripted scenario of `seed`. */
export function profileOf(seed: number): Profile {
  const chosen = weighted(
    stream(seed, 'profile'),
    PROFILES.map(({ name, weight }) => [name, weight]),
  );
  const profile = PROFILES.find(({ name }) => name === chosen);
  if (profile === undefined) throw new Error(`there is no profile ${chosen}`);
  return profile;
}

/** The names of all profiles and scripted scenarios. */
export const PROFILE_NAMES = PROFILES.map(({ name }) => name);

/** Yields the first `count` seeds from `from` on that have this profile or scripted scenario, which must exist. */
export function* seedsOf(name: string, from: number, count: number): Iterable<number> {
  for (let seed = from, left = count; left > 0; seed++) {
    if (profileOf(seed).name !== name) continue;
    yield seed;
    left--;
  }
}

/** Returns the parameters of `seed`, with its profile applied. */
export function parametersOf(seed: number): Parameters {
  return profileOf(seed).apply(split(stream(seed, 'profile parameters')), drawParameters(seed));
}
