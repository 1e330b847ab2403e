/** Tells the operator what a run did, and what remains to do. */
import { ENDPOINTS_VARIABLE } from '../../../base/endpoints.js';
import { FOLDER_VARIABLE } from '../../../client/client-folder.js';
import { VARIABLES } from '../../../client/environment.js';
import { VALID_DAYS } from '../../cert/authority.js';
import type { Changes } from '../../cert/changes.js';
import { CA_DIRECTORY } from '../../cert/names.js';
import { TOKEN_COMMAND } from '../../connection/token-command.js';
import type { Caller } from '../caller.js';
import { addressOf, ADMIN } from '../deployment.js';
import type { Plan } from '../plan.js';
import type { Run } from '../run.js';
import { startsWithoutHistory, type Task } from '../task.js';
import { heading } from './heading.js';
import { KEPT_HISTORY } from './on-host.js';
import { quorumAdvice } from './nodes.js';
import { deployLine, printStep } from './shell.js';
import { typedChore } from './step.js';
import { listSteps, operatorOf } from './steps.js';
import { namesOf, type Path, pathIn, pathWord } from './text.js';

/** These variables override a client's folder, and a shell may still have those of another cluster. */
export const OVERRIDES = [ENDPOINTS_VARIABLE, ...Object.values(VARIABLES), TOKEN_COMMAND.variable];

/** Only the latest command can be repeated, so the steps of every run are kept. */
const STEPS_LOG = 'steps.log';

/** Returns the whole output of a run that prints its steps, and adds it to the log of the steps. */
export function logSteps(changes: Changes, caller: Caller, run: Run): string {
  const text = paragraphsOf(changes, caller, run).join('\n\n');
  changes.write(STEPS_LOG, `${changes.read(STEPS_LOG) ?? ''}# ${new Date().toISOString()}\n\n${text}\n\n`);
  return text;
}

function paragraphsOf(changes: Changes, caller: Caller, run: Run): string[] {
  const path = pathIn(caller.dir);
  const { plan } = run;
  const advice = quorumAdvice(plan);
  if (advice !== undefined) return [...heading(run), `The folders are updated, but ${advice}`];
  const { before, after, task } = plan;
  const { certified, nodes, clients } = run.remaining;
  const steps = [
    ...typedChore('Act as an operator:', [
      `unset ${OVERRIDES.join(' ')}`,
      `export ${FOLDER_VARIABLE}=${pathWord(changes.path(operatorOf(changes, after)))}`,
    ]),
    ...listSteps(changes, caller, run),
  ];
  return [
    ...heading(run),
    ...sentence('Created the folders of', [...nodes.added, ...clients.added]),
    ...sentence('Deleted the files of', [...nodes.removed, ...clients.revoked]),
    ...sentence(
      'Renewed the certificates of',
      certified.filter((node) => !nodes.added.includes(node)),
    ),
    ...(after.started === true && before?.started !== true
      ? [`The directory now rejects create. If the cluster has never run, delete ${path('.')} and begin again.`]
      : []),
    ...fateOfHistory(task),
    ...steps.map((step, at) => `${at + 1}. ${printStep(step, { cluster: after.cluster, caller })}`),
    ...dashboard(plan, path),
    ...(task?.type === 'destroy'
      ? []
      : [`${path(STEPS_LOG)} has the steps of every run.\n${keeping(path, ' --print-steps')}`]),
  ];
}

/** Returns a paragraph for the first run. */
export function dashboard({ before, after }: Plan, path: Path): string[] {
  return (before === undefined ? after.nodes.slice(0, 1) : []).map(
    (node) =>
      `The dashboard is at https://${addressOf(node, 'api')}/. Its certificate is from ${path(`${ADMIN}/ca.pem`)}. Sign in with the text of ${path(`${ADMIN}/token`)}.`,
  );
}

/** Says how to keep the directory. `flags` follow the command of a renewal. */
export function keeping(path: Path, flags = ''): string {
  return `Keep ${path('.')} private and back it up. ${path(CA_DIRECTORY)} has the CA keys, and belongs on no node.
Certificates are valid for ${VALID_DAYS} days. To renew them, run: ${deployLine(path, 'renew')}${flags}`;
}

export function fateOfHistory(task: Task | undefined): string[] {
  if (task?.type === 'move' || task?.type === 'readdress') return ['Each node keeps its leases and its history.'];
  if (task?.type === 'recover')
    return [`${task.survivor.name} keeps its history of leases, and the other nodes fetch it from there.`];
  if (!startsWithoutHistory(task)) return [];
  return [
    `The new cluster has no history of leases, so the last run of each job is unknown until it runs again. Any old history stays in the data that is set aside, or in ${KEPT_HISTORY}-* on a host that a node leaves. See docs/operations/history.md#disk.`,
  ];
}

/** Returns the warnings of a run whose folders are filled. */
export function warningsOf(changes: Changes, { after: { nodes } }: Plan): string[] {
  const isFragile = nodes.length < 3 || nodes.some(({ portOffset }) => portOffset > 0);
  const fragile = 'the loss of one host can stop this cluster; in production, give three or five nodes a host each';
  return [...changes.warnings, ...(isFragile ? [fragile] : [])];
}

function sentence(start: string, named: readonly { readonly name: string }[]): string[] {
  return named.length === 0 ? [] : [`${start} ${namesOf(named)}.`];
}
