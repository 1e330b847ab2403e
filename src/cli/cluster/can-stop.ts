/** `fencepost member can-stop`, which guards a step that stops a node. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { GetStatusAnswer } from '../../base/api.js';
import type { NodeId } from '../../base/ids.js';
import type { Cluster } from '../connection/cluster.js';

const POLL_MS = 500;

export interface StopVerdict {
  readonly canStop: boolean;
  /** One line, with the next step. */
  readonly reason: string;
}

/** Asks for up to `waitMs`, because an election may be in flight. Rejects if no endpoint responds. */
export async function canStop(cluster: Cluster, node: NodeId, waitMs: number): Promise<StopVerdict> {
  const end = performance.now() + waitMs;
  for (;;) {
    const verdict = await askEndpoints(cluster, node);
    if (verdict.canStop || performance.now() + POLL_MS >= end) return verdict;
    await sleep(POLL_MS);
  }
}

/** One endpoint that reaches the leader decides. The node in question may be down, or may deny the caller's token. */
async function askEndpoints(cluster: Cluster, node: NodeId): Promise<StopVerdict> {
  const verdicts = cluster.endpoints.map(async (endpoint) => {
    const { answer } = await cluster.ask(endpoint, { type: 'getStatus', allMembers: true });
    return verdictOf(answer, node);
  });
  const decided = verdicts.map(async (verdict) => (await verdict) ?? Promise.reject(new Error('no leader')));
  try {
    return await Promise.any(decided);
  } catch {
    // If every call has failed, the caller gets the first error.
    await Promise.any(verdicts).catch(() => Promise.all(verdicts));
    return { canStop: false, reason: `do not stop ${node}: the cluster has no leader; run fencepost health` };
  }
}

/** Returns undefined if the responses include no leader's. */
function verdictOf(own: GetStatusAnswer, node: NodeId): StopVerdict | undefined {
  const peers = (own.peers ?? []).flatMap((peer) => (peer.type === 'answered' ? [peer.status] : []));
  const answers = [own, ...peers].toSorted((left, right) => right.term - left.term);
  const leader = answers.find(({ role }) => role === 'leader');
  if (leader === undefined) return undefined;
  if (!leader.members.some((member) => member.node === node))
    return { canStop: false, reason: `${node} is not a member; check the name with fencepost member list` };

  // The leader needs an election timeout to miss a member, so each one must also have responded just now.
  const following = answers.filter((answer) => answer.leader === leader.node).map((answer) => answer.node);
  const voters = leader.members.filter(({ voter }) => voter);
  const others = voters.filter((voter) => voter.node !== node);
  const down = others.filter((voter) => !voter.reachable || !following.includes(voter.node));
  const up = others.length - down.length;
  const needed = Math.floor(voters.length / 2) + 1;
  const count = `without it, ${up} of ${voters.length} voters are up, and a majority is ${needed}`;
  if (up >= needed) return { canStop: true, reason: `${node} can stop: ${count}` };
  const next = down.length === 0 ? 'add members' : `repair ${down.map((voter) => voter.node).join(', ')}`;
  return { canStop: false, reason: `do not stop ${node}: ${count}; ${next} first` };
}
