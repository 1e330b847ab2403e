/**
 * Bootstrap starts a new incarnation before any election, and gives the Genesis record to members that are added later.
 *
 * All initial members, each with an empty directory or the same restored backup, exchange their identities. The member
 * with the smallest node id creates the Genesis record, stores it and offers it to the others. A directory accepts only
 * one record, ever. The record is not a log entry, so successive leaders cannot race to propose different token bases.
 *
 * This state machine runs beside the replica and also turns events into effects. It runs for the life of the process,
 * because every member keeps offering the record to listed directories that lack it. See `docs/internals/tokens.md`.
 */
import { assert } from '../../base/assert.js';
import { LATEST_CLUSTER_VERSION } from '../../base/cluster-version.js';
import type { DirectoryId, Incarnation, NodeId } from '../../base/ids.js';
import { sameMember } from '../raft/member.js';
import type { Member, MemberAddress } from '../raft/types.js';
import type { FormRequest, FormResponse, Genesis, Hello, ListedMember, Time } from '../replica/types.js';
import { decideGenesis, disagreement, termsOf } from './agreement.js';
import {
  dialledByMember,
  dialledByStranger,
  notAddedYet,
  notAdmitted,
  oldClusterAlive,
  restoredWithoutForm,
  waitingForPeers,
  waitsForRepair,
} from './messages.js';
import type { BootstrapOptions } from './options.js';
import { isRival, supersededBy, supersedes } from './successor.js';

export type { BootstrapOptions };

/** The interval between two requests to the same peer. */
const REQUEST_INTERVAL_MS = 200;
/** The same for a node that waits for an operator, maybe for hours. Each request costs a TLS handshake. */
const WAITING_INTERVAL_MS = 2_000;
/** A node that may not bootstrap counts as waiting for an operator after this long. */
const WAITING_AFTER_MS = 60_000;
/** After a failed bootstrap the node keeps responding for this long, so that its peers detect the problem too. */
const EXIT_DELAY_MS = 1_000;
/** A waiting node repeats its log line this often. */
const LOG_INTERVAL_MS = 10_000;

/** The inputs of the state machine. */
export type BootstrapEvent =
  | { readonly type: 'tick' }
  /** An operator has given this directory a permit, which has the effect of `--form`. */
  | { readonly type: 'permitted' }
  /** A peer responded to a request. */
  | { readonly type: 'answered'; readonly peer: MemberAddress; readonly response: FormResponse }
  /** A request to a peer failed. */
  | { readonly type: 'unreachable'; readonly peer: MemberAddress }
  /** A peer sent a request. It gets exactly one `respond` effect with the same id. */
  | { readonly type: 'asked'; readonly id: number; readonly request: FormRequest }
  /** A peer has turned down a stream of this node, so another process may have its address now. */
  | { readonly type: 'rejectedBy'; readonly node: NodeId }
  /** A node that this one does not admit tried to open a stream. There is no hello if TLS failed. */
  | { readonly type: 'dialled'; readonly hello: Hello | undefined }
  /** The record is durable, and the directory now belongs to a member. */
  | { readonly type: 'stored' }
  /** The members of the current Raft configuration. Occurs only after `formed`. */
  | { readonly type: 'configured'; readonly members: readonly ListedMember[] };

/** The outputs of the state machine. The caller performs them in order. */
export type BootstrapEffect =
  | { readonly type: 'ask'; readonly peer: MemberAddress; readonly request: FormRequest }
  | { readonly type: 'respond'; readonly id: number; readonly response: FormResponse }
  /** Initialise the directory with this record, then report `stored`. With `replaces`, record the node's repair first. */
  | { readonly type: 'store'; readonly genesis: Genesis; readonly replaces?: true }
  /** The replica may start. */
  | { readonly type: 'formed'; readonly genesis: Genesis }
  /** Bootstrap failed. The process must exit with this message and exit code 1. */
  | { readonly type: 'refused'; readonly message: string }
  /** The cluster was replaced. The member must retire its directory for this reason, and exit. */
  | { readonly type: 'superseded'; readonly reason: string }
  /** A member of another incarnation takes this node for its peer. */
  | { readonly type: 'rival'; readonly hello: Hello }
  | { readonly type: 'log'; readonly message: string };

/** One member's bootstrap state machine. */
export interface Bootstrap {
  step(time: Time, events: readonly BootstrapEvent[]): BootstrapEffect[];
  /** Whether ticks have no effect until the next other event. */
  idle(): boolean;
}

