/** Asks the production code of `health`, `member can-stop` and `/readyz/voter`. Every running node's status reaches them at once. */
import type { Call, GetStatusAnswer } from '../../../../src/base/api.js';
import { EVIDENCE_WAIT_MS } from '../../../../src/base/verdict.js';
import { judgeStop } from '../../../../src/cli/cluster/can-stop.js';
import { pendingVerdicts, problemsOf } from '../../../../src/cli/cluster/problems.js';
import { notReadyReasons, notVotingReasons } from '../../../../src/server/monitoring/readiness.js';
import { membershipOf } from '../../../../src/core/raft/view.js';
import { statusResponse } from '../../../../src/core/replica/reads/responses.js';
import type { Stage } from '../faults/scripted/stage.js';
import type { SimMember } from '../member.js';

const POLL_MS = 500;
/** A probe cannot wait for an echo, so it notices a fault of a link only after this long. */
export const PROBE_DELAY_MS = 3_200;

function statuses({ world }: Stage): GetStatusAnswer[] {
  return world.members.flatMap(({ replica }) => (replica === undefined ? [] : [statusResponse(replica.context)]));
}

/** Returns the problems that `health` prints, after its wait for evidence. */
export async function healthProblems(stage: Stage): Promise<string[]> {
  for (let waitedMs = 0; ; waitedMs += POLL_MS) {
    const nodes = statuses(stage).map((answer) => ({
      endpoint: answer.node,
      answered: { answer, header: undefined, version: '' },
    }));
    const status = { nodes, relayed: [] };
    const problems = problemsOf(status, waitedMs < EVIDENCE_WAIT_MS);
    if (problems.length > 0 || pendingVerdicts(status).length === 0 || waitedMs >= EVIDENCE_WAIT_MS) return problems;
    await stage.wait(POLL_MS);
  }
}

/** Whether `/readyz/voter` of a member succeeds. */
export async function isReadyVoter(stage: Stage, member: SimMember): Promise<boolean> {
  const context = member.replica?.context;
  if (context === undefined || member.paused) return false;
  const reasons = await notVotingReasons({
    context,
    dispatch: member.dispatch.bind(member),
    nowMs: () => member.machine.monotonicMs,
    sleep: stage.wait.bind(stage),
  });
  const leaderCommit = stage.world.leader()?.replica?.context.applied ?? 0;
  return member.replica?.context === context && [...reasons, ...notReadyReasons(context, leaderCommit)].length === 0;
}

/** Whether `can-stop` says yes at any of its polls. */
export async function allowsStop(stage: Stage, { node }: SimMember): Promise<boolean> {
  for (let waitedMs = 0; waitedMs < EVIDENCE_WAIT_MS; waitedMs += POLL_MS) {
    const [own, ...others] = statuses(stage);
    const peers = others.map((status) => ({ type: 'answered', node: status.node, status, version: '' }) as const);
    if (own !== undefined && judgeStop({ ...own, peers }, node, waitedMs)?.canStop === true) return true;
    await stage.wait(POLL_MS);
  }
  return false;
}

/** Whether the leader begins to remove a member. A change that has only begun needs the new voters as much as a finished one. */
export async function allowsRemoval(stage: Stage, { node }: SimMember): Promise<boolean> {
  const { members, scheduler } = stage.world;
  const call: Call = { type: 'changeMembers', change: { type: 'remove', node }, force: false };
  const lacksNode = ({ replica }: SimMember): boolean =>
    replica !== undefined &&
    !membershipOf(replica.context.raft).configuration.voters.some((voter) => voter.node === node);
  const hadNode = members.filter((member) => member.replica !== undefined && !lacksNode(member));
  // As the command does, repeat the call while the leader waits for evidence.
  for (const endsAt = scheduler.now + EVIDENCE_WAIT_MS; scheduler.now < endsAt;) {
    const answer = await stage.call(await stage.leader(), call);
    if (answer === undefined || hadNode.some(lacksNode)) break;
  }
  return hadNode.some(lacksNode);
}
