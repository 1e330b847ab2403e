/** Who is a member, as the logs of the running ones say: for faults that must leave a majority, and for what holds in the end. */
import { keyOf } from '../../src/raft/member.js';
import type { Configuration, Member } from '../../src/raft/types.js';
import { membershipOf } from '../../src/raft/view.js';
import type { Context } from '../../src/replica/state.js';
import type { SimMember } from './member.js';
import type { SimNetwork } from './network/network.js';

type Raft = Context['raft'];

/** Every member that a configuration ever listed. */
export class Admitted {
  readonly #keys = new Set<string>();
  readonly #seen = new WeakSet<Configuration>();

  /** Looks at the configuration that a running core goes by. */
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

/** Everybody whom a configuration names. */
function listedBy({ voters, outgoing, learners }: Configuration): readonly Member[] {
  return [...voters, ...outgoing, ...learners];
}

/** Whether `leader` takes this machine, with the directory that it has now, for a member; true while nobody leads. */
export function isListed(leader: SimMember | undefined, { member }: SimMember): boolean {
  const raft = leader?.replica?.context.raft;
  if (raft === undefined) return true;
  return member !== undefined && names(membershipOf(raft).configuration, member);
}

/**
 * Whether this disk may be lost. Of every half that counts, or may count again when a log is cut, more than half must still
 * hold what they promised; and everybody must run, or there may be a log that nobody sees.
 */
export function maySpare(members: readonly SimMember[], member: SimMember): boolean {
  const { process } = member;
  if (process === undefined || isLost(member)) return false;
  const rafts = members.flatMap(({ replica }) => (replica === undefined ? [] : [replica.context.raft]));
  const [newest] = rafts.flatMap((raft) => openConfigurations(raft).slice(0, 1)).sort((a, b) => b.index - a.index);
  if (newest === undefined) return false;
  const open = rafts
    .filter((raft) => names(newest.configuration, raft.options.self))
    .flatMap((raft) => openConfigurations(raft).map(({ configuration }) => configuration));
  const holder = ({ node, directory }: Member): SimMember | undefined =>
    members.find((each) => each.node === node && each.member?.directory === directory && !isLost(each));
  const own = keyOf(process.member);
  return open.every((configuration) => {
    if (listedBy(configuration).some((each) => holder(each)?.process === undefined && holder(each) !== undefined))
      return false;
    return [configuration.voters, configuration.outgoing].every((half) => {
      if (!half.some((voter) => keyOf(voter) === own)) return true;
      return 2 * (half.filter((voter) => holder(voter) === undefined).length + 1) < half.length;
    });
  });
}

/** No change of the members is half done at this leader: its configuration is not joint, and it votes in it. */
export function isSettled(raft: Raft): boolean {
  const { voters, outgoing } = membershipOf(raft).configuration;
  return outgoing.length === 0 && voters.some((voter) => keyOf(voter) === raft.key);
}

/** One line for each machine: whom its log lists, and what it is by that. For people who look at a cluster that stands still. */
export function describeMembers(members: readonly SimMember[]): string {
  return members.map(textOf).join('\n');
}

function textOf(machine: SimMember): string {
  const { node, replica, member, wiped } = machine;
  if (replica === undefined || member === undefined) return `${node} ${wiped ? 'lost its disk' : 'is no member'}`;
  const { raft } = replica.context;
  const last = raft.log.entries.at(-1) ?? raft.log.anchor;
  const open = openConfigurations(raft).map(({ index, configuration }) => {
    const [voters, outgoing, learners] = [configuration.voters, configuration.outgoing, configuration.learners].map(
      (each) => each.map(shortName).join(' '),
    );
    return `${index}: ${outgoing === '' ? '' : `${outgoing} → `}${voters}${learners === '' ? '' : ` + ${learners}`}`;
  });
  const { term } = raft.hard;
  return `${shortName(member)} ${raft.role.type} t${term} commit ${raft.commit} last ${last.index}@${last.term}${raft.expelled ? ' told that it is none' : ''}; ${open.join('; ')}`;
}

function shortName({ node, directory }: Member): string {
  return `${node}/${directory.slice(0, 3)}`;
}

/** Everybody hears everybody, and no leader works at a change of the members. */
export function isQuiet(members: readonly SimMember[], { wire }: SimNetwork): boolean {
  return members.every(({ node, replica }) => {
    const work = replica?.context.leadership?.memberWork ?? [];
    return work.length === 0 && members.every((other) => !wire.isCut(node, other.node));
  });
}

/** The newest one that is known to be committed, and those behind it. */
function openConfigurations({ configurations, commit }: Raft): Raft['configurations'] {
  return configurations.filter((_each, at) => (configurations[at + 1]?.index ?? Infinity) > commit);
}

/** Whether it lists that member, in whatever role. */
export function names(configuration: Configuration, member: Member): boolean {
  return listedBy(configuration).some((each) => keyOf(each) === keyOf(member));
}

function isLost({ wiped, flipped }: SimMember): boolean {
  return wiped || flipped;
}
