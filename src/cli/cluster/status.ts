import type { GetStatusAnswer, GetStatusCall, PeerStatus } from '../../base/api.js';
import { FIRST_CLUSTER_VERSION, LATEST_CLUSTER_VERSION } from '../../base/cluster-version.js';
import { errorMessage } from '../../base/error-message.js';
import { isDenial } from '../../base/errors.js';
import { HANDSHAKE_FAILED, NOT_JOINED } from '../../base/handshake.js';
import type { NodeId } from '../../base/ids.js';
import { FencepostError } from '../../client/errors.js';
import type { CommandSpec } from '../arguments/command.js';
import type { CallResponse, Cluster } from '../connection/cluster.js';
import { CLUSTER_OPTIONS, readEndpoints, withCluster } from '../connection/options.js';
import { EXIT, type Io } from '../io.js';
import { printableJson } from '../output/printable.js';
import { type Cell, pairs, table, toned } from '../output/table.js';
import { type Members, membersAsJson, memberTable } from './views.js';

/** The status response of one endpoint, or the reason why there is none. */
export type NodeStatus =
  | { readonly endpoint: string; readonly answered: CallResponse<GetStatusCall> }
  | { readonly endpoint: string; readonly error: string };

/** The status of a member that no endpoint belongs to, as the node `via` obtained it. */
export type RelayedStatus = PeerStatus & { readonly via: NodeId };

/** The status of the endpoints, and of the other members. */
export interface ClusterStatus {
  readonly nodes: readonly NodeStatus[];
  readonly relayed: readonly RelayedStatus[];
}

/** `fencepost status`. */
export const spec: CommandSpec = {
  operands: '',
  options: CLUSTER_OPTIONS,
  notes: 'Queries every endpoint, and asks one of them for the status of the remaining members.',
  exitCodes:
    'Exit codes: 0 at least one endpoint knows a leader, even if there are alarms or other endpoints are down (scripts\nshould use fencepost health); 2 usage error; 3 no endpoint knows a leader.',
  async run(input, io) {
    const where = readEndpoints(input, io);
    input.finish('status');
    return await withCluster(io, where, async (cluster) => {
      const status = await queryCluster(cluster);
      const leader = leaderOf(status.nodes);
      if (input.has('json')) io.out(printableJson(asJson(status, leader)));
      else show(status, leader, io);
      return leader === undefined ? EXIT.failed : EXIT.ok;
    });
  },
};

/** Returns the leader that the nodes report. If they disagree, the node with the highest term wins. */
export function leaderOf(nodes: readonly NodeStatus[]): NodeId | undefined {
  let best: GetStatusAnswer | undefined;
  for (const { answer } of responsesOf(nodes))
    if (answer.leader !== undefined && (best === undefined || answer.term > best.term)) best = answer;
  return best?.leader;
}

/** Queries every endpoint. If some members did not respond, one endpoint is asked for their status. */
export async function queryCluster(cluster: Cluster): Promise<ClusterStatus> {
  const nodes = await Promise.all(cluster.endpoints.map((endpoint) => queryStatus(cluster, endpoint)));
  const responding = new Set(responsesOf(nodes).map(({ answer }) => answer.node));
  const best = bestInformed(responsesOf(nodes).map(({ answer }) => answer));
  const relay = nodes.find((node) => 'answered' in node && node.answered.answer === best);
  if (relay === undefined || best === undefined || best.members.every(({ node }) => responding.has(node)))
    return { nodes, relayed: [] };
  const all = await queryStatus(cluster, relay.endpoint, { type: 'getStatus', allMembers: true });
  if ('error' in all) return { nodes: nodes.map((node) => (node === relay ? all : node)), relayed: [] };
  const peers = (all.answered.answer.peers ?? []).filter(({ node }) => !responding.has(node));
  return { nodes, relayed: peers.map((peer) => ({ ...peer, via: best.node })) };
}

/** Queries one node. A failure is returned instead of thrown, because it is part of the status. */
export async function queryStatus(
  cluster: Cluster,
  endpoint: string,
  call: GetStatusCall = { type: 'getStatus' },
): Promise<NodeStatus> {
  try {
    return { endpoint, answered: await cluster.ask(endpoint, call) };
  } catch (error) {
    // A denial concerns the caller, and must not be reported as a node that is down.
    if (error instanceof FencepostError && isDenial(error.code)) throw error;
    const text = errorMessage(error);
    // Strip the endpoint from the message, since it is printed separately.
    return { endpoint, error: text.startsWith(`${endpoint}: `) ? text.slice(endpoint.length + 2) : text };
  }
}

/** Appends advice, except after a failed TLS handshake: that node is running, and the reason names the problem. */
export function withNextStep(why: string): string {
  if (why.includes(NOT_JOINED)) return `${why}; if it has lost its disk, run fencepost member replace`;
  return why.startsWith(HANDSHAKE_FAILED) ? why : `${why}; start the node, check its log, or correct the address`;
}

