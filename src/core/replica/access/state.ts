/** What a member knows about access rules besides the replicated state. See docs/internals/access.md. */
import type * as stored from '../../../base/generated/internal.js';
import type { MemberKey } from '../../raft/types.js';
import type { ReplicaOptions } from '../types.js';
import { type Policy, policyOf } from './policy.js';

/** A confirmation lasts for this many maximum election timeouts, so that it outlives an election. */
const CONFIRMED_TIMEOUTS = 5;

/** The cluster adopts the file of a majority within this many maximum election timeouts. */
const ADOPTION_TIMEOUTS = 3;

/** A set of rules in both forms. */
export interface Rules {
  readonly stored: stored.AccessRules;
  readonly policy: Policy;
}

/** The state of every member. */
export interface AccessState {
  /** The last valid contents of this node's access file. */
  file: Rules | undefined;
  fileChangedAt: number;
  /** Whether the rules in the file have changed since this process last saw the cluster's rules change. */
  isEdited: boolean;
  /** The rules in the applied state. They take precedence over the file. */
  cluster: Rules | undefined;
  /** The latest time at which the cluster is known to have had no newer rules than this member. */
  currentAt: number;
  /** Set from the leader's request for the contents of the file until they are sent. */
  owesRules: boolean;
}

/** A follower's latest report. */
export interface Report extends stored.AccessReport {
  readonly receivedAt: number;
}

/** The state of a leader. */
export interface AccessLeaderState {
  readonly reports: Map<MemberKey, Report>;
  /** Set by news that may allow an adoption, and cleared when the leader has looked at it. */
  hasNews: boolean;
  /** Whether an AdoptAccess is in flight. */
  isAdopting: boolean;
  /** False while the leader starts no call, because the cluster's first rules may differ from its own file. */
  isSettled: boolean;
  /** The rules that a follower has sent on request. */
  fetched: stored.AccessRules | undefined;
  /** The follower that the next heartbeat asks for its rules. */
  asks: MemberKey | undefined;
  askedAt: number;
  /** When the leader last began to confirm its own rules. */
  confirmingAt: number;
}

export function createState(file?: stored.AccessRules, cluster?: stored.AccessRules): AccessState {
  return {
    file: file && rulesFrom(file),
    cluster: cluster && rulesFrom(cluster),
    fileChangedAt: -Infinity,
    isEdited: false,
    currentAt: -Infinity,
    owesRules: false,
  };
}

export function createLeaderState(): AccessLeaderState {
  return {
    reports: new Map(),
    hasNews: true,
    isAdopting: false,
    isSettled: false,
    fetched: undefined,
    asks: undefined,
    askedAt: -Infinity,
    confirmingAt: -Infinity,
  };
}

export function rulesFrom(rules: stored.AccessRules): Rules {
  return { stored: rules, policy: policyOf(rules) };
}

/** Returns the rules that this member enforces, or undefined if it admits everyone. */
export function enforcedRules({ cluster, file }: AccessState): Rules | undefined {
  return cluster ?? file;
}

/** Returns the policy of the cluster's rules, if the applied state has any. */
export function clusterPolicy({ cluster }: AccessState): Policy | undefined {
  return cluster?.policy;
}

/** Whether this member may rely on its rules without asking the leader. Otherwise it may have missed a revocation. */
export function rulesAreCurrent({ currentAt }: AccessState, { electionMaxMs }: ReplicaOptions, nowMs: number): boolean {
  return nowMs - currentAt < CONFIRMED_TIMEOUTS * electionMaxMs;
}

/** Whether a denial is final. It is not if newer rules may be in force, or this node's new file may be about to be. */
export function denialsAreFinal(access: AccessState, options: ReplicaOptions, nowMs: number): boolean {
  const isFileNew = nowMs - access.fileChangedAt < ADOPTION_TIMEOUTS * options.electionMaxMs;
  const isPending = isFileNew && access.file?.stored.digest !== enforcedRules(access)?.stored.digest;
  return !isPending && rulesAreCurrent(access, options, nowMs);
}

/** Whether this member has rules, and has not learnt since its start that they are current. */
export function awaitsFirstConfirmation(access: AccessState): boolean {
  return access.currentAt === -Infinity && enforcedRules(access) !== undefined;
}

/** Whether the leader may start calls. */
export function rulesAreSettled({ isSettled }: AccessLeaderState): boolean {
  return isSettled;
}
