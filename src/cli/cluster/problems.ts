/** Decides whether a cluster is healthy, from the status of its nodes. */
import type { MemberView } from '../../base/api.js';
import type { NodeId } from '../../base/ids.js';
import { failsHalfway, isPending, type Verdict } from '../../base/verdict.js';
import { alarmsOf, answersOf, type ClusterStatus, leaderOf, membersOf, noLeader, withNextStep } from './survey.js';

/**
 * Returns one line for each problem. The cluster is healthy if there is none. A caller that `canWait` is not told of a
 * silence that may be a hiccup.
 */
export function problemsOf(status: ClusterStatus, canWait = false): string[] {
  const leader = leaderOf(status.nodes);
  const { fromLeader, members } = membersOf(status.nodes, status.relayed);
  const problems = [
    ...(leader === undefined ? [noLeader(status)] : []),
    ...severalClusters(status),
    ...members.flatMap((member) => memberProblem(status, member, { fromLeader, leader, canWait }) ?? []),
    ...pathProblems(status, members),
    ...alarmsOf(status),
  ];
  // Two endpoints may reach one node, and a node that is being replaced is listed twice.
  return [...new Set(problems)];
}

/** Returns the leader's verdicts that need more time. */
export function pendingVerdicts({ nodes, relayed }: ClusterStatus): Verdict[] {
  return membersOf(nodes, relayed).members.flatMap(({ verdict }) => (verdict && isPending(verdict) ? [verdict] : []));
}

/** Two followers that work with the leader may still fail to reach each other, which would show only after a failover. */
function pathProblems(status: ClusterStatus, members: readonly MemberView[]): string[] {
  const working = members.filter(({ verdict }) => verdict?.condition === 'working').map(({ node }) => node);
  return answersOf(status)
    .filter(({ node, role }) => role !== 'leader' && working.includes(node))
    .flatMap((answer) => answer.members.filter(({ node }) => working.includes(node)))
    .flatMap(({ verdict }) => verdict?.reason ?? []);
}

/** A member is up if it responds to someone, is not shutting down, and if neither it nor the leader misses the other. */
function memberProblem(
  status: ClusterStatus,
  { node, reachable, verdict }: MemberView,
  { fromLeader, leader, canWait }: { fromLeader: boolean; leader: NodeId | undefined; canWait: boolean },
): string | undefined {
  const own = answersOf(status).find((answer) => answer.node === node);
  const relayed = status.relayed.find((peer) => peer.node === node);
  // Such a node accepts no connection, so only the leader can name the cause.
  if (own === undefined && verdict?.condition === 'no_descriptors') return verdict.reason;
  if (relayed?.type === 'failed')
    return `${node} is down: it did not respond to ${relayed.via}: ${withNextStep(relayed.error)}`;
  if (own?.stopping === true) return `${node} is down: it is shutting down; start it again once it has exited`;
  if (canWait && verdict !== undefined && isPending(verdict)) return undefined;
  // The leader's alarm names the cause.
  if (fromLeader && verdict !== undefined && failsHalfway(verdict)) return undefined;
  if (fromLeader && !reachable)
    return `${node} is down: the leader does not hear from it; check its log and its peer address`;
  if (own !== undefined && own.leader === undefined && leader !== undefined)
    return `${node} is down: it knows no leader; check its log and its peer address`;
  if (own === undefined && relayed === undefined && !fromLeader)
    return `${node} could not be checked, because no endpoint has reported it; add its client address to --endpoints`;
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
