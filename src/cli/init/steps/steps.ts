/** Lists the steps that apply a run of `init` to the hosts and the clients. */
import { join } from 'node:path';
import type { Changes } from '../../cert/changes.js';
import { flagAfter } from '../ca-change.js';
import { ADMIN, type Deployment, isLocal, isOperator } from '../deployment.js';
import type { Plan } from '../plan.js';
import type { Run } from '../run.js';
import { isRebuild, type Rebuild } from '../task.js';
import { clientSteps } from './clients.js';
import { nodeSteps } from './nodes.js';
import { processHosts } from './processes.js';
import { initLine } from './shell.js';
import { chore, fencepost, type Flag, notice, type Step, step, WAIT } from './step.js';
import { systemdHosts } from './systemd.js';
import { type Path, pathWord } from './text.js';

/** `dir` is the directory as the operator typed it. */
export function pathIn(dir: string): Path {
  return (name) => pathWord(join(dir, name));
}

export function listSteps(changes: Changes, path: Path, run: Run, { throughSsh = false } = {}): Step[] {
  const { plan, stamp } = run;
  const { after, task } = plan;
  // The unit runs one node for each host. Nodes on this machine run from their folders, unless the operator asks for ssh.
  const shared = after.nodes.some((node) => (isLocal(node) && !throughSsh) || node.portOffset > 0);
  // `fencepost cert` may have added client certificates, which the new CA has now issued again.
  const reissues = task?.type === 'switch-ca' && changes.foldersWith('client.pem').length > 0;
  return [
    ...nodeSteps(run, shared ? processHosts(path, stamp) : systemdHosts(stamp)),
    ...(isRebuild(task)
      ? afterRebuild(task, `${after.cluster}-${stamp}.backup`)
      : step('Wait until the cluster is healthy', [fencepost(...WAIT)])),
    ...clientSteps(plan, path),
    ...laterRuns(plan, path, reissues),
  ];
}

/** Returns the operator with whose folder the steps call the cluster. */
export function operatorOf(changes: Changes, { clients }: Deployment): string {
  const operators = clients.filter(isOperator).map(({ name }) => name);
  return operators.find((name) => changes.read(`${name}/token`) !== undefined) ?? operators[0] ?? ADMIN;
}

/** A cluster is healthy only after its grant freeze. */
function afterRebuild({ freezeMs }: Rebuild, backup: string): Step[] {
  return [
    notice('During the grant freeze, grow each semaphore that has lost slots. See docs/operations/backup.md.'),
    ...step('Wait for the end of the grant freeze, and save a new backup', [
      fencepost('health', '--wait', `${2 + Math.ceil(freezeMs / 60_000)}m`),
      fencepost('snapshot', 'save', backup.startsWith('-') ? `./${backup}` : backup),
    ]),
  ];
}

/** A later run belongs to the steps of its own task. An unrelated task must not hurry it, so it only gets a reminder. */
function laterRuns({ after, clients, task }: Plan, path: Path, reissues: boolean): Step[] {
  const rotations = after.clients.filter(({ rotatedTo }) => rotatedTo !== undefined);
  const pending = rotations.map(({ name }): { flag: Flag; own: boolean } => ({
    flag: ['drop-old', name],
    own: clients.tokens.has(name),
  }));
  if (after.caChange !== undefined) {
    const flag: Flag = flagAfter(after.caChange) === 'switch-ca' ? ['switch-ca'] : ['drop-old', 'ca'];
    pending.push({ flag, own: task?.type === after.caChange });
  }
  const ownFlags = pending.filter(({ own }) => own).map(({ flag }) => flag);
  const earlierFlags = pending.filter(({ own }) => !own).map(({ flag }) => flag);
  const bootstraps = after.started !== true || after.freezeMs !== undefined;
  const flags: Flag[] = bootstraps ? [...ownFlags, ['started']] : ownFlags;
  const rotates = rotations.some(({ name }) => clients.tokens.has(name));
  const awaitsClients = rotates || reissues || task?.type === 'rotate-ca';
  return [
    ...earlierFlags.map((flag) =>
      chore(`An earlier task is unfinished. Once its steps are done, run: ${initLine(path, [flag])}`),
    ),
    ...step(
      ownFlags.length > 0
        ? 'Once every node and client has its new files, go on with'
        : 'Record that the cluster runs. Until you do, nodes that all lose their disks bootstrap a new cluster, which can grant a domain that is still held',
      flags.length === 0 ? [] : [{ type: 'init', flags, awaitsClients }],
    ),
  ];
}
