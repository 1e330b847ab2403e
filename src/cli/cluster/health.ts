import { performance } from 'node:perf_hooks';
import { setTimeout as sleep } from 'node:timers/promises';
import type { MemberView } from '../../base/api.js';
import type { NodeId } from '../../base/ids.js';
import { FencepostError } from '../../client/errors.js';
import type { CommandSpec } from '../arguments/command.js';
import { CLUSTER_OPTIONS, readEndpoints, withCluster } from '../connection/options.js';
import { EXIT } from '../io.js';
import { printableJson } from '../output/printable.js';
import { API_ENDPOINTS_OPTION, apiPortWarnings, readApiEndpoints } from './api-ports.js';
import { initRunWarnings } from './init-runs.js';
import { missedWorkField, printMissedWork } from './missed-work.js';
import { ownCertificateWarnings } from './own-certificates.js';
import { toned } from '../output/table.js';
import {
  alarmsOf,
  answersOf,
  type ClusterStatus,
  leaderOf,
  membersOf,
  nodeWarningsOf,
  noLeader,
  olderVersion,
  queryCluster,
  withNextStep,
} from './survey.js';

const POLL_MS = 500;
/** Two days, which outlasts the longest grant freeze. */
const MAX_WAIT_MS = 172_800_000;

/** `fencepost health`. */
export const spec: CommandSpec = {
  operands: '',
  options: [
    { flag: 'wait-ms', value: 'MS', about: 'wait up to this long for the cluster to become healthy (default 0s)' },
    API_ENDPOINTS_OPTION,
    ...CLUSTER_OPTIONS,
  ],
  notes: `Checks all members, even if you give only one endpoint, and prints one line for each problem. An alarm is a problem
that a node reports about itself or the cluster, such as low disk space.

The command also lists each domain that exceeds a limit in the setting monitoredDomains, such as a scheduled job
that has not run in time. Those lines do not change the exit code.`,
  exitCodes: `Exit codes: 0 there is a leader, every member is up, and no node has an alarm; 1 a member is down, a node has an
alarm, or the nodes have different access files; 2 usage error; 3 no endpoint knows a leader, or an endpoint denied
the call.`,
  async run(input, io) {
    const waitMs = input.integer('wait-ms', 0, MAX_WAIT_MS) ?? 0;
    const connection = readEndpoints(input, io);
    const apiEndpoints = readApiEndpoints(input, io);
    input.finish();
    const status = await untilHealthy(waitMs, () => withCluster(io, connection, queryCluster));
    const leader = leaderOf(status.nodes);
    const problems = problemsOf(status, leader);
    const warnings = [
      ...ownCertificateWarnings(connection.tls),
      ...warningsOf(status),
      ...initRunWarnings(status, connection.tls),
      ...(await apiPortWarnings(apiEndpoints)),
    ];
    const healthy = problems.length === 0;
    if (input.has('json'))
      io.out(printableJson({ healthy, leader: leader ?? null, problems, warnings, ...missedWorkField(status) }));
    else {
      const verdict = healthy ? `healthy: every member is up, no alarm is set, and ${leader ?? ''} leads` : 'unhealthy';
      io.out(toned(verdict, healthy ? 'good' : 'bad', io.colour));
      for (const problem of problems) io.out(toned(problem, 'bad', io.colour));
      printMissedWork(status, io);
      for (const warning of warnings) io.out(toned(`warning: ${warning}`, 'plain', io.colour));
    }
    if (leader === undefined) return EXIT.failed;
    return healthy ? EXIT.ok : EXIT.no;
  },
};

/** Returns the first healthy status, or the one after `waitMs`. A node denies a new token until it has reloaded. */
async function untilHealthy(waitMs: number, query: () => Promise<ClusterStatus>): Promise<ClusterStatus> {
  const end = performance.now() + waitMs;
  while (performance.now() < end) {
    try {
      const status = await query();
      if (problemsOf(status, leaderOf(status.nodes)).length === 0) return status;
    } catch (error) {
      if (!(error instanceof FencepostError)) throw error;
    }
    await sleep(POLL_MS);
  }
  return await query();
}

function problemsOf(status: ClusterStatus, leader: NodeId | undefined): string[] {
  const { fromLeader, members } = membersOf(status.nodes, status.relayed);
  const problems = [
    ...(leader === undefined ? [noLeader(status)] : []),
    ...severalClusters(status),
    ...members.flatMap((member) => memberProblem(status, member, fromLeader, leader) ?? []),
    ...alarmsOf(status),
  ];
  // Two endpoints may reach one node, and a node that is being replaced is listed twice.
  return [...new Set(problems)];
}

/** A member is up if it responds to someone, is not shutting down, and if neither it nor the leader misses the other. */
function memberProblem(
  status: ClusterStatus,
  { node, reachable }: MemberView,
  fromLeader: boolean,
  leader: NodeId | undefined,
): string | undefined {
  const own = answersOf(status).find((answer) => answer.node === node);
  const relayed = status.relayed.find((peer) => peer.node === node);
  if (relayed?.type === 'failed')
    return `${node} is down: it did not respond to ${relayed.via}: ${withNextStep(relayed.error)}`;
  if (own?.stopping === true) return `${node} is down: it is shutting down; start it again once it has exited`;
  if (fromLeader && !reachable)
    return `${node} is down: the leader does not hear from it; check its log and its peer address`;
  if (own !== undefined && own.leader === undefined && leader !== undefined)
    return `${node} is down: it knows no leader; check its log and its peer address`;
  if (own === undefined && relayed === undefined && !fromLeader)
    return `${node} could not be checked, because the endpoint runs an older version; add its client address to --endpoints`;
  return undefined;
}

/** Endpoints of different clusters would each hide the other's missing members. */
function severalClusters({ nodes }: ClusterStatus): string[] {
  const names = new Set<string>();
  const endpoints = new Map<string, string[]>();
  for (const node of nodes) {
    const header = 'answered' in node ? node.answered.header : undefined;
    if (header === undefined || header.incarnation === '') continue;
    names.add(header.cluster);
    endpoints.set(header.incarnation, [...(endpoints.get(header.incarnation) ?? []), node.endpoint]);
  }
  if (endpoints.size < 2) return [];
  const each = [...endpoints].map(([incarnation, at]) => `${incarnation} at ${at.join(', ')}`).join('; ');
  const next =
    names.size === endpoints.size
      ? `they are the clusters ${[...names].join(', ')}, so correct --endpoints`
      : 'they share a cluster name, and each can grant the same domains: unless they are separate on purpose, stop the nodes of all but one now (see docs/operations/troubleshooting.md#two-incarnations-run)';
  return [`the endpoints belong to different incarnations (${each}); ${next}`];
}

/** An endpoint that does not respond is no problem in itself, because its member is checked through another one. */
function warningsOf(status: ClusterStatus): string[] {
  const { nodes, relayed } = status;
  const { fromLeader, members } = membersOf(nodes, relayed);
  const seen = new Set([...answersOf(status), ...relayed].map(({ node }) => node));
  return [
    ...nodeWarningsOf(status),
    ...nodes.flatMap((node) => ('error' in node ? [`${node.endpoint} did not respond: ${node.error}`] : [])),
    ...relayed.flatMap((peer) => (peer.type === 'unsupported' ? [olderVersion(peer.node)] : [])),
    ...members
      .filter(({ node, reachable }) => fromLeader && reachable && !seen.has(node))
      .map(({ node }) => `the alarms of ${node} are unknown, because the endpoint runs an older version`),
  ];
}
