/**
 * Forming (design 3; F1–F3, F14, S2.3, S10): how a history begins, before any election, and how a directory that is
 * added later gets its record. All initial members, each new, exchange who they are; the one with the smallest node id
 * writes one Genesis, stores it, offers it; each accepts one in its life. A machine of its own beside the replica:
 * events in, effects out. It goes on for as long as the process lives, because every holder offers the record to listed
 * directories that lack it.
 */
import { assert } from '../base/assert.js';
import { digestBytes, digestText } from '../base/digest.js';
import type { BootId, DirectoryId, Incarnation, NodeId } from '../base/ids.js';
import { MAX_FORMING_CLOCK_SPREAD_MS } from '../base/limits.js';
import type { Revision } from '../base/revision.js';
import { encodeUtf8 } from '../base/utf8.js';
import type { StateLimits } from '../lease/types.js';
import { sameMember } from '../raft/member.js';
import type { Member, MemberAddress } from '../raft/types.js';
import type { FormRequest, FormResponse, Genesis, ListedMember, Time } from '../replica/types.js';
import { clockFault, clocksApart, formingWaits, notAddedYet, notAdmitted } from './messages.js';

/** The newest format of frames and records that this release speaks. */
export const FORMAT = 1;
/** Members that have not answered are asked again this often. */
const ASK_EVERY_MS = 200;
/** A member that refuses to form still answers for this long, so that the others learn why. */
const REFUSE_AFTER_MS = 1_000;
/** How often a member that waits says what it waits for. */
const SAY_EVERY_MS = 10_000;

/** Fixed at creation. */
export interface FormingOptions {
  readonly self: Member;
  readonly boot: BootId;
  readonly cluster: string;
  readonly members: readonly MemberAddress[];
  /** Given `--form`: this start may begin a history. Without it an empty directory waits to be added (S10). */
  readonly form: boolean;
  /** A revision that the first one must exceed; given by an operator. */
  readonly floor: Revision | undefined;
  readonly holdMs: number;
  readonly limits: StateLimits;
  /** Drawn for the case that this member writes the record. */
  readonly incarnation: Incarnation;
  /** The record that the directory holds already. */
  readonly genesis: Genesis | undefined;
}

/** Everything that can happen while forming and after. */
export type FormingEvent =
  | { readonly type: 'tick' }
  /** What a process that was asked answered. */
  | { readonly type: 'answered'; readonly peer: MemberAddress; readonly response: FormResponse }
  /** It could not be asked. */
  | { readonly type: 'unreachable'; readonly peer: MemberAddress }
  /** Another member asks; answered by one `respond` effect with the same id. */
  | { readonly type: 'asked'; readonly id: number; readonly request: FormRequest }
  /** The record is durable and the directory is a member's. */
  | { readonly type: 'stored' }
  /** Whom the configuration in force lists now; after `formed` only. */
  | { readonly type: 'configured'; readonly members: readonly ListedMember[] };

/** What the caller does, in order. */
export type FormingEffect =
  | { readonly type: 'ask'; readonly peer: MemberAddress; readonly request: FormRequest }
  | { readonly type: 'respond'; readonly id: number; readonly response: FormResponse }
  /** Make the directory a member's with this record; then `stored`. */
  | { readonly type: 'store'; readonly genesis: Genesis }
  /** The replica may start. */
  | { readonly type: 'formed'; readonly genesis: Genesis }
  /** This process must end with this message (exit code 1). */
  | { readonly type: 'refused'; readonly message: string }
  | { readonly type: 'log'; readonly message: string };

/** One member's part in forming. */
export interface Forming {
  step(time: Time, events: readonly FormingEvent[]): FormingEffect[];
}

interface Peer {
  readonly address: MemberAddress;
  /** The last answer; undefined when the last ask failed. */
  answer: FormResponse | undefined;
  /** An ask has ended, one way or the other. */
  tried: boolean;
  asking: boolean;
  askedAt: number;
}