function responsesOf(nodes: readonly NodeStatus[]): CallResponse<GetStatusCall>[] {
  return nodes.flatMap((node) => ('answered' in node ? [node.answered] : []));
}

/** Returns each node's own view, whether an endpoint or another member reported it. */
export function answersOf({ nodes, relayed }: ClusterStatus): GetStatusAnswer[] {
  return [
    ...responsesOf(nodes).map(({ answer }) => answer),
    ...relayed.flatMap((peer) => (peer.type === 'answered' ? [peer.status] : [])),
  ];
}

/** Returns the alarms of all nodes, and one more if their access files differ. An older node reports no digest. */
export function alarmsOf(status: ClusterStatus): string[] {
  const answers = answersOf(status);
  const lines = answers.flatMap(({ node, alarms }) => alarms.map((alarm) => `${node}: ${alarm}`));
  const digests = new Map(
    answers.flatMap(({ node, accessDigest }) => (accessDigest === undefined ? [] : [[node, accessDigest]])),
  );
  if (new Set(digests.values()).size < 2) return lines;
  const each = [...digests].map(([node, digest]) => `${node} has ${digest}`).sort();
  return [...lines, `the members enforce different access files (${each.join(', ')}); give all the same file`];
}

/** Returns the warnings about bearer tokens that the endpoints have for this caller. */
export function tokenWarningsOf(status: ClusterStatus): string[] {
  return [...new Set(answersOf(status).flatMap(({ caller }) => caller?.warnings ?? []))];
}

/** Returns the view of the leader with the highest term, or else of a node that knows a leader or the members. */
function bestInformed(answers: readonly GetStatusAnswer[]): GetStatusAnswer | undefined {
  const newestFirst = answers.toSorted((left, right) => right.term - left.term);
  return (
    newestFirst.find(({ role }) => role === 'leader') ??
    newestFirst.find(({ leader }) => leader !== undefined) ??
    newestFirst.find(({ members }) => members.length > 0)
  );
}

/** Returns the members as the leader reports them, or else as another responding node does. */
export function membersOf(nodes: readonly NodeStatus[], relayed: readonly RelayedStatus[] = []): Members {
  const best = bestInformed(answersOf({ nodes, relayed }));
  return { fromLeader: best?.role === 'leader', members: best?.members ?? [] };
}

function show(status: ClusterStatus, leader: NodeId | undefined, io: Io): void {
  const { nodes, relayed } = status;
  const header = responsesOf(nodes).find((answered) => answered.header !== undefined)?.header;
  io.out(
    pairs(
      [
        ['cluster', header?.cluster ?? { text: 'no node responded', tone: 'bad' }],
        ['incarnation', header === undefined || header.incarnation === '' ? 'none' : header.incarnation],
        ['leader', leader === undefined ? { text: 'none', tone: 'bad' } : { text: leader, tone: 'good' }],
        ...clusterVersionLine(status),
      ],
      io.colour,
    ),
  );
  io.out('');
  io.out(nodeTable(status, io.colour));
  const known = membersOf(nodes, relayed);
  if (known.members.length > 0) {
    io.out('');
    io.out(memberTable(known, io.colour));
  }
  const problems = [
    ...alarmsOf(status),
    ...nodes.flatMap((node) =>
      'error' in node ? [`${node.endpoint} did not respond: ${withNextStep(node.error)}`] : [],
    ),
    ...relayed.flatMap((peer) =>
      peer.type === 'failed' ? [`${peer.node} did not respond to ${peer.via}: ${withNextStep(peer.error)}`] : [],
    ),
    ...(leader === undefined ? [noLeader(status)] : []),
  ];
  for (const line of problems) io.out(toned(line, 'bad', io.colour));
  for (const warning of tokenWarningsOf(status)) io.out(toned(`warning: ${warning}`, 'plain', io.colour));
  for (const peer of relayed)
    if (peer.type === 'unsupported') io.out(toned(olderVersion(peer.node), 'plain', io.colour));
}

/** Shows the cluster version, and the members that hold it back. There is no line before a node has joined a cluster. */
function clusterVersionLine(status: ClusterStatus): [string, string][] {
  const joined = answersOf(status).filter(({ members }) => members.length > 0);
  if (joined.length === 0) return [];
  const current = Math.max(...joined.map(({ clusterVersion }) => clusterVersion?.current ?? FIRST_CLUSTER_VERSION));
  const holding = [
    ...joined.flatMap(({ node, clusterVersion }) => {
      if (clusterVersion === undefined) return [`${node} (older release)`];
      return clusterVersion.max <= current
        ? [`${node} (${clusterVersion.max === FIRST_CLUSTER_VERSION ? '' : 'older release or '}maxClusterVersion)`]
        : [];
    }),
    ...status.relayed
      .filter(({ type }) => type !== 'answered')
      .map(({ type, node }) => `${node} (${type === 'unsupported' ? 'older release' : 'no response'})`),
  ];
  const heldBack = current < LATEST_CLUSTER_VERSION && holding.length > 0;
  return [['cluster version', heldBack ? `${current}, held back by ${holding.sort().join(', ')}` : String(current)]];
}

