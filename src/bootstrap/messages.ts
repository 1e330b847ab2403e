/** What a member that forms, or waits, says to people: what is wrong or missing, and the next step. */
import type { Incarnation, NodeId } from '../base/ids.js';
import {
  BUILD_DATE_UNIX_MS,
  MAX_CLOCK_AFTER_BUILD_MS,
  MAX_FLOOR_AHEAD_US,
  MAX_FORMING_CLOCK_SPREAD_MS,
} from '../base/limits.js';
import type { Revision } from '../base/revision.js';
import type { Member, MemberAddress } from '../raft/types.js';
import type { FormRequest } from '../replica/types.js';

/** Who waits: what it was started with. */
export interface Waiting {
  readonly self: Member;
  readonly cluster: string;
  /** Of the configuration file. */
  readonly members: readonly MemberAddress[];
}

/** Two wall clocks that may not begin a history together. `whose` is "… and …". */
export function clocksApart(whose: string, apartMs: number): string {
  return (
    `the wall clocks of ${whose} are ${Math.round(apartMs / 1_000)} s apart and may differ by ${MAX_FORMING_CLOCK_SPREAD_MS / 1_000} s ` +
    'at forming (tokens begin at the clock): set the clocks, then start again'
  );
}

/** F1, S8.4: a clock or a floor that no history may begin with. */
export function clockFault(clockUs: number, floor: Revision | undefined): string | undefined {
  const clockMs = clockUs / 1_000;
  if (clockMs < BUILD_DATE_UNIX_MS)
    return 'the wall clock is before the date of this release: set the clock, then start again';
  if (clockMs > BUILD_DATE_UNIX_MS + MAX_CLOCK_AFTER_BUILD_MS)
    return 'the wall clock is more than 20 years after the date of this release: set the clock, then start again';
  if (floor !== undefined && floor > clockUs + MAX_FLOOR_AHEAD_US)
    return `the floor ${floor} is more than 10 years ahead of the clock ${clockUs}: give a floor that was read at a resource`;
  return undefined;
}

/** This directory is empty, and `holder` belongs to a history of the cluster. `answers`: what the others said last. */
export function notAdmitted(waiting: Waiting, holder: FormRequest, answers: readonly FormRequest[]): string {
  const { self, cluster } = waiting;
  const { genesis, listedDirectory } = holder;
  const { incarnation } = holder.hello;
  const known = listedDirectory === '' ? genesis?.members.find(({ node }) => node === self.node) : undefined;
  const directory = known?.directory ?? listedDirectory;
  if (directory === '') {
    return `cluster "${cluster}" exists already (incarnation ${incarnation}) and has no member ${self.node}. This node waits to be added: run "${addCommand(waiting)}" at any living member. To form a cluster of its own, give it another name`;
  }
  const what = `cluster "${cluster}" knows ${self.node} with data directory ${directory}, and this one is ${self.directory}: the disk was wiped or replaced, or this is another node's directory`;
  const few = genesis === undefined ? undefined : fewHolders(genesis.members, incarnation, answers);
  if (few !== undefined) return `${what}. ${few}`;
  return (
    `${what}. A wiped member has forgotten its votes and may not come back as the same. The other members go on without it. ` +
    `This node waits to take its place: run "fencepost member replace ${self.node}" at any living member, or put the old disk back`
  );
}

/** Nobody of a cluster was heard of. */
export function notAddedYet(waiting: Waiting): string {
  return (
    `the data directory is empty and this node was started without --form: it waits to be added to a cluster by "${addCommand(waiting)}" at any living member. ` +
    'To begin a new cluster, start all members with --form'
  );
}

function addCommand({ self, members }: Waiting): string {
  const address = members.find(({ node }) => node === self.node)?.peerAddress ?? 'HOST:PORT';
  return `fencepost member add ${self.node} ${address}`;
}

/** Only while fewer than a majority hold the record was nothing granted, and may all be emptied (design 3). */
function fewHolders(
  members: readonly Member[],
  incarnation: Incarnation | '',
  answers: readonly FormRequest[],
): string | undefined {
  const holders = answers.filter(({ hello }) => hello.incarnation === incarnation).length;
  const majority = Math.floor(members.length / 2) + 1;
  if (answers.length < members.length - 1 || holders >= majority) return undefined;
  return (
    `Only ${holders} of ${members.length} members hold its record. If the others never did, forming was broken off and nothing was granted: ` +
    'empty the data directories of all members and form again. If they lost it, leases may be in force: put the old disks back, or form again with --hold-ms'
  );
}

/** What keeps members that were all started to form from forming; '' for nothing. */
export function formingWaits(silent: readonly NodeId[], notForming: readonly NodeId[]): string {
  const waits = [
    ...(silent.length > 0 ? [`for ${silent.join(', ')} to answer`] : []),
    ...(notForming.length > 0 ? [`for ${notForming.join(', ')} to be started with --form`] : []),
  ];
  return waits.length === 0 ? '' : `forming waits ${waits.join(' and ')}`;
}