interface Machine {
  readonly options: FormingOptions;
  peers: readonly Peer[];
  /** Whom a holder of the record offers it to. */
  listed: readonly Member[];
  /** A member of a history of this name that asked although this node's list does not name it. */
  stranger: FormRequest | undefined;
  state:
    | { readonly type: 'seeking' }
    | { readonly type: 'storing'; readonly genesis: Genesis }
    | { readonly type: 'member'; readonly genesis: Genesis }
    | { readonly type: 'refusing'; readonly message: string; readonly since: number; told: boolean };
  /** Asks that are answered once the record is stored. */
  readonly waiting: { readonly id: number; readonly request: FormRequest }[];
  said: { readonly text: string; readonly at: number } | undefined;
  time: Time;
  out: FormingEffect[];
}

/** The machine for one start of one directory. */
export function createForming(options: FormingOptions): Forming {
  const { genesis } = options;
  const machine: Machine = {
    options,
    peers: peersAt(options, options.members),
    listed: genesis?.members ?? [],
    stranger: undefined,
    state: genesis === undefined ? { type: 'seeking' } : { type: 'member', genesis },
    waiting: [],
    said: undefined,
    time: { nowMs: 0, unixMs: 0 },
    out: [],
  };
  if (genesis !== undefined) machine.out.push({ type: 'formed', genesis });
  return {
    step(time, events) {
      machine.time = time;
      for (const event of events) take(machine, event);
      const { out } = machine;
      machine.out = [];
      return out;
    },
  };
}

/** Everybody else, each node once: of two directories of one node there is one process. */
function peersAt({ self }: FormingOptions, members: readonly MemberAddress[]): Peer[] {
  const addresses = new Map(members.map(({ node, peerAddress }) => [node, { node, peerAddress }]));
  return [...addresses.values()]
    .filter(({ node, peerAddress }) => node !== self.node && peerAddress !== '')
    .map((address) => ({ address, answer: undefined, tried: false, asking: false, askedAt: -Infinity }));
}

function take(machine: Machine, event: FormingEvent): void {
  switch (event.type) {
    case 'tick':
      tick(machine);
      return;
    case 'answered':
      takeAnswer(machine, event.peer, event.response);
      if (machine.state.type === 'seeking') consider(machine);
      return;
    case 'unreachable':
      takeAnswer(machine, event.peer, undefined);
      return;
    case 'asked':
      takeAsk(machine, event.id, event.request);
      return;
    case 'stored': {
      const { state } = machine;
      assert(state.type === 'storing', () => `a record was stored while ${state.type}`);
      machine.state = { type: 'member', genesis: state.genesis };
      machine.listed = state.genesis.members;
      machine.out.push({ type: 'formed', genesis: state.genesis });
      for (const { id, request } of machine.waiting.splice(0)) respond(machine, id, request);
      for (const peer of machine.peers) peer.askedAt = -Infinity;
      return;
    }
    case 'configured':
      machine.listed = event.members;
      // Who held the record may have another directory now, or be elsewhere: everybody is asked anew.
      machine.peers = peersAt(machine.options, event.members);
  }
}

function takeAnswer(machine: Machine, { node, peerAddress }: MemberAddress, answer: FormResponse | undefined): void {
  // Not that of a process at an address where the node no longer is.
  const peer = machine.peers.find(({ address }) => address.node === node && address.peerAddress === peerAddress);
  if (peer === undefined) return;
  peer.asking = false;
  peer.tried = true;
  peer.answer = answer;
}

function tick(machine: Machine): void {
  const { state, time } = machine;
  if (state.type === 'refusing') {
    if (!state.told && time.nowMs - state.since >= REFUSE_AFTER_MS) {
      state.told = true;
      machine.out.push({ type: 'refused', message: state.message });
    }
    return;
  }
  for (const peer of machine.peers) {
    if (peer.asking || time.nowMs - peer.askedAt < ASK_EVERY_MS) continue;
    // A holder asks on only for as long as the other is not known to hold the record too.
    if (state.type === 'member' && peer.answer?.genesis !== undefined) continue;
    peer.asking = true;
    peer.askedAt = time.nowMs;
    const request = ownRequest(machine, peer.address.node, peer.answer?.hello.directory);
    machine.out.push({ type: 'ask', peer: peer.address, request });
  }
  if (state.type === 'seeking') consider(machine);
  // Not `state`: who has just accepted a record misses nothing.
  if (machine.state.type === 'seeking') sayWhatIsMissing(machine);
}