function nodeTable({ nodes, relayed }: ClusterStatus, colour: boolean): string {
  const noResponse: Cell = { text: 'no response', tone: 'bad' };
  const cells = ({ node, role, term, committedRevision, appliedRevision }: GetStatusAnswer, version = ''): Cell[] => [
    node,
    { text: role, tone: role === 'leader' ? 'good' : role === 'stopped' ? 'bad' : 'plain' },
    ...[term, committedRevision, appliedRevision].map(String),
    version,
  ];
  const direct = nodes.map((node) => [
    node.endpoint,
    ...('error' in node ? ['', noResponse] : cells(node.answered.answer, node.answered.version)),
  ]);
  const indirect = relayed.map((peer) => [
    `via ${peer.via}`,
    ...(peer.type === 'answered'
      ? cells(peer.status, peer.version)
      : [peer.node, peer.type === 'failed' ? noResponse : '?']),
  ]);
  return table(
    [
      { title: 'endpoint' },
      { title: 'node' },
      { title: 'role' },
      { title: 'term', numeric: true },
      { title: 'committed', numeric: true },
      { title: 'applied', numeric: true },
      { title: 'version' },
    ],
    [...direct, ...indirect],
    colour,
  );
}

/** Explains why the status of a running member is missing. */
export function olderVersion(node: NodeId): string {
  return `${node} runs an older version, which shows its alarms only on its own client address; add that to --endpoints`;
}

/** Compares the responding voters with the quorum. Counts endpoints instead if no node reports the membership. */
export function noLeader(status: ClusterStatus): string {
  const { nodes, relayed } = status;
  const running = relayed.filter(({ type }) => type === 'unsupported');
  const responding = new Set([...answersOf(status), ...running].map(({ node }) => node));
  const voters = membersOf(nodes, relayed).members.filter((member) => member.voter);
  if (voters.length === 0)
    return `no leader: ${responding.size} of ${nodes.length} endpoints responded, and none reported the members`;
  const up = voters.filter((member) => responding.has(member.node)).length;
  const needed = Math.floor(voters.length / 2) + 1;
  // A node that has lost its data responds under a voter's name, but cannot vote.
  const empty = answersOf(status)
    .filter(({ node, members }) => members.length === 0 && voters.some((voter) => voter.node === node))
    .map(({ node }) => node);
  const counted = `no leader: ${up} of ${voters.length} voters responded, ${needed} are needed`;
  if (voters.length - empty.length < needed)
    return `${counted}, but the data directories of ${empty.join(', ')} are empty; put the old disks back, or run fencepost recover`;
  return `${counted}; ${up - empty.length < needed ? 'start more nodes' : 'wait a few seconds, then check their logs'}`;
}

function asJson({ nodes, relayed }: ClusterStatus, leader: NodeId | undefined): unknown {
  const header = responsesOf(nodes).find((answered) => answered.header !== undefined)?.header;
  return {
    cluster: header?.cluster ?? null,
    incarnation: header === undefined || header.incarnation === '' ? null : header.incarnation,
    leader: leader ?? null,
    nodes: nodes.map((node) => ({
      endpoint: node.endpoint,
      ...('error' in node ? { error: node.error } : nodeAsJson(node.answered.answer, node.answered.version)),
    })),
    otherNodes: relayed.map((peer) => ({
      via: peer.via,
      ...(peer.type === 'answered'
        ? nodeAsJson(peer.status, peer.version)
        : { node: peer.node, ...(peer.type === 'failed' ? { error: peer.error } : { unsupported: true }) }),
    })),
    members: membersAsJson(membersOf(nodes, relayed)),
  };
}

function nodeAsJson(answer: GetStatusAnswer, version = ''): object {
  return {
    node: answer.node,
    version,
    clusterVersion: answer.clusterVersion?.current ?? null,
    maxClusterVersion: answer.clusterVersion?.max ?? null,
    role: answer.role,
    leader: answer.leader ?? null,
    term: answer.term,
    base: String(answer.base),
    lastRevision: String(answer.lastRevision),
    durableRevision: String(answer.durableRevision),
    committedRevision: String(answer.committedRevision),
    appliedRevision: String(answer.appliedRevision),
    alarms: answer.alarms,
    accessDigest: answer.accessDigest,
    caller: answer.caller,
  };
}