interface Peer {
  readonly address: MemberAddress;
  /** The latest response; undefined if the latest request failed. */
  response: FormResponse | undefined;
  /** Whether at least one request has finished, successfully or not. */
  tried: boolean;
  asking: boolean;
  askedAt: number;
}

interface Machine {
  readonly options: BootstrapOptions;
  /** Whether this node was started with `--form`, or has a permit. */
  isPermitted: boolean;
  peers: readonly Peer[];
  /** The other addresses of the restored backup's cluster. They are asked only whether that cluster still runs. */
  readonly former: readonly Peer[];
  /** The members to which this node offers its record. */
  listed: readonly Member[];
  /** The latest Raft configuration since this process started. */
  configured: readonly ListedMember[];
  /** The directories that were listed together with a new address of their node. */
  relocated: readonly Member[];
  /** A request from a member of an existing cluster with the same name, which this node's settings do not list. */
  unlistedMember: FormRequest | undefined;
  /** Such a member that has only dialled this node. It sends no request to a node that once held the record. */
  caller: Hello | undefined;
  /** Whether a caller with other certificates has made this node listen again. */
  heardStranger: boolean;
  /** The time since which this node listens for a running cluster. */
  startedAt: number | undefined;
  state:
    | { readonly type: 'seeking' }
    | { readonly type: 'storing'; readonly genesis: Genesis }
    | { readonly type: 'member'; readonly genesis: Genesis }
    | { readonly type: 'refusing'; readonly message: string; readonly since: number; told: boolean };
  /** Requests that get their response once the record is stored. */
  readonly waiting: { readonly id: number; readonly request: FormRequest }[];
  lastLog: { readonly text: string; readonly at: number } | undefined;
  time: Time;
  out: BootstrapEffect[];
}

/** Creates the state machine for one process start. */
export function createBootstrap(options: BootstrapOptions): Bootstrap {
  const { genesis } = options;
  const machine: Machine = {
    options,
    isPermitted: options.form,
    peers: peersAt(options, options.members),
    former: formerPeers(options),
    listed: genesis?.members ?? [],
    configured: [],
    relocated: [],
    unlistedMember: undefined,
    caller: undefined,
    heardStranger: false,
    startedAt: undefined,
    state: genesis === undefined ? { type: 'seeking' } : { type: 'member', genesis },
    waiting: [],
    lastLog: undefined,
    time: { nowMs: 0, unixMs: 0 },
    out: [],
  };
  if (genesis !== undefined) machine.out.push({ type: 'formed', genesis });
  return {
    step(time, events) {
      machine.time = time;
      machine.startedAt ??= time.nowMs;
      for (const event of events) handleEvent(machine, event);
      const { out } = machine;
      machine.out = [];
      return out;
    },
    idle: () => machine.state.type === 'member' && machine.peers.every((each) => each.response?.genesis !== undefined),
  };
}

/** Returns the other nodes, each once. A node that is listed with two directories still has only one process. */
function peersAt({ self }: BootstrapOptions, members: readonly MemberAddress[]): Peer[] {
  const addresses = new Map(members.map(({ node, peerAddress }) => [node, { node, peerAddress }]));
  return [...addresses.values()]
    .filter(({ node, peerAddress }) => node !== self.node && peerAddress !== '')
    .map(newPeer);
}

function formerPeers({ restored, members }: BootstrapOptions): Peer[] {
  return (restored?.formerMembers ?? [])
    .filter(({ peerAddress }) => !members.some((member) => member.peerAddress === peerAddress))
    .map(newPeer);
}

function newPeer(address: MemberAddress): Peer {
  return { address, response: undefined, tried: false, asking: false, askedAt: -Infinity };
}

/** Returns the nodes that this node asks now. */
function askedPeers({ state, peers, former }: Machine): readonly Peer[] {
  return state.type === 'seeking' ? [...peers, ...former] : peers;
}

function handleEvent(machine: Machine, event: BootstrapEvent): void {
  switch (event.type) {
    case 'tick':
      tick(machine);
      return;
    case 'permitted':
      machine.isPermitted = true;
      return;
    case 'answered':
      onResponse(machine, event.peer, event.response);
      if (machine.state.type === 'seeking') evaluateResponses(machine);
      else checkSuccessor(machine);
      return;
    case 'rejectedBy':
      for (const peer of machine.peers) if (peer.address.node === event.node) peer.response = undefined;
      return;
    case 'unreachable':
      onResponse(machine, event.peer, undefined);
      return;
    case 'asked':
      reportRival(machine, event.request.hello);
      onRequest(machine, event.id, event.request);
      return;
    case 'dialled':
      if (machine.state.type === 'member') reportRival(machine, event.hello);
      else onDial(machine, event.hello);
      return;
    case 'stored': {
      const { state } = machine;
      assert(state.type === 'storing', () => `a Genesis record was stored in state ${state.type}`);
      machine.state = { type: 'member', genesis: state.genesis };
      machine.listed = state.genesis.members;
      machine.out.push({ type: 'formed', genesis: state.genesis });
      for (const { id, request } of machine.waiting.splice(0)) respond(machine, id, request);
      for (const peer of machine.peers) peer.askedAt = -Infinity;
      return;
    }
    case 'configured':
      machine.relocated = event.members.filter((member) => isRelocated(machine, member));
      machine.configured = event.members;
      machine.listed = event.members;
      // A peer that held the record may have a new directory or address now, so every peer is asked again.
      machine.peers = peersAt(machine.options, event.members);
  }
}

