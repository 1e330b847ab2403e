/** Asks the nodes for their status, and derives the leader, the members and the problems from their responses. */
import type { GetStatusAnswer, GetStatusCall, PeerStatus } from '../../base/api.js';
import { errorMessage } from '../../base/error-message.js';
import { isDenial } from '../../base/errors.js';
import { HANDSHAKE_FAILED, NOT_JOINED } from '../../base/handshake.js';
import type { NodeId } from '../../base/ids.js';
import { FencepostError } from '../../client/errors.js';
import type { CallResponse, Cluster } from '../connection/cluster.js';
import type { Members } from './views.js';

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

/** Returns the leader that the nodes report. If they disagree, the node with the highest term wins. */
export function leaderOf(nodes: readonly NodeStatus[]): NodeId | undefined {
  let best: GetStatusAnswer | undefined;
  for (const { answer } of responsesOf(nodes))
    if (answer.leader !== undefined && (best === undefined || answer.term > best.term)) best = answer;
  return best?.leader;
}

/** Queries every endpoint. If some members did not respond, one endpoint is asked for their status. */
export async function queryCluster(cluster: Cluster): Promise<ClusterStatus> {
  const nodes = await queryEndpoints(cluster);
  const responding = new Set(responsesOf(nodes).map(({ answer }) => answer.node));
  const best = bestInformed(responsesOf(nodes).map(({ answer }) => answer));
  const relay = nodes.find((node) => 'answered' in node && node.answered.answer === best);
  if (relay === undefined || best === undefined || best.members.every(({ node }) => responding.has(node)))
    return { nodes, relayed: [] };
  const all = await queryStatus(cluster, relay.endpoint, { type: 'getStatus', allMembers: true });
  if ('error' in all) return { nodes: nodes.map((node) => (node === relay ? all : node)), relayed: [] };
  const peers = (all.answered.answer.peers ?? []).filter(({ node }) => !responding.has(node));
  // A frozen leader delays the first round for seconds, in which the others elect its successor.
  const isOutdated = all.answered.answer.leader !== best.leader;
  const current = isOutdated ? await queryAgain(cluster, nodes) : nodes;
  return { nodes: current, relayed: peers.map((peer) => ({ ...peer, via: best.node })) };
}

/** Queries only the endpoints that have responded. */
function queryAgain(cluster: Cluster, nodes: readonly NodeStatus[]): Promise<NodeStatus[]> {
  return Promise.all(nodes.map(async (node) => ('error' in node ? node : await queryStatus(cluster, node.endpoint))));
}

/** Queries every endpoint at once. */
export function queryEndpoints(cluster: Cluster): Promise<NodeStatus[]> {
  return Promise.all(cluster.endpoints.map((endpoint) => queryStatus(cluster, endpoint)));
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

/** Returns the responses of the endpoints that responded. */
export function responsesOf(nodes: readonly NodeStatus[]): CallResponse<GetStatusCall>[] {
  return nodes.flatMap((node) => ('answered' in node ? [node.answered] : []));
}

/** Returns each node's own view, whether an endpoint or another member reported it. */
export function answersOf({ nodes, relayed }: ClusterStatus): GetStatusAnswer[] {
  return [
    ...responsesOf(nodes).map(({ answer }) => answer),
    ...relayed.flatMap((peer) => (peer.type === 'answered' ? [peer.status] : [])),
  ];
}

/** Returns the alarms of all nodes, and one more if their access files differ. */
export function alarmsOf(status: ClusterStatus): string[] {
  const answers = answersOf(status);
  const lines = answers.flatMap(({ node, alarms }) => alarms.map((alarm) => `${node}: ${alarm}`));
  const digests = new Map(
    answers.flatMap(({ node, accessDigest }) => (accessDigest === undefined ? [] : [[node, accessDigest]])),
  );
  if (new Set(digests.values()).size < 2) return lines;
  const each = [...digests].map(([node, digest]) => `${node} has ${digest}`).sort();
  return [...lines, `the members have different access files (${each.join(', ')}); give all the same file`];
}

/** Returns the warnings that the nodes have for this caller. A warning that several nodes share takes one line. */
export function nodeWarningsOf(status: ClusterStatus): string[] {
  const answers = answersOf(status);
  const sources = new Map<string, Set<NodeId>>();
  for (const { node, warnings = [] } of answers)
    for (const { message } of warnings) sources.set(message, (sources.get(message) ?? new Set<NodeId>()).add(node));
  return [
    ...[...sources].map(([message, nodes]) => `${[...nodes].sort().join(', ')}: ${message}`),
    ...new Set(answers.flatMap(({ caller }) => caller?.warnings ?? [])),
  ];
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

/** Compares the responding voters with the quorum. Counts endpoints instead if no node reports the membership. */
export function noLeader(status: ClusterStatus): string {
  const { nodes, relayed } = status;
  const responding = new Set(answersOf(status).map(({ node }) => node));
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
