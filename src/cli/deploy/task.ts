/** Plans the tasks that involve every node. A request has at most one of them. */
import { resolve } from 'node:path';
import { errorMessage } from '../../base/error-message.js';
import { RECOVERY_MARGIN_US } from '../../base/limits.js';
import type { Revision } from '../../base/revision.js';
import { assumedRevision, floorProblem, inspectBackup, type InspectedBackup } from '../../server/backup/restore.js';
import type { Changes } from '../cert/changes.js';
import type { Deployment, Node } from './deployment.js';
import { findKnown } from './known.js';
import type { NodeChanges } from './nodes.js';
import type { ClusterTask, Problems, Request } from './request.js';
import { storedSetting } from './updates.js';

type WantedRebuild = Extract<ClusterTask, { readonly freezeMs: number }>;

/** A task that starts a new cluster in place of a lost one. */
export type Rebuild = { readonly floor: number; readonly freezeMs: number } & (
  | { readonly type: 'restore'; readonly file: string }
  | { readonly type: 'recover'; readonly survivor: Node }
  | { readonly type: 'bootstrap' }
);

export type Task = Rebuild | Exclude<ClusterTask, WantedRebuild>;

/** The directory of an earlier run. */
export interface Directory {
  readonly before: Deployment;
  readonly changes: Changes;
  /** The working directory. */
  readonly cwd: string;
}

export function isRebuild(task: Task | undefined): task is Rebuild {
  return task !== undefined && 'floor' in task;
}

/** Whether the task's new cluster has none of the old one's history of leases. */
export function startsWithoutHistory(task: Task | undefined): boolean {
  return isRebuild(task) && task.type !== 'recover';
}

export async function planTask(
  { task }: Request,
  problems: Problems,
  directory: Directory,
  nodes: NodeChanges,
): Promise<Task | undefined> {
  if (task === undefined) return undefined;
  if ('freezeMs' in task) return await planRebuild(task, problems, directory, nodes);
  const { type } = task;
  const moves = type === 'move' || type === 'readdress';
  if (moves && nodes.former.length === 0) problems.addProblem(`${type} needs new addresses: give them as ID=HOST`);
  const replaced = moves ? nodes.emptied : [...nodes.emptied, ...nodes.former];
  if (nodes.added.length > 0 || nodes.removed.length > 0 || replaced.length > 0)
    problems.addProblem(`${type} cannot also change the members: finish one task, and then run the other`);
  return task;
}

async function planRebuild(
  task: WantedRebuild,
  problems: Problems,
  directory: Directory,
  nodes: NodeChanges,
): Promise<Rebuild | undefined> {
  const backup = task.type === 'restore' ? await readBackup(problems, task.file, directory) : undefined;
  const terms = { freezeMs: task.freezeMs, floor: floorOf(task, problems, directory, backup) };
  if (task.type !== 'recover') return { ...task, ...terms };
  const stays = (node: Node): boolean =>
    !nodes.added.includes(node) && !nodes.former.some(({ name }) => name === node.name);
  const old = nodes.all.filter(stays);
  if (old.length === 0) problems.addProblem('a recovery needs a survivor that keeps its host: leave it out of --node');
  const [survivor] = findKnown(problems, old, [task.survivor], { what: 'the survivor' });
  return survivor && { type: task.type, survivor, ...terms };
}

/** A wrong file must be found before the steps stop any node. */
async function readBackup(
  problems: Problems,
  file: string,
  { before, cwd }: Directory,
): Promise<InspectedBackup | undefined> {
  try {
    const backup = await inspectBackup(resolve(cwd, file));
    const { cluster } = backup.state;
    if (cluster !== before.cluster)
      problems.addProblem(`${file} is a backup of the cluster ${cluster}: give one of ${before.cluster}`);
    return backup;
  } catch (error) {
    problems.addProblem(`the backup cannot be used: ${errorMessage(error)}`);
    return undefined;
  }
}

/**
 * Applies "The token floor" in docs/operations/recovery.md. A cluster starts less than two margins above its floor, and its
 * tokens then keep pace with the clock.
 */
function floorOf(
  task: WantedRebuild,
  problems: Problems,
  { before, changes }: Directory,
  backup: InspectedBackup | undefined,
): number {
  const earlier = [before.floor, ...before.nodes.map((node) => storedSetting(changes, node, 'floor'))];
  const elapsedUs = Math.max(0, Date.now() - (before.floorUnixMs ?? Infinity)) * 1_000;
  const floor = Math.max(
    task.floor ?? 0,
    backup === undefined ? 0 : assumedRevision(backup),
    Date.now() * 1_000 + RECOVERY_MARGIN_US,
    ...earlier.map((each) => Number(each) + 2 * RECOVERY_MARGIN_US + elapsedUs).filter(Number.isSafeInteger),
  );
  const problem = floorProblem(floor as Revision, backup);
  if (problem !== undefined) problems.addProblem(problem);
  return floor;
}