/** A leader repairs a node only at its recorded address, so a new directory at another one is an operator's replacement. */
function isRelocated({ configured, relocated }: Machine, member: ListedMember): boolean {
  const earlier = configured.filter(({ node }) => node === member.node);
  if (earlier.some((each) => sameMember(each, member))) return relocated.some((each) => sameMember(each, member));
  return earlier.some(({ peerAddress }) => peerAddress !== member.peerAddress);
}

/**
 * A node whose folder predates a change of the CA cannot read its cluster's hello. Such a caller proves nothing, so it
 * only delays the bootstrap, and not one for which the operator has declared the old cluster lost.
 */
function onDial(machine: Machine, hello: Hello | undefined): void {
  const { restored, freezeMs } = machine.options;
  if (hello !== undefined) {
    if (isUnlistedHolder(machine, { hello })) machine.caller = hello;
  } else if (restored === undefined && freezeMs === 0) {
    machine.heardStranger = true;
    machine.startedAt = machine.time.nowMs;
  }
}

function checkSuccessor({ state, peers, out }: Machine): void {
  if (state.type !== 'member') return;
  const successor = peers.find(({ response }) => response?.genesis && supersedes(response.genesis, state.genesis));
  const genesis = successor?.response?.genesis;
  if (successor !== undefined && genesis !== undefined)
    out.push({ type: 'superseded', reason: supersededBy(genesis, successor.address) });
}

function reportRival({ state, out }: Machine, hello: Hello | undefined): void {
  if (state.type === 'member' && hello !== undefined && isRival(hello, state.genesis))
    out.push({ type: 'rival', hello });
}

function onResponse(machine: Machine, { node, peerAddress }: MemberAddress, response: FormResponse | undefined): void {
  // A response from a node's previous address is ignored.
  const peer = askedPeers(machine).find(({ address }) => address.node === node && address.peerAddress === peerAddress);
  if (peer === undefined) return;
  peer.asking = false;
  peer.tried = true;
  peer.response = response;
}

function tick(machine: Machine): void {
  const { state, time } = machine;
  if (state.type === 'refusing') {
    if (!state.told && time.nowMs - state.since >= EXIT_DELAY_MS) {
      state.told = true;
      machine.out.push({ type: 'refused', message: state.message });
    }
    return;
  }
  const intervalMs = waitsForOperator(machine) ? WAITING_INTERVAL_MS : REQUEST_INTERVAL_MS;
  for (const peer of askedPeers(machine)) {
    if (peer.asking || time.nowMs - peer.askedAt < intervalMs) continue;
    // A member stops asking a peer once that peer is known to hold a record.
    if (state.type === 'member' && peer.response?.genesis !== undefined) continue;
    peer.asking = true;
    peer.askedAt = time.nowMs;
    const request = ownRequest(machine, peer.address.node, peer.response?.hello.directory);
    machine.out.push({ type: 'ask', peer: peer.address, request });
  }
  if (state.type === 'seeking') evaluateResponses(machine);
  // The state is read again, because the line above may have accepted a record.
  if (machine.state.type === 'seeking') logWaitReason(machine);
}

/** Handles a peer's request, which may offer a record. */
function onRequest(machine: Machine, id: number, request: FormRequest): void {
  const { genesis } = request;
  if (machine.state.type === 'seeking') {
    if (genesis !== undefined && mayAccept(machine, genesis, request)) store(machine, genesis, request);
    // This node never asks an unlisted node, so the request is its only chance to learn that the cluster exists.
    else if (isUnlistedHolder(machine, request)) machine.unlistedMember = request;
  }
  if (machine.state.type === 'storing') machine.waiting.push({ id, request });
  else respond(machine, id, request);
}

