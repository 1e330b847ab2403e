import type { GetStatusAnswer, GetStatusCall, MemberView } from '../../base/api.js';
import { errorMessage } from '../../base/error-message.js';
import { isDenial } from '../../base/errors.js';
import { HANDSHAKE_FAILED } from '../../base/handshake.js';
import type { NodeId } from '../../base/ids.js';
import { FencepostError } from '../../client/errors.js';
import type { CallResponse, Cluster } from '../cluster.js';
import type { CommandSpec } from '../command.js';
import { CLUSTER_OPTIONS, readEndpoints, withCluster } from '../endpoints.js';
import { EXIT, type Io } from '../io.js';
import { type Members, membersAsJson, memberTable } from '../members.js';
import { printableJson } from '../printable.js';
import { type Cell, pairs, table, toned } from '../table.js';

/** The status response of one endpoint, or the reason why there is none. */
export type NodeStatus =
  | { readonly endpoint: string; readonly answered: CallResponse<GetStatusCall> }
  | { readonly endpoint: string; readonly error: string };

/** `fencepost status`. */
export const spec: CommandSpec = {
  operands: '',
  options: CLUSTER_OPTIONS,
  notes: 'Queries every endpoint.',
  exitCodes:
    'Exit codes: 0 at least one endpoint knows a leader, even if there are alarms or other endpoints are down (scripts\nshould check alarms and error in --json); 2 usage error; 3 no endpoint knows a leader.',
  async run(input, io) {
    const where = readEndpoints(input, io);
    input.finish('status');
    return await withCluster(io, where, async (cluster) => {
      const nodes = await Promise.all(cluster.endpoints.map((endpoint) => queryStatus(cluster, endpoint)));
      const leader = leaderOf(nodes);
      if (input.has('json')) io.out(printableJson(asJson(nodes, leader)));
      else show(nodes, leader, io);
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

/** Queries one node. A failure is returned instead of thrown, because it is part of the status. */
export async function queryStatus(cluster: Cluster, endpoint: string): Promise<NodeStatus> {
  try {
    return { endpoint, answered: await cluster.ask(endpoint, { type: 'getStatus' }) };
  } catch (error) {
    // A denial concerns the caller, and must not be reported as a node that is down.
    if (error instanceof FencepostError && isDenial(error.code)) throw error;
    const text = errorMessage(error);
    // Strip the endpoint from the message, since it is printed separately.
    return { endpoint, error: text.startsWith(`${endpoint}: `) ? text.slice(endpoint.length + 2) : text };
  }
}

/** Appends advice, except after a failed TLS handshake: that node is running, and the reason names the problem. */
function withNextStep(why: string): string {
  return why.startsWith(HANDSHAKE_FAILED) ? why : `${why}; start the node, check its log, or correct the address`;
}

function responsesOf(nodes: readonly NodeStatus[]): CallResponse<GetStatusCall>[] {
  return nodes.flatMap((node) => ('answered' in node ? [node.answered] : []));
}

/** Returns the members as the leader reports them, or else as the first responding node does. */
export function membersOf(nodes: readonly NodeStatus[]): Members {
  const answers = responsesOf(nodes).map(({ answer }) => answer);
  const leading = answers.find((answer) => answer.role === 'leader');
  return { fromLeader: leading !== undefined, members: (leading ?? answers[0])?.members ?? [] };
}

function show(nodes: readonly NodeStatus[], leader: NodeId | undefined, io: Io): void {
  const header = responsesOf(nodes).find((answered) => answered.header !== undefined)?.header;
  io.out(
    pairs(
      [
        ['cluster', header?.cluster ?? { text: 'no node responded', tone: 'bad' }],
        ['incarnation', header === undefined || header.incarnation === '' ? 'none' : header.incarnation],
        ['leader', leader === undefined ? { text: 'none', tone: 'bad' } : { text: leader, tone: 'good' }],
      ],
      io.colour,
    ),
  );
  io.out('');
  io.out(
    table(
      [
        { title: 'endpoint' },
        { title: 'node' },
        { title: 'role' },
        { title: 'term', numeric: true },
        { title: 'committed', numeric: true },
        { title: 'applied', numeric: true },
      ],
      nodes.map((node): readonly Cell[] => {
        if ('error' in node) return [node.endpoint, '', { text: 'no response', tone: 'bad' }];
        const { answer } = node.answered;
        return [
          node.endpoint,
          answer.node,
          { text: answer.role, tone: answer.role === 'leader' ? 'good' : answer.role === 'stopped' ? 'bad' : 'plain' },
          String(answer.term),
          String(answer.committedRevision),
          String(answer.appliedRevision),
        ];
      }),
      io.colour,
    ),
  );
  const known = membersOf(nodes);
  if (known.members.length > 0) {
    io.out('');
    io.out(memberTable(known, io.colour));
  }
  for (const node of nodes) {
    const lines =
      'error' in node
        ? [`${node.endpoint} did not respond: ${withNextStep(node.error)}`]
        : node.answered.answer.alarms.map((alarm) => `${node.answered.answer.node}: ${alarm}`);
    for (const line of lines) io.out(toned(line, 'bad', io.colour));
  }
  if (leader === undefined) io.out(toned(noLeader(nodes, known.members), 'bad', io.colour));
}

/** Compares the responding voters with the quorum. Counts endpoints instead if no node reports the membership. */
function noLeader(nodes: readonly NodeStatus[], members: readonly MemberView[]): string {
  const responding = new Set(responsesOf(nodes).map(({ answer }) => answer.node));
  const voters = members.filter((member) => member.voter);
  if (voters.length === 0)
    return `no leader: ${responding.size} of ${nodes.length} endpoints responded, and none reported the members`;
  const up = voters.filter((member) => responding.has(member.node)).length;
  const needed = Math.floor(voters.length / 2) + 1;
  const next = up < needed ? 'start more nodes' : 'wait a few seconds, then check their logs';
  return `no leader: ${up} of ${voters.length} voters responded, ${needed} are needed; ${next}`;
}

function asJson(nodes: readonly NodeStatus[], leader: NodeId | undefined): unknown {
  const header = responsesOf(nodes).find((answered) => answered.header !== undefined)?.header;
  return {
    cluster: header?.cluster ?? null,
    incarnation: header === undefined || header.incarnation === '' ? null : header.incarnation,
    leader: leader ?? null,
    nodes: nodes.map((node) => {
      if ('error' in node) return { endpoint: node.endpoint, error: node.error };
      const { answer } = node.answered;
      return {
        endpoint: node.endpoint,
        node: answer.node,
        role: answer.role,
        leader: answer.leader ?? null,
        term: answer.term,
        base: String(answer.base),
        lastRevision: String(answer.lastRevision),
        durableRevision: String(answer.durableRevision),
        committedRevision: String(answer.committedRevision),
        appliedRevision: String(answer.appliedRevision),
        alarms: answer.alarms,
      };
    }),
    members: membersAsJson(membersOf(nodes)),
  };
}
