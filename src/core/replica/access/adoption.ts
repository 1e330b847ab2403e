/**
 * The leader makes the access file of a majority of the voters the cluster's rules.
 *
 * A majority is not enough to replace rules. A host that was down during a revocation and a new member with an old file could
 * otherwise undo that revocation. One member of the majority must be a witness of an edit: it has had the current rules, or
 * its file has changed since they took effect. While the membership stays the same, every majority includes a witness.
 */
import { ACCESS_RULES_VERSION } from '../../../base/cluster-version.js';
import type { AccessRules } from '../../../base/generated/internal.js';
import { keyOf, sameMember } from '../../raft/member.js';
import { quorumValue, voterSetsOf } from '../../raft/quorum.js';
import type { Member } from '../../raft/types.js';
import { proposeInternal } from '../leader/propose.js';
import { currentConfiguration, listedMembers } from '../membership/current.js';
import { peerView } from '../peers/state.js';
import { nextEntryVersion } from '../revisions/cluster-version.js';
import type { Context, Leadership } from '../state.js';

/** The digest of a member without an access file. */
const NO_FILE = '';

/** Proposes the rules that a majority has, if they are new. Returns true if the leader may now start calls. */
export function continueAdoption(context: Context, leadership: Leadership): boolean {
  const { access } = leadership;
  if (access.hasNews && !access.isAdopting && nextEntryVersion(context) >= ACCESS_RULES_VERSION) {
    access.hasNews = false;
    adoptMajorityFile(context, leadership);
  }
  if (access.isSettled || awaitsFirstRules(context, leadership)) return false;
  access.isSettled = true;
  access.confirmingAt = -Infinity;
  return true;
}

/** Whether the cluster has no rules yet, as after a restore, and a majority may have another file than this leader. */
function awaitsFirstRules(context: Context, leadership: Leadership): boolean {
  const own = context.access.file?.stored.digest;
  if (context.lease.access !== undefined || own === undefined || !isReplicating(context, leadership)) return false;
  const members = listedMembers(context);
  const digestOf = (member: Member): string | undefined => digestAt(context, leadership, member);
  const others = members.map(digestOf).filter((digest) => digest !== own && digest !== NO_FILE);
  const mayHave = (digest: string | undefined): Member[] =>
    members.filter((member) => (digestOf(member) ?? digest) === digest);
  return others.some((digest) => isMajority(context, mayHave(digest)));
}

/**
 * Whether the cluster replicates its rules, or is about to. The leader of a restored cluster raises the version as soon as
 * it hears all members, so it waits a moment for that.
 */
export function isReplicating(context: Context, { ready }: Leadership): boolean {
  const { options, peers, time } = context;
  if (nextEntryVersion(context) >= ACCESS_RULES_VERSION) return true;
  if (time.nowMs - (ready?.since ?? time.nowMs) >= options.electionMinMs) return false;
  const versions = listedMembers(context).map(({ node }) => peerView(peers, node)?.maxClusterVersion ?? Infinity);
  return Math.min(options.maxClusterVersion, ...versions) >= ACCESS_RULES_VERSION;
}

function isMajority(context: Context, members: readonly Member[]): boolean {
  const keys = new Set(members.map(keyOf));
  return quorumValue(voterSetsOf(currentConfiguration(context)), (voter) => Number(keys.has(voter))) === 1;
}

function adoptMajorityFile(context: Context, leadership: Leadership): void {
  const current = context.lease.access;
  const members = listedMembers(context);
  const having = (digest: string): Member[] =>
    members.filter((member) => digestAt(context, leadership, member) === digest);
  const digests = new Set(members.flatMap((member) => digestAt(context, leadership, member) ?? []));
  const wanted = [...digests].find((digest) => mayAdopt(context, leadership, digest, having(digest)));
  if (wanted !== undefined) {
    const sources = having(wanted);
    const rules = wanted === NO_FILE ? undefined : fetchRules(context, leadership, wanted, sources);
    if (rules !== undefined || wanted === NO_FILE) propose(context, leadership, rules, sources);
  } else if (current !== undefined) {
    const known = members.filter(({ directory }) => current.sources.includes(directory));
    const added = having(current.rules.digest).filter(({ directory }) => !current.sources.includes(directory));
    if (added.length > 0) propose(context, leadership, current.rules, [...known, ...added]);
  }
}

/** Returns the digest of a member's file. A report from before the current rules may be arbitrarily old. */
function digestAt({ options, access, lease }: Context, leadership: Leadership, member: Member): string | undefined {
  if (sameMember(member, options.self)) return access.file?.stored.digest ?? NO_FILE;
  const report = leadership.access.reports.get(keyOf(member));
  return report?.since === (lease.access?.since ?? 0) ? report.digest : undefined;
}

function mayAdopt(context: Context, leadership: Leadership, digest: string, members: readonly Member[]): boolean {
  const current = context.lease.access;
  if (digest === (current?.rules.digest ?? NO_FILE) || !isMajority(context, members)) return false;
  const isEdited = (member: Member): boolean =>
    sameMember(member, context.options.self)
      ? context.access.isEdited
      : leadership.access.reports.get(keyOf(member))?.isEdited === true;
  return (
    current === undefined || members.some((member) => current.sources.includes(member.directory) || isEdited(member))
  );
}

/** Returns the rules with `digest`, or asks one of `sources` for them. The leader's own file may be another one. */
function fetchRules(
  { access, options, time }: Context,
  { access: leader }: Leadership,
  digest: string,
  sources: readonly Member[],
): AccessRules | undefined {
  const known = [access.file?.stored, leader.fetched].find((rules) => rules?.digest === digest);
  if (known !== undefined || time.nowMs - leader.askedAt < options.electionMaxMs) return known;
  const heardAt = (member: Member): number => leader.reports.get(keyOf(member))?.receivedAt ?? -Infinity;
  const [latest] = sources.toSorted((left, right) => heardAt(right) - heardAt(left));
  leader.asks = latest && keyOf(latest);
  leader.askedAt = time.nowMs;
  return undefined;
}

function propose(
  context: Context,
  leadership: Leadership,
  rules: AccessRules | undefined,
  members: readonly Member[],
): void {
  const { access } = leadership;
  const resume = (): void => {
    access.isAdopting = false;
    access.hasNews = true;
    access.fetched = undefined;
    access.askedAt = -Infinity;
  };
  const command = { type: 'adoptAccess', rules, sources: members.map(({ directory }) => directory) } as const;
  access.isAdopting = proposeInternal(context, leadership, command, { resume }) !== undefined;
}