function respond(machine: Machine, id: number, { hello, stateDigest }: FormRequest): void {
  const { state, options, former } = machine;
  // A version without restores ignores this node's digest. Only this flag keeps it from creating an empty cluster.
  const agrees = stateDigest === ownDigest(machine) && former.every(({ tried }) => tried);
  const bootstrapping = state.type === 'seeking' && mayBootstrap(machine) && agrees && isAlone(machine);
  const response = { ...ownRequest(machine, hello.node, hello.directory), bootstrapping };
  const repairCause = state.type === 'seeking' ? options.replacement?.cause : undefined;
  machine.out.push({
    type: 'respond',
    id,
    response: repairCause === undefined ? response : { ...response, repairCause },
  });
}

/** Builds this node's message to `node`. `directory` is the last known directory of that node. */
function ownRequest(machine: Machine, node: NodeId, directory: DirectoryId | undefined): FormRequest {
  const { options, state, time } = machine;
  const genesis = state.type === 'member' ? state.genesis : undefined;
  const listed = machine.listed.filter((member) => member.node === node).map((member) => member.directory);
  const listedDirectory = listed.find((each) => each === directory) ?? listed[0] ?? '';
  const isTentative = listedDirectory !== '' && options.isCommitted?.({ node, directory: listedDirectory }) === false;
  const isRepair = listed.length > 1 && !machine.relocated.some((member) => member.directory === listedDirectory);
  return {
    hello: {
      cluster: options.cluster,
      incarnation: genesis?.incarnation ?? '',
      node: options.self.node,
      directory: options.self.directory,
      boot: options.boot,
      format: LATEST_CLUSTER_VERSION,
    },
    ...termsOf(options, time),
    genesis,
    listedDirectory,
    ...(isRepair && { listsAnother: true }),
    ...(isTentative && { listingIsTentative: true }),
  };
}

/** The files of a damaged member prove that the cluster exists. */
function mayBootstrap({ isPermitted, options }: Machine): boolean {
  return isPermitted && options.replacement?.hasOldFiles !== true;
}

function waitsForOperator(machine: Machine): boolean {
  const { state, time, startedAt = time.nowMs } = machine;
  return state.type === 'seeking' && !mayBootstrap(machine) && time.nowMs - startedAt >= WAITING_AFTER_MS;
}

function ownDigest({ options }: Machine): string {
  return options.restored?.digest ?? '';
}

/**
 * Whether this directory may accept an offered record. An initial member may if it holds the state that the record
 * names, unless it knows of another incarnation with the same cluster name. Any other directory must be listed in the
 * sender's configuration, which happens when an operator adds or replaces a member. Such a directory joins as a new
 * member that has never voted. It can never act as the lost directory, whose votes and log it does not have.
 *
 * A node that repairs itself waits until that configuration is committed. Its old files must stay in place unless a majority
 * has agreed, and no operator would list it again if the entry were lost.
 */
function mayAccept(machine: Machine, genesis: Genesis, { listedDirectory, listingIsTentative }: FormRequest): boolean {
  const { self, cluster, replacement } = machine.options;
  if (genesis.cluster !== cluster) return false;
  if (!genesis.members.some((each) => sameMember(each, self)))
    return listedDirectory === self.directory && (replacement === undefined || listingIsTentative !== true);
  return genesis.stateDigest === ownDigest(machine) && holderOf(machine, genesis.incarnation) === undefined;
}

/** Finds a member of an incarnation of this cluster other than `except`. Such a member blocks a new bootstrap. */
function holderOf(machine: Machine, except?: Incarnation): FormRequest | undefined {
  const known = [...askedPeers(machine).map(({ response }) => response), machine.unlistedMember];
  return known.find((each) => each !== undefined && isHolder(machine, each) && each.hello.incarnation !== except);
}

/**
 * Whether no cluster with this name seems to run. The settings of a founder do not list the members that joined later,
 * but those keep dialling it, so it listens for them first.
 */
function isAlone(machine: Machine): boolean {
  return hasListened(machine) && machine.caller === undefined && holderOf(machine) === undefined;
}

function hasListened({ options: { formDelayMs = 0 }, time, startedAt = time.nowMs }: Machine): boolean {
  return time.nowMs - startedAt >= formDelayMs;
}

function isUnlistedHolder(machine: Machine, sender: Pick<FormRequest, 'hello'>): boolean {
  return isHolder(machine, sender) && !machine.peers.some(({ address }) => address.node === sender.hello.node);
}

function isHolder({ options }: Machine, { hello }: Pick<FormRequest, 'hello'>): boolean {
  return hello.cluster === options.cluster && hello.incarnation !== '';
}

