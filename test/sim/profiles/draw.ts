/**
 * Runs that are about one thing: swarm testing once more, for rules that matter for a few milliseconds only. A profile
 * changes what `drawParameters` drew; what it leaves alone is as in any other run.
 */
import { PLOTS } from '../faults/scripted/scenarios.js';
import { drawParameters, type Parameters } from '../parameters.js';
import { chance, stream, weighted } from '../random.js';
import { forming } from './bootstrap.js';
import { hardOnDisks } from './disks.js';
import { elections } from './elections.js';
import { endings } from './endings.js';
import { members } from './members.js';
import { plotted } from './scripted.js';
import { snapshots } from './snapshots.js';
import { takeover } from './takeover.js';
import { transfer } from './transfer.js';

/** In 16 seeds; the rest are runs about everything. */
const PROFILES = [
  ['everything', 6],
  ['forming', 2],
  ['transfer', 2],
  ['disks', 2],
  ['endings', 2],
  ['elections', 1],
  ['snapshots', 1],
] as const;

/** In 1 000 seeds: in how many the members change. Drawn apart from the profiles above. */
const MEMBERS = 90;
/** Likewise: in how many leases are long. */
const TAKEOVER = 4;
/** Of the others, the multiples of this play the plots, in turn: drawn, one of them might not come in a thousand seeds. */
const PLOT_EVERY = 11;

/** The parameters of `seed`: those drawn, or what the profile of the seed makes of them. */
export function parametersOf(seed: number): Parameters {
  const drawn = drawParameters(seed);
  const own = stream(seed, 'members');
  if (chance(own, MEMBERS)) return members(own, drawn);
  if (chance(stream(seed, 'takeover'), TAKEOVER)) return takeover(drawn);
  const plot = seed % PLOT_EVERY === 0 ? PLOTS[(seed / PLOT_EVERY) % PLOTS.length] : undefined;
  if (plot !== undefined) return plotted(stream(seed, 'plotted'), drawn, plot);
  const random = stream(seed, 'profile');
  switch (weighted(random, PROFILES)) {
    case 'everything':
      return drawn;
    case 'forming':
      return forming(random, drawn);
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
