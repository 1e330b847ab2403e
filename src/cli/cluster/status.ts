import type { GetStatusAnswer } from '../../base/api.js';
import { FIRST_CLUSTER_VERSION, LATEST_CLUSTER_VERSION } from '../../base/cluster-version.js';
import type { NodeId } from '../../base/ids.js';
import type { CommandSpec } from '../arguments/command.js';
import { CLUSTER_OPTIONS, readEndpoints, withCluster } from '../connection/options.js';
import { EXIT, type Io } from '../io.js';
import { printableJson } from '../output/printable.js';
import { missedWorkField, printMissedWork } from './missed-work.js';
import { ownCertificateWarnings } from './own-certificates.js';
import { type Cell, pairs, table, toned } from '../output/table.js';
import {
  alarmsOf,
  answersOf,
  type ClusterStatus,
  leaderOf,
  membersOf,
  nodeWarningsOf,
  noLeader,
  queryCluster,
  responsesOf,
  withNextStep,
} from './survey.js';
import { membersAsJson, memberTable } from './views.js';

/** `fencepost status`. */
export const spec: CommandSpec = {
  operands: '',
  options: CLUSTER_OPTIONS,
  notes: 'Queries every endpoint, and asks one of them for the status of the remaining members.',
  exitCodes:
    'Exit codes: 0 at least one endpoint knows a leader, even if there are alarms or other endpoints are down (scripts\nshould use fencepost health); 2 usage error; 3 no endpoint knows a leader.',
  async run(input, io) {
    const connection = readEndpoints(input, io);
    input.finish();
    return await withCluster(io, connection, async (cluster) => {
      const status = await queryCluster(cluster);
      const leader = leaderOf(status.nodes);
      const warnings = [...ownCertificateWarnings(connection.tls), ...nodeWarningsOf(status)];
      if (input.has('json'))
        io.out(printableJson({ ...asJson(status, leader), ...(warnings.length > 0 && { warnings }) }));
      else show(status, leader, warnings, io);
      return leader === undefined ? EXIT.failed : EXIT.ok;
    });
  },
};

function show(status: ClusterStatus, leader: NodeId | undefined, warnings: readonly string[], io: Io): void {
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
    ...new Set(
      answersOf(status).flatMap(({ node, stopping }) => (stopping === true ? [`${node} is shutting down`] : [])),
    ),
    ...nodes.flatMap((node) =>
      'error' in node ? [`${node.endpoint} did not respond: ${withNextStep(node.error)}`] : [],
    ),
    ...relayed.flatMap((peer) =>
      peer.type === 'failed' ? [`${peer.node} did not respond to ${peer.via}: ${withNextStep(peer.error)}`] : [],
    ),
    ...(leader === undefined ? [noLeader(status)] : []),
  ];
  for (const line of problems) io.out(toned(line, 'bad', io.colour));
  printMissedWork(status, io);
  for (const warning of warnings) io.out(toned(`warning: ${warning}`, 'plain', io.colour));
}

/** Shows the cluster version, and the members that hold it back. There is no line before a node has joined a cluster. */
function clusterVersionLine(status: ClusterStatus): [string, string][] {
  const joined = answersOf(status).filter(({ members }) => members.length > 0);
  if (joined.length === 0) return [];
  const current = Math.max(...joined.map(({ clusterVersion }) => clusterVersion?.current ?? FIRST_CLUSTER_VERSION));
  const holding = [
    ...joined
      .filter(({ clusterVersion }) => (clusterVersion?.max ?? FIRST_CLUSTER_VERSION) <= current)
      .map(({ node }) => `${node} (older release or maxClusterVersion)`),
    ...status.relayed.filter(({ type }) => type === 'failed').map(({ node }) => `${node} (no response)`),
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
    ...(peer.type === 'answered' ? cells(peer.status, peer.version) : [peer.node, noResponse]),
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

function asJson({ nodes, relayed }: ClusterStatus, leader: NodeId | undefined): object {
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
      ...(peer.type === 'answered' ? nodeAsJson(peer.status, peer.version) : { node: peer.node, error: peer.error }),
    })),
    members: membersAsJson(membersOf(nodes, relayed)),
    ...missedWorkField({ nodes, relayed }),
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
    stopping: answer.stopping,
    alarms: answer.alarms,
    warnings: answer.warnings?.map(({ message }) => message),
    accessDigest: answer.accessDigest,
    caller: answer.caller,
  };
}
