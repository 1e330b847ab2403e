/** Validates the flags of the tasks that involve every node. A run has at most one of them. */
import { resolve } from 'node:path';
import { errorMessage } from '../../base/error-message.js';
import { MAX_TTL_MS, RECOVERY_MARGIN_US } from '../../base/limits.js';
import type { Revision } from '../../base/revision.js';
import { assumedRevision, floorProblem, inspectBackup, type InspectedBackup } from '../../backup/restore.js';
import type { Input } from '../arguments/input.js';
import type { Changes } from '../cert/changes.js';
import { CA_DIRECTORY } from '../cert/names.js';
import type { Deployment, Node } from './deployment.js';
import { readKnown } from './known.js';
import { formerly, type NodeChanges } from './nodes.js';
import { storedSetting } from './updates.js';

const REBUILDS = ['restore', 'recover', 'bootstrap'] as const;
const MOVES = ['move', 'readdress'] as const;
/** The flags of the tasks that stop the whole cluster. */
export const STOPPING = [...REBUILDS, ...MOVES];
export const TASK_FLAGS = [...STOPPING, 'upgrade', 'rotate-ca', 'switch-ca'] as const;

/** A task that starts a new cluster in place of a lost one. */
export type Rebuild = { readonly floor: number; readonly freezeMs: number } & (
  | { readonly type: 'restore'; readonly file: string }
  | { readonly type: 'recover'; readonly survivor: Node }
  | { readonly type: 'bootstrap' }
);

export type Task =
  | Rebuild
  | { readonly type: (typeof MOVES)[number] | 'upgrade' | 'rotate-ca' | 'switch-ca' | 'drop-old ca' };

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

export async function readTask(input: Input, directory: Directory, nodes: NodeChanges): Promise<Task | undefined> {
  const types: Task['type'][] = TASK_FLAGS.filter((flag) => input.has(flag));
  if (input.texts('drop-old').includes(CA_DIRECTORY)) types.push('drop-old ca');
  const [type, second] = types;
  if (type !== undefined && second !== undefined)
    input.addProblem(`--${type} and --${second} are two tasks: finish one, and then run init again`);
  if (type === 'restore' || type === 'recover' || type === 'bootstrap')
    return await readRebuild(input, type, directory, nodes);
  if (input.has('floor') || input.has('grant-freeze-ms'))
    input.addProblem('--floor and --grant-freeze apply only to --restore, --recover and --bootstrap');
  if (type === undefined) return undefined;
  const moves = type === 'move' || type === 'readdress';
  if (moves && nodes.former.length === 0) input.addProblem(`--${type} needs the new addresses: give --node ID=HOST`);
  const replaced = moves ? nodes.emptied : [...nodes.emptied, ...nodes.former];
  if (nodes.added.length > 0 || nodes.removed.length > 0 || replaced.length > 0)
    input.addProblem(`--${type} cannot also change the members: finish one task, and then run init again`);
  return { type };
}

async function readRebuild(
  input: Input,
  type: Rebuild['type'],
  directory: Directory,
  nodes: NodeChanges,
): Promise<Rebuild | undefined> {
  // A backup knows only the TTLs of its own moment, so only the operator can choose a safe freeze.
  if (!input.has('grant-freeze-ms'))
    input.addProblem(
      '--grant-freeze is missing: give the longest TTL plus cool-down of any client, plus 2 %, such as 62s',
    );
  const freezeMs = input.integer('grant-freeze-ms', type === 'bootstrap' ? 1 : 0, MAX_TTL_MS) ?? 0;
  const file = input.text('restore');
  const backup = file === undefined ? undefined : await readBackup(input, file, directory);
  const terms = { freezeMs, floor: readFloor(input, directory, backup) };
  if (type === 'bootstrap') return { type, ...terms };
  if (type === 'restore') return { type, file: file ?? '', ...terms };
  const old = nodes.all.filter((node) => !nodes.added.includes(node) && formerly(nodes, node) === node);
  if (old.length === 0) input.addProblem('--recover needs a survivor that keeps its host: leave it out of --node');
  const [survivor] = readKnown(input, 'recover', old, [input.text('recover') ?? '']);
  return survivor && { type, survivor, ...terms };
}

/** A wrong file must be found before the steps stop any node. */
async function readBackup(
  input: Input,
  file: string,
  { before, cwd }: Directory,
): Promise<InspectedBackup | undefined> {
  try {
    const backup = await inspectBackup(resolve(cwd, file));
    const { cluster } = backup.state;
    if (cluster !== before.cluster)
      input.addProblem(`${file} is a backup of the cluster ${cluster}: give one of ${before.cluster}`);
    return backup;
  } catch (error) {
    input.addProblem(`--restore: ${errorMessage(error)}`);
    return undefined;
  }
}

/** Applies "The token floor" in docs/operations/backup.md. A cluster starts less than two margins above its floor. */
function readFloor(input: Input, { before, changes }: Directory, backup: InspectedBackup | undefined): number {
  // An unset shell variable must not silently remove the floor.
  if (input.value('floor') === '') input.addProblem('--floor needs a value');
  const earlier = [before.floor, ...before.nodes.map((node) => storedSetting(changes, node, 'floor'))];
  const floor = Math.max(
    input.revision('floor') ?? 0,
    backup === undefined ? 0 : assumedRevision(backup),
    Date.now() * 1_000 + RECOVERY_MARGIN_US,
    ...earlier.map((each) => Number(each) + 2 * RECOVERY_MARGIN_US).filter(Number.isSafeInteger),
  );
  const problem = floorProblem(floor as Revision, backup);
  if (problem !== undefined) input.addProblem(problem);
  return floor;
}
