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

/**
 * Asks for up to `waitMs`, because an election may be in flight. Each endpoint is polled by itself, because the node in
 * question may hang, or may deny the caller's token. Rejects if every endpoint fails.
 */
export async function canStop(cluster: Cluster, node: NodeId, waitMs: number): Promise<StopVerdict> {
  const end = performance.now() + waitMs;
  let latest: StopVerdict | undefined;
  const poll = async (endpoint: string): Promise<void> => {
    for (;;) {
      const { answer } = await cluster.ask(endpoint, { type: 'getStatus', allMembers: true, includeStopping: true });
      latest = verdictOf(answer, node) ?? latest;
      if (latest?.canStop === true || performance.now() + POLL_MS >= end) return;
      await sleep(POLL_MS);
    }
  };
  // The other polls end when the caller closes the connection.
  const polls = cluster.endpoints.map(poll);
  await Promise.any(polls).catch(() => Promise.all(polls));
  return latest ?? { canStop: false, reason: `do not stop ${node}: the cluster has no leader; run fencepost health` };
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
  // A node that is shutting down still votes, but is about to exit.
  const isStopping = (name: NodeId): boolean =>
    answers.some((answer) => answer.node === name && answer.stopping === true);
  const stopping = others.map((voter) => voter.node).filter(isStopping);
  const broken = others
    .filter((voter) => !isStopping(voter.node) && (!voter.reachable || !following.includes(voter.node)))
    .map((voter) => voter.node);
  const up = others.length - stopping.length - broken.length;
  const needed = Math.floor(voters.length / 2) + 1;
  const count = `without it, ${up} of ${voters.length} voters are up, and a majority is ${needed}`;
  if (up >= needed) return { canStop: true, reason: `${node} can stop: ${count}` };
  const steps = [
    ...stopping.map((name) => `${name} is shutting down, so wait until it is up again`),
    ...(broken.length > 0 ? [`repair ${broken.join(', ')} first`] : []),
  ];
  const next = steps.length === 0 ? 'add members first' : steps.join('; ');
  return { canStop: false, reason: `do not stop ${node}: ${count}; ${next}` };
}
