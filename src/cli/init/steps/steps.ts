/** Tells the operator what `init` did, and what remains to do. */
import { join } from 'node:path';
import { ENDPOINTS_VARIABLE } from '../../../base/endpoints.js';
import { FOLDER_VARIABLE } from '../../../client/client-folder.js';
import { VARIABLES } from '../../../client/environment.js';
import { VALID_DAYS } from '../../cert/authority.js';
import type { Changes } from '../../cert/changes.js';
import { CA_DIRECTORY } from '../../cert/names.js';
import { TOKEN_COMMAND } from '../../connection/token-command.js';
import { flagAfter } from '../ca-change.js';
import { addressOf, ADMIN, isLocal, isOperator } from '../deployment.js';
import type { Plan } from '../plan.js';
import type { Run } from '../run.js';
import { isRebuild, type Rebuild, type Task } from '../task.js';
import { clientSteps } from './clients.js';
import { heading } from './heading.js';
import { nodeSteps, quorumAdvice } from './nodes.js';
import { processHosts } from './processes.js';
import { systemdHosts } from './systemd.js';
import { namesOf, type Path, pathWord, step, WAIT } from './text.js';

/** These variables override a client's folder, and a shell may still have those of another cluster. */
const OVERRIDES = [ENDPOINTS_VARIABLE, ...Object.values(VARIABLES), TOKEN_COMMAND.variable];

/** Only the latest command can be repeated, so the steps of every run are kept. */
export const STEPS_LOG = 'steps.log';

/** `dir` is the directory as the operator typed it. */
export function remainingSteps(changes: Changes, dir: string, run: Run): string {
  const { plan, stamp } = run;
  const advice = quorumAdvice(plan);
  if (advice !== undefined) return [...heading(run), advice].join('\n\n');
  const { before, after, task } = plan;
  const { certified, nodes, clients } = run.remaining;
  const path: Path = (name) => pathWord(join(dir, name));
  // The unit runs one node for each host.
  const shared = after.nodes.some((node) => isLocal(node) || node.portOffset > 0);
  const operators = after.clients.filter(isOperator).map(({ name }) => name);
  const operator = operators.find((name) => changes.read(`${name}/token`) !== undefined) ?? operators[0] ?? ADMIN;
  const steps = [
    ...step('Act as an operator:', [
      `unset ${OVERRIDES.join(' ')}`,
      `export ${FOLDER_VARIABLE}=${pathWord(changes.path(operator))}`,
    ]),
    ...nodeSteps(run, (shared ? processHosts : systemdHosts)(path, stamp)),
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
    ...heading(run),
    ...sentence('Created the folders of', [...nodes.added, ...clients.added]),
    ...sentence('Deleted the files of', [...nodes.removed, ...clients.revoked]),
    ...sentence(
      'Renewed the certificates of',
      certified.filter((node) => !nodes.added.includes(node)),
    ),
    ...(after.started === true && before?.started !== true
      ? [`Empty nodes now wait for the cluster. If the cluster has never run, delete ${path('.')} and begin again.`]
      : []),
    ...fateOfHistory(task),
    ...steps.map((text, at) => `${at + 1}. ${text}`),
    ...dashboard,
    `${path(STEPS_LOG)} has the steps of every run.
Keep ${path('.')} private and back it up. ${path(CA_DIRECTORY)} has the CA keys, and belongs on no node.
Certificates are valid for ${VALID_DAYS} days. To renew them, run: fencepost init --dir ${path('.')}`,
  ].join('\n\n');
}

function fateOfHistory(task: Task | undefined): string[] {
  if (task?.type === 'move' || task?.type === 'readdress') return ['Each node keeps its leases and its history.'];
  if (task?.type === 'recover')
    return [`${task.survivor.name} keeps its history of leases, and the other nodes forward history queries to it.`];
  if (!isRebuild(task)) return [];
  return [
    'The new cluster has no history of leases, so the last run of each job is unknown until it runs again. Any old history stays in the data that is set aside. See docs/operations/history.md#disk.',
  ];
}

/** A cluster is healthy only after its grant freeze. */
function afterRebuild({ freezeMs }: Rebuild, backup: string): string[] {
  return [
    'During the grant freeze, grow each semaphore that has lost slots. See docs/operations/backup.md.',
    ...step('Wait for the end of the grant freeze, and save a new backup:', [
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
        : 'Record that the cluster runs. Until you do, nodes that all lose their disks bootstrap a new cluster, which can grant a domain that is still held:',
      next.length === 0 ? [] : [[init, ...next].join(' ')],
    ),
  ];
}

function sentence(start: string, named: readonly { readonly name: string }[]): string[] {
  return named.length === 0 ? [] : [`${start} ${namesOf(named)}.`];
}