/** Another member asks, and perhaps offers a record. */
function takeAsk(machine: Machine, id: number, request: FormRequest): void {
  const { genesis, hello } = request;
  if (machine.state.type === 'seeking') {
    if (genesis !== undefined && mayAccept(machine, genesis, request)) store(machine, genesis);
    // Nobody here would ask it, so this is the only moment to learn that its cluster exists (S10).
    else if (isHolder(machine, request) && !machine.peers.some(({ address }) => address.node === hello.node))
      machine.stranger = request;
  }
  if (machine.state.type === 'storing') machine.waiting.push({ id, request });
  else respond(machine, id, request);
}

function respond(machine: Machine, id: number, { hello }: FormRequest): void {
  const forming = machine.state.type === 'seeking' && machine.options.form && holderOf(machine) === undefined;
  machine.out.push({
    type: 'respond',
    id,
    response: { ...ownRequest(machine, hello.node, hello.directory), forming },
  });
}

/** What this member says to `node`, which runs with `directory` as far as is known. */
function ownRequest(machine: Machine, node: NodeId, directory: DirectoryId | undefined): FormRequest {
  const { options, state, time } = machine;
  const genesis = state.type === 'member' ? state.genesis : undefined;
  const listed = machine.listed.filter((member) => member.node === node).map((member) => member.directory);
  return {
    hello: {
      cluster: options.cluster,
      incarnation: genesis?.incarnation ?? '',
      node: options.self.node,
      directory: options.self.directory,
      boot: options.boot,
      format: FORMAT,
    },
    initialMembersDigest: membersDigest(options.members),
    unixUs: Math.floor(time.unixMs * 1_000),
    stateDigest: '',
    genesis,
    listedDirectory: listed.find((each) => each === directory) ?? listed[0] ?? '',
  };
}

/** Digest of the initial members' names: all must have been given the same. Addresses are apart from identity. */
function membersDigest(members: readonly MemberAddress[]): string {
  const names = members.map(({ node }) => node).sort((left, right) => (left < right ? -1 : 1));
  return digestText(digestBytes(encodeUtf8(names.join('\n'))));
}

/**
 * Whether this directory may take the record that `holder` has. An initial member may, unless another history of this
 * name is known (S10). Any other needs a configuration that lists exactly this directory: somebody had it added, or had
 * it replace a lost one. It then is a member that never voted; as the lost one it can never speak (F10).
 */
function mayAccept(machine: Machine, genesis: Genesis, { listedDirectory }: FormRequest): boolean {
  const { self, cluster } = machine.options;
  if (genesis.cluster !== cluster) return false;
  if (!genesis.members.some((each) => sameMember(each, self))) return listedDirectory === self.directory;
  return holderOf(machine, genesis.incarnation) === undefined;
}

/** Somebody who belongs to a history of this name, other than `but`. While there is one, no other history may begin. */
function holderOf(machine: Machine, but?: Incarnation): FormRequest | undefined {
  const known = machine.stranger === undefined ? answersOf(machine) : [...answersOf(machine), machine.stranger];
  return known.find((each) => isHolder(machine, each) && each.hello.incarnation !== but);
}

function isHolder({ options }: Machine, { hello }: FormRequest): boolean {
  return hello.cluster === options.cluster && hello.incarnation !== '';
}

function answersOf({ peers }: Machine): readonly FormResponse[] {
  return peers.flatMap(({ answer }) => (answer === undefined ? [] : [answer]));
}

function store(machine: Machine, genesis: Genesis): void {
  machine.state = { type: 'storing', genesis };
  machine.out.push({ type: 'store', genesis });
}

function refuse(machine: Machine, message: string): void {
  machine.state = { type: 'refusing', message, since: machine.time.nowMs, told: false };
  machine.out.push({ type: 'log', message });
}

