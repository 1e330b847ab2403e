/** Lists the steps that apply a run to the hosts and the clients. */
import assert from 'node:assert/strict';
import { RUNS_FILE, runsIn } from '../../../server/config/init-runs.js';
import type { Changes } from '../../cert/changes.js';
import { stageAfter } from '../ca-change.js';
import type { Caller } from '../caller.js';
import { ADMIN, type Deployment, isLocal, isOperator } from '../deployment.js';
import type { Plan } from '../plan.js';
import type { Request } from '../request.js';
import type { Run } from '../run.js';
import { isRebuild, type Rebuild, startsWithoutHistory } from '../task.js';
import { clientSteps, removalSteps } from './clients.js';
import { nodeSteps } from './nodes.js';
import { processHosts } from './processes.js';
import { chore, fencepost, notice, type Step, step, WAIT } from './step.js';
import { systemdHosts } from './systemd.js';
import { laterCommandLine } from './shell.js';
import { pathIn } from './text.js';

export function listSteps(changes: Changes, caller: Caller, run: Run, { throughSsh = false } = {}): Step[] {
  const path = pathIn(caller.dir);
  const { plan, stamp } = run;
  const { after, task } = plan;
  // The unit runs one node for each host. Nodes on this machine run from their folders, unless the operator asks for ssh.
  const shared = after.nodes.some((node) => (isLocal(node) && !throughSsh) || node.portOffset > 0);
  // `fencepost cert` may have added client certificates, which the new CA has now issued again.
  const reissues = task?.type === 'switch-ca' && changes.foldersWith('client.pem').length > 0;
  const ofNodes = nodeSteps(run, shared ? processHosts(path, stamp) : systemdHosts(stamp));
  const ofOldHosts = shared ? [] : eraseOldHosts(changes, plan);
  if (task?.type === 'destroy') return [...ofNodes, ...ofOldHosts, ...removalSteps(after, path)];
  return [
    ...ofNodes,
    ...(isRebuild(task)
      ? afterRebuild(task, `${after.cluster}-${stamp}.backup`)
      : step('Wait until the cluster is healthy', [fencepost(...WAIT)])),
    ...ofOldHosts,
    ...clientSteps(plan, path),
    ...laterRuns(plan, caller, reissues),
  ];
}

/** Returns the operator with whose folder the steps call the cluster. */
export function operatorOf(changes: Changes, { clients }: Deployment): string {
  const operators = clients.filter(isOperator).map(({ name }) => name);
  return operators.find((name) => changes.read(`${name}/token`) !== undefined) ?? operators[0] ?? ADMIN;
}

function eraseOldHosts(changes: Changes, { oldHosts, task }: Plan): Step[] {
  if (oldHosts.toErase.length === 0) return [];
  const [firstRun] = runsIn(changes.read(RUNS_FILE) ?? '');
  assert(firstRun !== undefined, 'a run is listed before its steps');
  const spared = { sparesLiveNode: task?.type !== 'destroy', sparesHistory: startsWithoutHistory(task) };
  return step(
    'Erase the keys and the data from the old hosts',
    oldHosts.toErase.map(({ name, host }) => ({ type: 'erase', target: { name, host }, firstRun, ...spared })),
    'Skip a host that is down',
  );
}

/** A cluster is healthy only after its grant freeze. */
function afterRebuild({ freezeMs }: Rebuild, backup: string): Step[] {
  return [
    notice('During the grant freeze, grow each semaphore that has lost slots. See docs/operations/recovery.md.'),
    ...step('Wait for the end of the grant freeze, and save a new backup', [
      fencepost('health', '--wait', `${2 + Math.ceil(freezeMs / 60_000)}m`),
      {
        type: 'fencepost',
        command: ['snapshot', 'save', backup.startsWith('-') ? `./${backup}` : backup],
        saves: backup,
      },
    ]),
  ];
}

/** A later run belongs to the steps of its own task. An unrelated task must not hurry it, so it only gets a reminder. */
function laterRuns({ after, clients, task }: Plan, caller: Caller, reissues: boolean): Step[] {
  const rotating = after.clients.filter(({ rotatedTo }) => rotatedTo !== undefined).map(({ name }) => name);
  const droppedTokens = rotating.filter((name) => clients.tokens.has(name));
  const nextStage = after.caChange && { type: stageAfter(after.caChange) };
  const isOwnStage = nextStage !== undefined && task?.type === after.caChange;
  const earlier: Request[] = [
    ...rotating.filter((name) => !droppedTokens.includes(name)).map((name) => ({ droppedTokens: [name] })),
    ...(nextStage === undefined || isOwnStage ? [] : [{ task: nextStage }]),
  ];
  const goesOn = droppedTokens.length > 0 || isOwnStage;
  const started = after.started !== true;
  const request: Request = { droppedTokens, task: isOwnStage ? nextStage : undefined, started };
  const awaitsClients = droppedTokens.length > 0 || reissues || task?.type === 'rotate-ca';
  return [
    ...earlier.map((each) =>
      chore(`An earlier task is unfinished. Once its steps are done, run: ${laterCommandLine(caller, each)}`),
    ),
    ...step(
      goesOn
        ? 'Once every node and client has its new files, go on with'
        : 'Record that the cluster runs, so that a repeated create cannot start another',
      goesOn || started ? [{ type: 'later run', request, awaitsClients }] : [],
    ),
  ];
}
