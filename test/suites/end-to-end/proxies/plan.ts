/** Draws everything that a seed decides. The timing of the real processes still differs between runs. */
import { createRandom, nextInt, type Random } from '../../../../src/base/random.js';
import type { Loss } from './packets.js';

const LANGUAGES = ['TypeScript', 'Python', 'Java', 'Go'] as const;
const NODE_FAULTS = ['kill the leader', 'kill a follower', 'restart all', 'freeze the leader', 'transfer'] as const;

export type Language = (typeof LANGUAGES)[number];
export type NodeFault = (typeof NODE_FAULTS)[number];

/** A job's grace is short, because the leader delays a run by only 6 s. A slow holder cannot use it up without a witness. */
export const GRACE_MS = { standby: 6_000, scheduled: 2_000 };
export const PROXY_FAULT_AT_MS = 1_000;
export const SHUTDOWN_LIMIT_MS = 20_000;
/** This outlasts a client's 25 s of patience with a silent lifeline, and a grace after that. */
export const ROUND_MS = 35_000;
/** When a holder's fault starts and ends. A late one starts after a reload's GOAWAY, and before its shutdown limit. */
export const SPANS = {
  brief: { fromMs: 0, toMs: 10_000 },
  long: { fromMs: 0, toMs: ROUND_MS },
  late: { fromMs: 18_000, toMs: ROUND_MS },
};

/** What happens to one team in one round. */
export interface Turn {
  readonly holderFault: 'none' | 'pause' | Loss;
  readonly span: keyof typeof SPANS;
  readonly proxyFault: 'none' | 'reload' | 'restart';
  readonly downMs: number;
  readonly death: 'kill' | 'host failure';
  readonly successor: Language;
}

/** The workers that compete for one domain. Each team has its own proxy, so no other team is its witness. */
export interface TeamPlan {
  readonly kind: keyof typeof GRACE_MS;
  readonly proxy: 'nginx' | 'haproxy';
  readonly firstHolder: Language;
  readonly turns: readonly Turn[];
}

/** What happens to the cluster in one round. */
export interface Round {
  readonly nodeFault: NodeFault | 'none';
  readonly atMs: number;
  readonly transfersAfterDeaths: boolean;
}

export interface Plan {
  readonly teams: readonly TeamPlan[];
  readonly rounds: readonly Round[];
  /** The holder that spends the first round behind a proxy that buffers. */
  readonly buffered: Language;
}

/** The first round disturbs only the holders, because any reconnection could pardon a holder that was wrongly suspected. */
export function drawPlan(seed: number): Plan {
  const random = createRandom(seed);
  const scheduled = pick(random, LANGUAGES);
  const teams = LANGUAGES.map((language, at): TeamPlan => {
    const holderFault = pick(random, ['loss to it', 'loss to it', 'loss both ways', 'pause']);
    const first: Turn = { ...drawTurn(random), holderFault, span: 'long', proxyFault: 'none', death: 'kill' };
    return {
      kind: language === scheduled ? 'scheduled' : 'standby',
      proxy: (seed + at) % 2 === 0 ? 'nginx' : 'haproxy',
      firstHolder: language,
      turns: [first, drawTurn(random), drawTurn(random)],
    };
  });
  const calm: Round = { nodeFault: 'none', atMs: 0, transfersAfterDeaths: false };
  const rough: Round = {
    nodeFault: pick(random, NODE_FAULTS),
    atMs: pick(random, [PROXY_FAULT_AT_MS, nextInt(random, 0, SHUTDOWN_LIMIT_MS)]),
    transfersAfterDeaths: pick(random, [false, false, true]),
  };
  const buffered = LANGUAGES.at((seed - 1) % LANGUAGES.length) ?? 'Go';
  return { teams, buffered, rounds: pick(random, [true, false]) ? [calm, rough, calm] : [calm, calm, rough] };
}

function drawTurn(random: Random): Turn {
  return {
    holderFault: pick(random, ['none', 'none', 'pause', 'pause', 'loss to it', 'loss both ways', 'partial loss']),
    span: pick(random, ['brief', 'long', 'late']),
    proxyFault: pick(random, ['none', 'reload', 'reload', 'restart', 'restart']),
    downMs: pick(random, [0, 3_000, 10_000]),
    death: pick(random, ['kill', 'kill', 'kill', 'kill', 'host failure']),
    successor: pick(random, LANGUAGES),
  };
}

function pick<const T>(random: Random, choices: readonly [T, ...T[]]): T {
  return choices[nextInt(random, 0, choices.length - 1)] ?? choices[0];
}
