/** `fencepost member can-stop`, which guards a step that stops a node. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { GetStatusAnswer, GetStatusCall, MemberView } from '../../base/api.js';
import type { NodeId } from '../../base/ids.js';
import { canStandIn, EVIDENCE_WAIT_MS, isPending } from '../../base/verdict.js';
import type { Cluster } from '../connection/cluster.js';

const POLL_MS = 500;
const STATUS: GetStatusCall = { type: 'getStatus', allMembers: true };

export interface StopVerdict {
  readonly canStop: boolean;
  /** One line, with the next step. */
  readonly reason: string;
}

/** A verdict that `awaitsEvidence` may turn into a yes within seconds. */
type Judgement = StopVerdict & { readonly awaitsEvidence?: boolean };

/**
 * Asks for up to `waitMs`, because an election may be in flight, and longer if only evidence is missing. Each endpoint is
 * polled by itself, because the node in question may hang, or may deny the caller's token. Rejects if every endpoint fails.
 */
export async function canStop(cluster: Cluster, node: NodeId, waitMs: number): Promise<StopVerdict> {
  const askedAt = performance.now();
  const waitEnd = askedAt + waitMs;
  let evidenceEnd: number | undefined;
  let latest: Judgement | undefined;
  let namedLeader: NodeId | undefined;
  const poll = async (endpoint: string): Promise<void> => {
    for (;;) {
      const waitedMs = performance.now() - askedAt;
      const { answer } = await cluster.ask(endpoint, STATUS);
      latest = judgeStop(answer, node, waitedMs) ?? latest;
      namedLeader = answer.leader;
      let end = waitEnd;
      if (latest?.awaitsEvidence === true) {
        evidenceEnd ??= performance.now() + EVIDENCE_WAIT_MS;
        end = Math.max(waitEnd, evidenceEnd);
      }
      if (latest?.canStop === true || performance.now() + POLL_MS >= end) return;
      await sleep(POLL_MS);
    }
  };
  // The other polls end when the caller closes the connection.
  const polls = cluster.endpoints.map(poll);
  await Promise.any(polls).catch(() => Promise.all(polls));
  if (latest !== undefined) return { canStop: latest.canStop, reason: latest.reason };
  const obstacle =
    namedLeader === undefined ? 'the cluster has no leader' : `the leader ${namedLeader} gives no status`;
  return { canStop: false, reason: `do not stop ${node}: ${obstacle}; run fencepost health` };
}

/**
 * Judges a stop by one node's status and that of its peers, which was requested `waitedMs` after the question. Returns
 * undefined if those include no leader's.
 */
export function judgeStop(own: GetStatusAnswer, node: NodeId, waitedMs: number): Judgement | undefined {
  const peers = (own.peers ?? []).flatMap((peer) => (peer.type === 'answered' ? [peer.status] : []));
  const answers = [own, ...peers].toSorted((left, right) => right.term - left.term);
  const leader = answers.find(({ role }) => role === 'leader');
  if (leader === undefined) return undefined;
  const target = leader.members.find((member) => member.node === node);
  if (target === undefined)
    return { canStop: false, reason: `${node} is not a member; check the name with fencepost member list` };

  // The leader needs an election timeout to miss a member, so each one must also have responded just now.
  const following = answers.filter((answer) => answer.leader === leader.node).map((answer) => answer.node);
  const voters = leader.members.filter(({ voter }) => voter);
  const others = voters.filter((voter) => voter.node !== node);
  // A node that is shutting down still votes, but is about to exit.
  const stopping = others.filter((voter) => answers.some((each) => each.node === voter.node && each.stopping === true));
  const staying = others.filter((voter) => !stopping.includes(voter));
  const down = staying.filter((voter) => !voter.reachable || !following.includes(voter.node));
  const impaired = staying.filter((voter) => !down.includes(voter) && !canStandIn(voter.verdict, target.verdict));
  const able = staying.filter((voter) => !down.includes(voter) && !impaired.includes(voter));
  const untested = able.filter((voter) => lacksNewEvidence(voter, waitedMs));
  const working = able.filter((voter) => !untested.includes(voter));
  const up = node === leader.node ? largestGroup(working, answers) : working.length;
  const needed = Math.floor(voters.length / 2) + 1;
  const count = `without it, ${up} of ${voters.length} voters are up, and a majority is ${needed}`;
  const cautions = working.flatMap(({ verdict }) =>
    verdict?.condition === 'slow_disk' || verdict?.condition === 'damaged_disk' ? [`; ${verdict.reason}`] : [],
  );
  if (target.verdict?.condition === 'damaged_disk') cautions.push('; its disk is damaged, so it may not start again');
  if (up >= needed) return { canStop: true, reason: `${node} can stop: ${count}${cautions.join('')}` };

  const steps = [
    ...stopping.map((voter) => `${voter.node} is shutting down, so wait until it is up again`),
    ...(down.length > 0 ? [`repair ${down.map((voter) => voter.node).join(', ')} first`] : []),
    ...impaired.flatMap(({ verdict }) => verdict?.reason ?? []),
    ...untested.map(
      (voter) => `${voter.node} has not synced a write since this question, so check its disk and its link`,
    ),
    ...(up < working.length ? ['the other voters exchange no large messages, so run fencepost health'] : []),
  ];
  const next = steps.length === 0 ? 'add members first' : steps.join('; ');
  const pending = [...untested, ...impaired.filter(({ verdict }) => verdict !== undefined && isPending(verdict))];
  const awaitsEvidence = pending.length > 0 && up + pending.length >= needed;
  return { canStop: false, reason: `do not stop ${node}: ${count}; ${next}`, awaitsEvidence };
}

/**
 * Whether the leader lacks evidence about a voter from the `waitedMs` since the question. A verdict takes seconds to change,
 * so it cannot allow a stop by itself. If the leader or the voter runs 0.8.0, there is no age, and the verdict must do.
 */
export function lacksNewEvidence({ evidenceAgeMs = 0 }: Pick<MemberView, 'evidenceAgeMs'>, waitedMs: number): boolean {
  return evidenceAgeMs > waitedMs;
}

/** Returns how many of `voters` the best next leader reaches, including itself. */
function largestGroup(voters: readonly MemberView[], answers: readonly GetStatusAnswer[]): number {
  const doubts = (from: NodeId, to: NodeId): boolean => {
    const seen = answers.find(({ node }) => node === from)?.members ?? [];
    return seen.some(({ node, verdict }) => node === to && verdict !== undefined);
  };
  // The two ends of a path test it at different times, so one may not have noticed its fault yet.
  const reaches = (from: NodeId, to: NodeId): boolean => !doubts(from, to) && !doubts(to, from);
  const sizes = voters.map((next) => voters.filter(({ node }) => reaches(next.node, node)).length);
  return Math.max(0, ...sizes);
}
