/** Validates a request, and applies it to the earlier deployment. */
import { RUNS_FILE } from '../../server/config/init-runs.js';
import { checkNames, isFolderName } from '../cert/names.js';
import { nextStage } from './ca-change.js';
import { type ClientChanges, planClients } from './clients.js';
import { ADMIN, type Deployment, type Node, RECORD } from './deployment.js';
import { type NodeChanges, planNodes } from './nodes.js';
import { type OldHostChanges, planOldHosts } from './old-hosts.js';
import { type Problems, type Request, stopsCluster } from './request.js';
import { type Directory, isRebuild, planTask, type Task } from './task.js';

/** What one run does. */
export interface Plan {
  readonly request: Request;
  readonly before: Deployment | undefined;
  readonly after: Deployment;
  readonly nodes: NodeChanges;
  readonly clients: ClientChanges;
  readonly oldHosts: OldHostChanges;
  readonly task: Task | undefined;
  /** Whether the run only renews the certificates. */
  readonly renews: boolean;
  /** The nodes that get new certificates. */
  readonly certified: readonly Node[];
  /** The settings that the task needs even against an edit. */
  readonly overruled: readonly string[];
  /** Whether the run sets the schedule of the backups. */
  readonly schedules: boolean;
}

/** Records all problems. The plan is valid only without any. */
export async function readPlan(request: Request, problems: Problems, directory: Directory | undefined): Promise<Plan> {
  const before = directory?.before;
  if (before === undefined && !canBeFirst(request))
    problems.addProblem('the directory has no deployment: check --dir, or begin with fencepost deploy create');
  const cluster = clusterOf(request, problems, before);
  const nodes = planNodes(request, problems, before);
  const clients = planClients(request, problems, before);
  checkGivenNames(problems, [...nodes.given, ...clients.given]);
  const task = directory && (await planTask(request, problems, directory, nodes));
  const oldHosts = planOldHosts(before, nodes, task);
  const keptFreezeMs = isRebuild(task) ? undefined : before?.freezeMs;
  const after: Deployment = {
    cluster,
    nodes: nodes.all,
    clients: clients.all,
    started: before?.started === true || showsStart(request),
    outboxes: before === undefined || task?.type === 'upgrade' ? true : before.outboxes,
    floor: isRebuild(task) ? task.floor : before?.floor,
    floorUnixMs: isRebuild(task) ? Date.now() : before?.floorUnixMs,
    freezeMs: task?.type === 'bootstrap' ? task.freezeMs : keptFreezeMs,
    caChange: nextStage(problems, before?.caChange, task),
    backup: clients.backup,
    former: [...nodes.former, ...nodes.earlier],
    oldHosts: oldHosts.all,
    unconfirmed: task === undefined ? [...nodes.unconfirmed, ...nodes.added].map(({ name }) => name) : [],
  };
  const renews = request.renews === true;
  const certified = renews || task?.type === 'switch-ca' ? nodes.all : nodes.changed;
  const overruled = isRebuild(task) ? ['members', 'floor', 'holdMs', 'grantFreezeMs'] : [];
  const schedules = request.backup !== undefined;
  return { request, before, after, nodes, clients, oldHosts, task, renews, certified, overruled, schedules };
}

/** Only these requests show that the cluster has run. A script may make the others before the first start. */
function showsStart({ started, task, emptied = [], removed = [] }: Request): boolean {
  const restarts = task?.type === 'upgrade' || task?.type === 'apply' || stopsCluster(task);
  return started === true || restarts || emptied.length + removed.length > 0;
}

function canBeFirst(request: Request): boolean {
  const { nodesAre = 'first', task, rotated = [], revoked = [], droppedTokens = [] } = request;
  const namesOthers = rotated.length + revoked.length + droppedTokens.length > 0;
  const hasNodes = request.nodesAre === 'first' || (request.nodes ?? []).length > 0;
  return hasNodes && nodesAre === 'first' && task === undefined && !namesOthers && !showsStart(request);
}

function clusterOf(request: Request, problems: Problems, before: Deployment | undefined): string {
  const cluster = request.cluster ?? before?.cluster;
  if (cluster === undefined) {
    if (canBeFirst(request))
      problems.addProblem(
        '--cluster is missing: give a name that none of your other clusters has, such as shop-staging, because guards tell clusters apart by name',
      );
    return '';
  }
  if (!isFolderName(cluster))
    problems.addProblem(`--cluster must be 1–63 characters of [A-Za-z0-9._-] and not start with a dot`);
  else if (before !== undefined && cluster !== before.cluster)
    problems.addProblem(`the directory belongs to the cluster ${before.cluster}: omit --cluster, or give a new --dir`);
  return cluster;
}

function checkGivenNames(problems: Problems, names: readonly string[]): void {
  checkNames(problems, names);
  for (const name of names) {
    if ([ADMIN, RECORD, RUNS_FILE].includes(name))
      problems.addProblem(`the deployment creates ${name} itself: choose another name`);
    if (name.startsWith('-')) problems.addProblem(`the name ${JSON.stringify(name)} must not start with a dash`);
  }
}
