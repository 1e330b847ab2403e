/**
 * Derives the cluster's membership from the logs of the running members. Faults use it to leave a majority intact, and
 * the final checks use it to know which members must converge.
 */
import { keyOf } from '../../../src/core/raft/member.js';
import type { Configuration, Member } from '../../../src/core/raft/types.js';
import { membershipOf } from '../../../src/core/raft/view.js';
import { hasBadDisk } from '../../../src/core/replica/repair/state.js';
import type { Context } from '../../../src/core/replica/state.js';
import type { SimMember } from './member.js';
import type { SimNetwork } from './network/network.js';

type Raft = Context['raft'];

/** The set of all members that any configuration has listed. */
export class Admitted {
  readonly #keys = new Set<string>();
  readonly #seen = new WeakSet<Configuration>();

  /** Adds the members of the current configuration of `raft`. */
  note(raft: Raft): void {
    const { configuration } = membershipOf(raft);
    if (this.#seen.has(configuration)) return;
    this.#seen.add(configuration);
    for (const member of listedBy(configuration)) this.#keys.add(keyOf(member));
  }

  has(member: Member): boolean {
    return this.#keys.has(keyOf(member));
  }
}

/** Returns all voters, outgoing voters and learners. */
function listedBy({ voters, outgoing, learners }: Configuration): readonly Member[] {
  return [...voters, ...outgoing, ...learners];
}

/** Whether the leader's configuration lists this machine with its current directory. True if there is no leader. */
export function isListed(leader: SimMember | undefined, { member }: SimMember): boolean {
  const raft = leader?.replica?.context.raft;
  if (raft === undefined) return true;
  return member !== undefined && listsMember(membershipOf(raft).configuration, member);
}

/**
 * Whether the cluster can afford to lose this member's disk. A majority of every voter set must keep its data. That
 * includes the voter sets that a log truncation could bring back. All members with an intact disk must also be running,
 * because the log of a stopped member could hold a configuration that this function cannot see.
 */
export function canLoseDisk(members: readonly SimMember[], member: SimMember): boolean {
  const { process } = member;
  if (process === undefined || isLost(member)) return false;
  const rafts = members.flatMap(({ replica }) => (replica === undefined ? [] : [replica.context.raft]));
  const [newest] = rafts.flatMap((raft) => openConfigurations(raft).slice(0, 1)).sort((a, b) => b.index - a.index);
  if (newest === undefined) return false;
  const open = rafts
    .filter((raft) => listsMember(newest.configuration, raft.options.self))
    .flatMap((raft) => openConfigurations(raft).map(({ configuration }) => configuration));
  const holder = ({ node, directory }: Member): SimMember | undefined =>
    members.find((each) => each.node === node && each.member?.directory === directory && !isLost(each));
  const own = keyOf(process.member);
  return open.every((configuration) => {
    if (listedBy(configuration).some((each) => holder(each)?.process === undefined && holder(each) !== undefined))
      return false;
    return [configuration.voters, configuration.outgoing].every((voterSet) => {
      if (!voterSet.some((voter) => keyOf(voter) === own)) return true;
      return 2 * (voterSet.filter((voter) => holder(voter) === undefined).length + 1) < voterSet.length;
    });
  });
}

/** Whether this leader has no unfinished membership change: its configuration is not joint and lists it as a voter. */
export function isSettled(raft: Raft): boolean {
  const { voters, outgoing } = membershipOf(raft).configuration;
  return outgoing.length === 0 && voters.some((voter) => keyOf(voter) === raft.key);
}

/** Describes the role, log and configurations of each machine in one line, to help debug a liveness failure. */
export function describeMembers(members: readonly SimMember[]): string {
  return members.map(textOf).join('\n');
}

function textOf(machine: SimMember): string {
  const { node, replica, member, wiped } = machine;
  if (replica === undefined || member === undefined) return `${node} ${wiped ? 'lost its disk' : 'is not a member'}`;
  const { raft } = replica.context;
  const last = raft.log.entries.at(-1) ?? raft.log.compactionPoint;
  const open = openConfigurations(raft).map(({ index, configuration }) => {
    const [voters, outgoing, learners] = [configuration.voters, configuration.outgoing, configuration.learners].map(
      (each) => each.map(shortName).join(' '),
    );
    return `${index}: ${outgoing === '' ? '' : `${outgoing} → `}${voters}${learners === '' ? '' : ` + ${learners}`}`;
  });
  const { term } = raft.hard;
  return `${shortName(member)} ${raft.role.type} t${term} commit ${raft.commit} last ${last.index}@${last.term}${raft.removed ? ' (told of its removal)' : ''}; ${open.join('; ')}`;
}

function shortName({ node, directory }: Member): string {
  return `${node}/${directory.slice(0, 3)}`;
}

/** Whether all links are up and no leader is working on a membership change. */
export function isQuiet(members: readonly SimMember[], { wire }: SimNetwork): boolean {
  return members.every(({ node, replica }) => {
    const work = replica?.context.leadership?.membership.work ?? [];
    return work.length === 0 && members.every((other) => !wire.isPartitioned(node, other.node));
  });
}

/** Returns the latest configuration that is known to be committed, and all later ones. */
function openConfigurations({ configurations, commit }: Raft): Raft['configurations'] {
  return configurations.filter((_each, at) => (configurations[at + 1]?.index ?? Infinity) > commit);
}

/** Whether the configuration lists the member in any role. */
export function listsMember(configuration: Configuration, member: Member): boolean {
  return listedBy(configuration).some((each) => keyOf(each) === keyOf(member));
}

/** A member that knows of damage may be about to stop. */
function isLost({ wiped, corrupted, replica }: SimMember): boolean {
  return wiped || corrupted || (replica !== undefined && hasBadDisk(replica.context.repair));
}
