import { nextInt } from '../../../../src/base/random.js';
import type { FaultKind } from '../faults/kinds.js';
import { drawRate, type Parameters } from '../parameters.js';
import { between, chance, skewed, skewedInt, weighted, type Streams } from '../random.js';

const NODES = [
  [1, 2],
  [2, 2],
  [3, 6],
  [4, 1],
  [5, 0.6],
  [6, 0.2],
  [7, 0.2],
] as const;

/** The maximum number of initial members and spares together. */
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

/**
 * Profile: the membership changes constantly. Machines are added, promoted, removed and moved, and lost disks are
 * replaced. Leaders, voters and learners are killed or partitioned at any step of a change.
 */
export function members(of: Streams, drawn: Parameters): Parameters {
  const { replica, clients, network } = drawn;
  const { electionMaxMs } = replica;
  const nodes = weighted(of('nodes'), NODES);
  const room = Math.min(4, MOST_MACHINES - nodes);
  const spares = nextInt(of('spares'), nodes === 1 ? 2 : Math.min(1, room), room);
  const machines = Array.from({ length: nodes + spares });
  const short = chance(of('short'), 600);
  return {
    ...drawn,
    nodes,
    spares,
    rates: machines.map(() => drawRate(of('rates'))),
    wallOffsetsMs: machines.map(() => 0),
    replica: {
      ...replica,
      maxUncommittedBytes: 16 * 1024 * 1024,
      maxUnappliedEntries: 50_000,
      // A new member then usually needs a snapshot, whose configuration is no longer in any log.
      snapshotAfterBytes: short ? skewedInt(of('snapshotAfterBytes'), 50, 500) : replica.snapshotAfterBytes,
      snapshotAfterMs: short ? skewedInt(of('snapshotAfterMs'), 2, 40) : replica.snapshotAfterMs,
      logKeepBytes: short ? skewedInt(of('logKeepBytes'), 1, 100) : replica.logKeepBytes,
    },
    // Old messages are not replayed, so the leader soon notices that a member with a lost disk is silent.
    network: { ...network, latencyMs: [0.05, skewed(of('latencyMs'), 0.2, replica.electionMinMs / 20)], replay: 0 },
    clients: {
      ...clients,
      readers: 0,
      workers: 1,
      rawSessions: nextInt(of('rawSessions'), 1, 2),
      semaphoresEveryMs: 0,
      limitsEveryMs: 0,
      membersEveryMs: skewed(of('membersEveryMs'), 0.1, 1) * electionMaxMs,
    },
    freezeMs: 0,
    startsMs: 20,
    firstStartsLast: true,
    durationMs: between(of('durationMs'), 8, 20) * electionMaxMs,
    // A membership change takes many steps, and each sends messages to all members.
    safetyEvents: (nodes > 5 ? 4 : 2) * drawn.safetyEvents,
    stretch: 1,
    waitForAllLeases: false,
    faultEveryMs: between(of('faultEveryMs'), 0.5, 3) * electionMaxMs,
    faultMs: [0.1 * electionMaxMs, 3 * electionMaxMs],
    faultWeights: FAULTS,
    onceFaults: [
      ['leave to a newcomer', 500, 0.05],
      ['stall within a removal', 500, 0.05],
      ['restore', 600, 0.1],
    ],
    // A leader that receives nothing might start a change that needs its own vote.
    deaf: 'nobody',
  };
}
