/** The search for damage on this node's disk, and the repairs of this node and of its peers. */
import type { NodeId } from '../../../base/ids.js';
import type { Repair } from './types.js';
import type { Member } from '../../raft/types.js';

/** The state of every member. */
export interface RepairState {
  /** When the next scrub is due. It is undefined before the first tick, and Infinity while the store is busy. */
  scrubAt: number | undefined;
  /** When the latest scrub ended. */
  scrubbedAt: number;
  /** The number of scrubs that found no damage. */
  cleanScrubs: number;
  /** The store's finding, until a rewrite has mended it. */
  damage: string | undefined;
  /** The earliest time for the next rewrite. It is Infinity while one runs. */
  rewriteAt: number;
  /** The repair that the running rewrite will be. */
  rewriting: Repair | undefined;
  /** The finding that was one too many. The node then leaves the cluster, even if a rewrite succeeds. */
  failing: string | undefined;
  /** This directory's repairs, oldest first. */
  repairs: readonly Repair[];
  /** For each node that is being replaced, the time until which no other repair begins. */
  readonly turnEnds: Map<NodeId, number>;
}

export function createState(repairs: readonly Repair[]): RepairState {
  return {
    scrubAt: undefined,
    scrubbedAt: -Infinity,
    cleanScrubs: 0,
    damage: undefined,
    rewriteAt: -Infinity,
    rewriting: undefined,
    failing: undefined,
    repairs,
    turnEnds: new Map(),
  };
}

/** Whether this node's disk is known to be damaged or failing. */
export function hasBadDisk({ damage, failing }: RepairState): boolean {
  return damage !== undefined || failing !== undefined;
}

/** Returns what monitoring shows. */
export function repairView(state: RepairState): Readonly<Pick<RepairState, 'repairs' | 'cleanScrubs'>> {
  return state;
}

/** The state of one leader term. */
export interface RepairLeaderState {
  /** When the leader next looks for peers that need a repair. */
  lookAt: number;
  /** The open requests for an identity, with the index of the configuration at that time. */
  readonly asked: Map<NodeId, { readonly peerAddress: string; readonly since: number }>;
  /** The reason that was last logged for not repairing a peer. */
  obstacle: string | undefined;
  /** The earliest time at which a leader with a bad disk tries to transfer its leadership. */
  resignAt: number;
  /** The target of that leader's last transfer. */
  triedLast?: Member;
}

export function createLeaderState(): RepairLeaderState {
  return { lookAt: -Infinity, asked: new Map(), obstacle: undefined, resignAt: -Infinity };
}
