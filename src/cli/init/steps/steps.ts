/** Tells the operator what `init` did, and what remains to do. */
import { join } from 'node:path';
import { timeStamp } from '../../backup/series.js';
import { VALID_DAYS } from '../../cert/authority.js';
import type { Changes } from '../../cert/changes.js';
import { CA_DIRECTORY } from '../../cert/names.js';
import { flagAfter } from '../ca-change.js';
import { addressOf, ADMIN, isLocal, isOperator } from '../deployment.js';
import type { Plan } from '../plan.js';
import { isRebuild, type Rebuild } from '../task.js';
import { clientSteps } from './clients.js';
import { nodeSteps, quorumAdvice } from './nodes.js';
import { processHosts } from './processes.js';
import { systemdHosts } from './systemd.js';
import { namesOf, type Path, pathWord, step, WAIT } from './text.js';

/** A repeated command would find its change already made, so the steps of every run are kept. */
export const STEPS_LOG = 'steps.log';

/** `dir` is the directory as the operator typed it. */
export function remainingSteps(changes: Changes, dir: string, plan: Plan): string {
  const advice = quorumAdvice(plan);
  if (advice !== undefined) return advice;
  const { before, after, certified, nodes, clients, task } = plan;
  const path: Path = (name) => pathWord(join(dir, name));
  const stamp = timeStamp();
  // The unit runs one node for each host.
  const shared = after.nodes.some((node) => isLocal(node) || node.portOffset > 0);
  const operators = after.clients.filter(isOperator).map(({ name }) => name);
  const operator = operators.find((name) => changes.read(`${name}/token`) !== undefined) ?? operators[0] ?? ADMIN;
  const steps = [
    ...step('Act as an operator:', [`. ${path(`${operator}/env`)}`]),
    ...nodeSteps(plan, (shared ? processHosts : systemdHosts)(path, stamp), stamp),
    ...(isRebuild(task)
      ? afterRebuild(task, `${after.cluster}-${stamp}.backup`)
      : step('Wait until the cluster is healthy:', [WAIT])),
    ...clientSteps(plan, path),
    ...laterRuns(plan, `fencepost init --dir ${path('.')}`),
  ];
  const dashboard = (before === undefined ? after.nodes.slice(0, 1) : []).map(
    (node) =>
      `The dashboard is at https://${addressOf(node, 'api')}/. Its certificate is from ${path(`${ADMIN}/ca.pem`)}. Sign in with the text of ${path(`${ADMIN}/token`)}.`,
  );
  return [
    ...sentence('Created the folders of', [...nodes.added, ...clients.added]),
    ...sentence('Deleted the files of', [...nodes.removed, ...clients.revoked]),
    ...sentence(
      'Renewed the certificates of',
      certified.filter((node) => !nodes.added.includes(node)),
    ),
    ...(after.started === true && before?.started !== true
      ? [`Empty nodes now wait for the cluster. If it has never run, delete ${path('.')} and begin again.`]
      : []),
    ...steps.map((text, at) => `${at + 1}. ${text}`),
    ...dashboard,
    `${path(STEPS_LOG)} has the steps of every run.
Keep ${path('.')} private and back it up. ${path(CA_DIRECTORY)} has the CA keys, and belongs on no node.
Certificates are valid for ${VALID_DAYS} days. To renew them, run: fencepost init --dir ${path('.')}`,
  ].join('\n\n');
}

/** A cluster is healthy only after its grant freeze. */
function afterRebuild({ freezeMs }: Rebuild, backup: string): string[] {
  return [
    'During the grant freeze, grow each semaphore that has lost slots. See docs/operations/backup.md.',
    ...step('Wait for the end of the freeze, and save a new backup:', [
      `fencepost health --wait ${2 + Math.ceil(freezeMs / 60_000)}m`,
      `fencepost snapshot save ${pathWord(backup)}`,
    ]),
  ];
}

/** A later run belongs to the steps of its own task. An unrelated task must not hurry it, so it only gets a reminder. */
function laterRuns({ after, clients, task }: Plan, init: string): string[] {
  const rotations = after.clients.filter(({ rotatedTo }) => rotatedTo !== undefined);
  const pending = rotations.map(({ name }) => ({ flag: `--drop-old ${name}`, own: clients.tokens.has(name) }));
  if (after.caChange !== undefined)
    pending.push({ flag: `--${flagAfter(after.caChange)}`, own: task?.type === after.caChange });
  const ownFlags = pending.filter(({ own }) => own).map(({ flag }) => flag);
  const earlierFlags = pending.filter(({ own }) => !own).map(({ flag }) => flag);
  const bootstraps = after.started !== true || after.freezeMs !== undefined;
  const next = [...ownFlags, ...(bootstraps ? ['--started'] : [])];
  return [
    ...earlierFlags.map((flag) => `An earlier task is unfinished. Once its steps are done, run: ${init} ${flag}`),
    ...step(
      ownFlags.length > 0
        ? 'Once every node and client has its new files, go on with:'
        : 'Record that the cluster runs. Until then, the loss of all disks starts a new one, which grants held leases again:',
      next.length === 0 ? [] : [[init, ...next].join(' ')],
    ),
  ];
}

function sentence(start: string, named: readonly { readonly name: string }[]): string[] {
  return named.length === 0 ? [] : [`${start} ${namesOf(named)}.`];
}
