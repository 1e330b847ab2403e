/** Validates the flags of `init`, and applies them to the earlier deployment. */
import { RUNS_FILE } from '../../config/init-runs.js';
import type { Input } from '../arguments/input.js';
import { checkNames, isFolderName } from '../cert/names.js';
import { nextStage } from './ca-change.js';
import { type ClientChanges, readClients } from './clients.js';
import { ADMIN, type Deployment, type Node, RECORD } from './deployment.js';
import { type NodeChanges, readNodes } from './nodes.js';
import { type Directory, isRebuild, readTask, STOPPING, type Task, TASK_FLAGS } from './task.js';

export const DEFAULT_CLUSTER = 'fencepost';

/** Only these flags show that the cluster has run. A script may give the others before the first start. */
const AFTER_START = ['started', 'upgrade', 'replace', 'remove', ...STOPPING];
const AFTER_FIRST_RUN = [
  ...new Set([...AFTER_START, ...TASK_FLAGS, 'rotate', 'revoke', 'drop-old', 'floor', 'grant-freeze-ms']),
];
const SCHEDULE = ['backup', 'backup-every-ms', 'backup-keep'];

/** What one run does. */
export interface Plan {
  readonly before: Deployment | undefined;
  readonly after: Deployment;
  readonly nodes: NodeChanges;
  readonly clients: ClientChanges;
  readonly task: Task | undefined;
  /** Whether the flags change nothing, so that the run renews the certificates. */
  readonly renews: boolean;
  /** The nodes that get new certificates. */
  readonly certified: readonly Node[];
  /** The settings that the task needs even against an edit. */
  readonly overruled: readonly string[];
  /** Whether the run sets the schedule of the backups. */
  readonly schedules: boolean;
}

/** Records all problems in `input`. The plan is valid only without any. */
export async function readPlan(input: Input, directory: Directory | undefined): Promise<Plan> {
  const before = directory?.before;
  const has = (flag: string): boolean => input.has(flag);
  const cluster = readCluster(input, before);
  const nodes = readNodes(input, before, STOPPING.some(has));
  const clients = readClients(input, before, nodes.dropped);
  checkGivenNames(input, [...nodes.given, ...clients.given]);
  if (before === undefined)
    for (const flag of AFTER_FIRST_RUN.filter(has)) input.addProblem(`--${flag} needs the --dir of an earlier run`);
  const task = directory && (await readTask(input, directory, nodes));
  const pendingFreezeMs = has('started') || isRebuild(task) ? undefined : before?.freezeMs;
  const after: Deployment = {
    cluster,
    nodes: nodes.all,
    clients: clients.all,
    started: before?.started === true || AFTER_START.some(has),
    repairs: before === undefined ? true : before.repairs,
    floor: isRebuild(task) ? task.floor : before?.floor,
    freezeMs: task?.type === 'bootstrap' ? task.freezeMs : pendingFreezeMs,
    caChange: nextStage(input, before?.caChange, task),
    backup: clients.backup,
    former: [...nodes.former, ...nodes.earlier],
    unconfirmed: task === undefined ? [...nodes.unconfirmed, ...nodes.added].map(({ name }) => name) : [],
  };
  const schedules = SCHEDULE.some(has);
  const addsOrChanges = nodes.changed.length > 0 || clients.added.length > 0;
  const renews = !addsOrChanges && !asksForTask(input);
  const certified = renews || task?.type === 'switch-ca' ? nodes.all : nodes.changed;
  const overruled = [
    ...(isRebuild(task) ? ['members', 'form', 'floor'] : []),
    ...(isRebuild(task) || has('started') || has('upgrade') ? ['requireHold', 'holdMs', 'grantFreezeMs'] : []),
  ];
  return { before, after, nodes, clients, task, renews, certified, overruled, schedules };
}

/** Whether the flags do more than list nodes and clients. */
export function asksForTask(input: Input): boolean {
  return [...AFTER_FIRST_RUN, ...SCHEDULE].some((flag) => input.has(flag));
}

function readCluster(input: Input, before: Deployment | undefined): string {
  const cluster = input.text('cluster') ?? before?.cluster ?? DEFAULT_CLUSTER;
  if (!isFolderName(cluster))
    input.addProblem(`--cluster must be 1–63 characters of [A-Za-z0-9._-] and not start with a dot`);
  else if (before !== undefined && cluster !== before.cluster)
    input.addProblem(`the directory belongs to the cluster ${before.cluster}: omit --cluster, or give a new --dir`);
  return cluster;
}

function checkGivenNames(input: Input, names: readonly string[]): void {
  checkNames(input, names);
  for (const name of names) {
    if ([ADMIN, RECORD, RUNS_FILE].includes(name)) input.addProblem(`init creates ${name} itself: choose another name`);
    if (name.startsWith('-')) input.addProblem(`the name ${JSON.stringify(name)} must not start with a dash`);
  }
}
