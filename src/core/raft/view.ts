/** Read-only views of the core. */
import { configurationFor, currentConfiguration, isListed } from './configuration.js';
import { isInContact } from './evidence.js';
import { entriesIn, lastIndexOf, termAt } from './log.js';
import * as persist from './persist.js';
import type { Raft } from './state.js';
import type { Configuration, Entry, Member } from './types.js';

/** Returns the index of the last entry, whether or not it is durable. */
export function lastIndex(raft: Raft): number {
  return lastIndexOf(raft.log);
}

/** Returns the index up to which the log is durable on this node. A durable snapshot must not exceed it. */
export function stableIndex(raft: Raft): number {
  return raft.persistence.stable;
}

/**
 * Returns the index up to which the current log is durable or in the write in flight. A truncation lowers it, even if
 * the write in flight still contains the removed entries. A snapshot must not be queued above this index; otherwise a
 * crash could leave the snapshot ahead of the log.
 */
export function submittedIndex(raft: Raft): number {
  return raft.persistence.submittedTo;
}

/**
 * Returns the log that the disk has after the write in flight. It is undefined while that log has entries that are gone from
 * memory, because a truncation or an install is still to be written.
 */
export function submittedLog(
  raft: Raft,
): { readonly compactionIndex: number; readonly entries: readonly Entry[] } | undefined {
  const { log, persistence } = raft;
  if (persistence.truncateFrom !== undefined || persist.isInstalling(raft)) return undefined;
  const compactionIndex = log.compactionPoint.index;
  return { compactionIndex, entries: entriesIn(log, compactionIndex, persistence.submittedTo) };
}

/** Returns the index up to which entries are known to be committed. */
export function commitIndex(raft: Raft): number {
  return raft.commit;
}

/** Returns the payload size of the leader's uncommitted entries, or 0 if this member is not the leader. */
export function uncommittedBytes(raft: Raft): number {
  return raft.role.type === 'leader' ? raft.role.uncommittedBytes : 0;
}

/** Returns the term at `index`, or undefined if that entry is compacted or beyond the end of the log. */
export function termOf(raft: Raft, index: number): number | undefined {
  return termAt(raft.log, index);
}

/** Returns this member's role. A pre-candidate counts as a candidate. */
export function roleName(raft: Raft): 'follower' | 'candidate' | 'leader' {
  return raft.role.type;
}

/** Returns the leader of the current term, if this member knows it. */
export function leaderOf(raft: Raft): Member | undefined {
  return raft.leader;
}

/** Whether this member believes that it leads. Only a ReadIndex round shows that no newer leader exists. */
export function isLeader(raft: Raft): boolean {
  return raft.role.type === 'leader';
}

/** True from the acceptance of a snapshot until the switch to it is durable. No other snapshot may be staged then. */
export function isInstalling(raft: Raft): boolean {
  return persist.isInstalling(raft);
}

/** Returns the configuration at `index` and the index of its entry. `index` must not be before the latest snapshot. */
export function configurationAt(raft: Raft, index: number): { configuration: Configuration; index: number } {
  const found = configurationFor(raft.configurations, index);
  return { configuration: found.configuration, index: found.index };
}

/** Returns the current configuration, which may be uncommitted. `configuration` is a new object after each change. */
export function membershipOf(raft: Raft): {
  readonly configuration: Configuration;
  /** The index of the configuration entry. */
  readonly index: number;
  /** True if the configuration is committed and not joint, so the next change may start. */
  readonly settled: boolean;
} {
  const { configuration, index } = currentConfiguration(raft.configurations);
  return { configuration, index, settled: index <= raft.commit && configuration.outgoing.length === 0 };
}

/** False if the current configuration does not list this member, or if a leader has reported its removal. */
export function isMember(raft: Raft): boolean {
  return isListed(currentConfiguration(raft.configurations), raft.key) && !raft.removed;
}

/** A leader's view of another member. */
export interface FollowerView {
  readonly member: Member;
  /** The highest index that the member has acknowledged as durable. */
  readonly match: number;
  /** Whether the member has replied within the minimum election timeout. */
  readonly active: boolean;
  /** The ticks since its last reply. */
  readonly silentTicks: number;
  /** The length of its latest period of contact, which is a series of replies without a gap. */
  readonly contactTicks: number;
  /** The latest gaps before that period, oldest first. */
  readonly gaps: readonly { readonly ticksAgo: number; readonly ticks: number }[];
  /** For how long it has lacked entries without acknowledging one, as of its last reply. */
  readonly stalledTicks: number;
  /** For how long it has kept up with the log. */
  readonly keptUpTicks: number;
  readonly needsSnapshot: boolean;
  readonly diskLow: boolean;
  readonly voter: boolean;
}

/** Returns the other members in key order, or an empty list if this member is not the leader. */
export function followers(raft: Raft): readonly FollowerView[] {
  if (raft.role.type !== 'leader') return [];
  return [...raft.role.peers.values()].map((peer) => ({
    member: peer.member,
    match: peer.match,
    active: isInContact(raft, peer),
    silentTicks: raft.ticks - peer.repliedAt,
    contactTicks: peer.repliedAt - peer.contactSince,
    gaps: peer.gaps.map(({ from, to }) => ({ ticksAgo: raft.ticks - from, ticks: to - from })),
    stalledTicks: peer.repliedAt - Math.max(peer.progressedAt, peer.contactSince),
    keptUpTicks: peer.repliedAt - peer.laggedAt,
    needsSnapshot: peer.flow.type === 'snapshot',
    diskLow: peer.diskLow,
    voter: peer.voter,
  }));
}

/** Whether any follower of this leader has reported low disk space. */
export function someDiskLow({ role }: Raft): boolean {
  if (role.type === 'leader') for (const { diskLow } of role.peers.values()) if (diskLow) return true;
  return false;
}