/** Looks at what the others answered: accept a record, refuse, write one, or go on asking. */
function consider(machine: Machine): void {
  const { options, peers } = machine;
  // What one answer means may depend on the others (how many hold a record): everybody is asked once before.
  if (!peers.every(({ tried }) => tried)) return;
  const answers = answersOf(machine);
  const offer = answers.find((each) => each.genesis !== undefined && mayAccept(machine, each.genesis, each));
  if (offer?.genesis !== undefined) {
    store(machine, offer.genesis);
    return;
  }
  const fault = answers.map((answer) => faultOf(machine, answer)).find((each) => each !== undefined);
  if (fault !== undefined) {
    refuse(machine, fault);
    return;
  }
  const smallest = peers.every(({ address }) => options.self.node < address.node);
  if (!options.form || !smallest || holderOf(machine) !== undefined) return;
  if (answers.length === peers.length && answers.every(({ forming }) => forming)) write(machine, answers);
}

/** Why this member cannot go on with what `answer` says; undefined when it can. */
function faultOf(machine: Machine, answer: FormResponse): string | undefined {
  const { options } = machine;
  const { hello } = answer;
  if (hello.cluster !== options.cluster) {
    return `${hello.node} belongs to cluster "${hello.cluster}" and this node to "${options.cluster}": correct "cluster" or "members" in the configuration`;
  }
  // What only those need who begin a history together.
  if (!options.form || holderOf(machine) !== undefined) return undefined;
  if (answer.initialMembersDigest !== membersDigest(options.members)) {
    return `${hello.node} was started with another list of members than this node: give all of them the same "members"`;
  }
  const apartMs = Math.abs(answer.unixUs / 1_000 - machine.time.unixMs);
  return apartMs > MAX_FORMING_CLOCK_SPREAD_MS ? clocksApart(`${hello.node} and of this node`, apartMs) : undefined;
}

/** All are there, new and agreed: begin the history. */
function write(machine: Machine, answers: readonly FormResponse[]): void {
  const { options, time } = machine;
  const clocks = [Math.floor(time.unixMs * 1_000), ...answers.map(({ unixUs }) => unixUs)];
  const clock = Math.max(...clocks);
  // Each answer was held against this node's clock; two others may be further apart.
  const apartMs = (clock - Math.min(...clocks)) / 1_000;
  const fault =
    apartMs > MAX_FORMING_CLOCK_SPREAD_MS ? clocksApart('two members', apartMs) : clockFault(clock, options.floor);
  if (fault !== undefined) {
    refuse(machine, fault);
    return;
  }
  const members = [options.self, ...answers.map(({ hello: { node, directory } }) => ({ node, directory }))];
  const base = Math.max(clock, options.floor ?? 0) as Revision;
  machine.out.push({
    type: 'log',
    message: `a new history of cluster "${options.cluster}" begins at revision ${base}, decided by ${base === clock ? 'the clock' : 'the floor'}`,
  });
  store(machine, {
    incarnation: options.incarnation,
    cluster: options.cluster,
    history: { base, start: 0 },
    startTerm: 0,
    holdMs: options.holdMs,
    limits: options.limits,
    members: members.sort((left, right) => (left.node < right.node ? -1 : 1)),
    stateDigest: '',
  });
}

/** Says what this member waits for: when that changes, and again now and then. */
function sayWhatIsMissing(machine: Machine): void {
  const { time, said } = machine;
  const text = whatIsMissing(machine);
  if (text === '' || (said?.text === text && time.nowMs - said.at < SAY_EVERY_MS)) return;
  machine.said = { text, at: time.nowMs };
  machine.out.push({ type: 'log', message: text });
}

function whatIsMissing(machine: Machine): string {
  const { options, peers } = machine;
  if (!peers.every(({ tried }) => tried)) return '';
  const holder = holderOf(machine);
  if (holder !== undefined) return notAdmitted(options, holder, answersOf(machine));
  if (!options.form) return notAddedYet(options);
  return formingWaits(
    peers.filter(({ answer }) => answer === undefined).map(({ address }) => address.node),
    peers.filter(({ answer }) => answer?.forming === false).map(({ address }) => address.node),
  );
}
