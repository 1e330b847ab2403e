/** Asks the production code of `health` and `member can-stop`. Every running node's status reaches them at once. */
import type { GetStatusAnswer } from '../../../../src/base/api.js';
import { EVIDENCE_WAIT_MS } from '../../../../src/base/verdict.js';
import { judgeStop } from '../../../../src/cli/cluster/can-stop.js';
import { pendingVerdicts, problemsOf } from '../../../../src/cli/cluster/problems.js';
import { statusResponse } from '../../../../src/replica/reads/responses.js';
import type { Stage } from '../faults/scripted/stage.js';
import type { SimMember } from '../member.js';

const POLL_MS = 500;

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
