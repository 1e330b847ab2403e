/**
 * Members change all the time: machines are added, promoted, removed and moved, disks are lost and replaced, and whoever
 * leads, votes or learns meanwhile is killed or cut off at any step of it.
 */
import { nextInt, type Random } from '../../../src/base/random.js';
import type { FaultKind } from '../faults/kinds.js';
import { drawRate, type Parameters } from '../parameters.js';
import { between, chance, skewed, skewedInt, weighted } from '../random.js';

const NODES = [
  [1, 2],
  [2, 2],
  [3, 6],
  [4, 1],
  [5, 0.6],
  [6, 0.2],
  [7, 0.2],
] as const;

/** The most machines that there are. */
const MOST_MACHINES = 7;

const FAULTS: readonly (readonly [FaultKind, number])[] = [
  ['wipe', 6],
  ['strike at a change', 8],
  ['kill', 4],
  ['power', 3],
  ['kill all', 0.5],
  ['outage', 0.5],
  ['pause', 2],
  ['disk stall', 1],
  ['isolate leader', 5],
  ['isolate', 2],
  ['halves', 3],
  ['one way', 3],
  ['random links', 2],
  ['transfer', 3],
  ['power at a switch', 2],
];

/** `drawn` as such a run. */
export function members(random: Random, drawn: Parameters): Parameters {
  const { replica, clients, network } = drawn;
  const { electionMaxMs } = replica;
  const nodes = weighted(random, NODES);
  const room = Math.min(4, MOST_MACHINES - nodes);
  const spares = nextInt(random, nodes === 1 ? 2 : Math.min(1, room), room);
  const machines = Array.from({ length: nodes + spares });
  const short = chance(random, 600);
  return {
    ...drawn,
    nodes,
    spares,
    rates: machines.map(() => drawRate(random)),
    wallOffsetsMs: machines.map(() => 0),
    replica: {
      ...replica,
      maxUncommittedBytes: 16 * 1024 * 1024,
      maxUnappliedEntries: 50_000,
      // Mostly who is added gets a snapshot, with a configuration that no log holds any more.
      cutBytes: short ? skewedInt(random, 50, 500) : replica.cutBytes,
      cutMs: short ? skewedInt(random, 2, 40) : replica.cutMs,
      logKeepBytes: short ? skewedInt(random, 1, 100) : replica.logKeepBytes,
    },
    // Nothing of long ago comes again: that a lost disk is silent is known soon.
    network: { ...network, latencyMs: [0.05, skewed(random, 0.2, replica.electionMinMs / 20)], replay: 0 },
    clients: {
      ...clients,
      workers: 1,
      raws: nextInt(random, 1, 2),
      limitsEveryMs: 0,
      membersEveryMs: skewed(random, 0.1, 1) * electionMaxMs,
    },
    holdMs: 0,
    startsMs: 20,
    firstStartsLast: true,
    durationMs: between(random, 8, 20) * electionMaxMs,
    // A change has many steps, each with messages to everybody.
    safetyEvents: (nodes > 5 ? 4 : 2) * drawn.safetyEvents,
    toTheLastLease: false,
    faultEveryMs: between(random, 0.5, 3) * electionMaxMs,
    faultMs: [0.1 * electionMaxMs, 3 * electionMaxMs],
    faultWeights: FAULTS,
    onceFaults: [
      ['leave to a newcomer', 500, 0.05],
      ['stall within a removal', 500, 0.05],
    ],
    // A deaf leader might begin a change that needs its own vote.
    deaf: 'nobody',
  };
}