function responsesOf({ peers }: Machine): readonly FormResponse[] {
  return peers.flatMap(({ response }) => (response === undefined ? [] : [response]));
}

/** An empty directory that joins as an initial member, as a new node or at a new address needs no repair. */
function store(machine: Machine, genesis: Genesis, offer?: FormRequest): void {
  const { self, replacement } = machine.options;
  const isInitial = genesis.members.some((each) => sameMember(each, self));
  const replaces = replacement !== undefined && !isInitial && (replacement.hasOldFiles || offer?.listsAnother === true);
  machine.state = { type: 'storing', genesis };
  machine.out.push({ type: 'store', genesis, ...(replaces && { replaces }) });
}

function failBootstrap(machine: Machine, message: string): void {
  machine.state = { type: 'refusing', message, since: machine.time.nowMs, told: false };
  machine.out.push({ type: 'log', message });
}

/** Evaluates the peers' responses, and then accepts a record, fails, creates a record or keeps waiting. */
function evaluateResponses(machine: Machine): void {
  const { options, peers } = machine;
  // The meaning of one response may depend on the others (how many hold a record), so every peer is tried first.
  if (!askedPeers(machine).every(({ tried }) => tried)) return;
  const responses = responsesOf(machine);
  const offer = responses.find((each) => each.genesis !== undefined && mayAccept(machine, each.genesis, each));
  if (offer?.genesis !== undefined) {
    store(machine, offer.genesis, offer);
    return;
  }
  const problem = responses.map((response) => responseProblem(machine, response)).find((each) => each !== undefined);
  if (problem !== undefined) {
    failBootstrap(machine, problem);
    return;
  }
  const smallest = peers.every(({ address }) => options.self.node < address.node);
  if (!mayBootstrap(machine) || !smallest || !isAlone(machine)) return;
  if (responses.length === peers.length && responses.every(({ bootstrapping }) => bootstrapping))
    createGenesis(machine, responses);
}

/** Returns the reason why a peer's response makes bootstrap impossible, or undefined if there is none. */
function responseProblem(machine: Machine, response: FormResponse): string | undefined {
  const { options, time } = machine;
  const { hello } = response;
  if (hello.cluster !== options.cluster) {
    return `${hello.node} belongs to cluster "${hello.cluster}", but this node belongs to "${options.cluster}": correct "cluster" or "members" in the configuration`;
  }
  // The remaining checks apply only to members that create an incarnation together.
  return mayBootstrap(machine) && machine.caller === undefined && holderOf(machine) === undefined
    ? disagreement(options, time, response)
    : undefined;
}

/** Creates the Genesis record, once all initial members have responded, hold no record and agree. */
function createGenesis(machine: Machine, responses: readonly FormResponse[]): void {
  const { genesis, message } = decideGenesis(machine.options, machine.time, responses);
  if (genesis === undefined) {
    failBootstrap(machine, message);
    return;
  }
  machine.out.push({ type: 'log', message });
  store(machine, genesis);
}

/** Logs the reason for waiting whenever it changes, and repeats it periodically. */
function logWaitReason(machine: Machine): void {
  const { time, lastLog } = machine;
  const text = waitReason(machine);
  if (text === '' || (lastLog?.text === text && time.nowMs - lastLog.at < LOG_INTERVAL_MS)) return;
  machine.lastLog = { text, at: time.nowMs };
  machine.out.push({ type: 'log', message: text });
}

function waitReason(machine: Machine): string {
  const { options, peers } = machine;
  if (!askedPeers(machine).every(({ tried }) => tried)) return '';
  const { replacement } = options;
  if (replacement?.hasOldFiles === true) return waitsForRepair(options, replacement);
  const holder = holderOf(machine);
  if (holder !== undefined) {
    // If the running cluster was restored from the same backup, this directory is only late, like a wiped one.
    const isOld = options.restored !== undefined && holder.genesis?.stateDigest !== options.restored.digest;
    return isOld ? oldClusterAlive(holder) : notAdmitted(options, holder, responsesOf(machine));
  }
  const { caller: hello } = machine;
  if (hello !== undefined)
    return options.restored === undefined ? dialledByMember(options, hello) : oldClusterAlive({ hello });
  if (!mayBootstrap(machine)) return options.restored === undefined ? notAddedYet(options) : restoredWithoutForm();
  if (!hasListened(machine)) return machine.heardStranger ? dialledByStranger() : '';
  return waitingForPeers(
    peers.filter(({ response }) => response === undefined).map(({ address }) => address.node),
    peers.filter(({ response }) => response?.bootstrapping === false).map(({ address }) => address.node),
  );
}
