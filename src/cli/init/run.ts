/**
 * Plans one run of `init`. After a lost terminal, people type their command again. Its change is then already in the
 * directory, but perhaps on no host, so it must print the same task.
 */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { shellWord } from '../../base/shell-word.js';
import { RUNS_FILE } from '../../config/init-runs.js';
import type { Input } from '../arguments/input.js';
import { timeStamp } from '../backup/series.js';
import type { Changes } from '../cert/changes.js';
import { type Deployment, readDeployment } from './deployment.js';
import { TASK_OPTIONS } from './options.js';
import { asksForTask, type Plan, readPlan } from './plan.js';
import { isRebuild } from './task.js';

const RUNS_HEADER = '# The runs of fencepost init, oldest first. A host rejects a folder that lacks its latest run.';

export interface Run {
  /** The flags that describe the task, in a fixed order. */
  readonly flags: string;
  /** Whether the previous run had the same flags. */
  readonly repeats: boolean;
  /** Makes the names of the task's files unique. */
  readonly stamp: string;
  /** The whole task, whose steps are printed. */
  readonly plan: Plan;
  /** The part of the task that the directory still needs. */
  readonly remaining: Plan;
}

/** Records all problems in `input`. The run is valid only without any. */
export async function readRun(input: Input, changes: Changes, cwd: string): Promise<Run> {
  const planFrom = (before: Deployment | undefined): Promise<Plan> =>
    readPlan(input, before && { before, changes, cwd });
  const flags = flagsOf(input);
  const newRun = (plan: Plan): Run => ({ flags, repeats: false, stamp: timeStamp(), plan, remaining: plan });
  const recorded = readDeployment(changes);
  if (recorded === undefined) return newRun(await planFrom(undefined));
  const { latest, ...current } = recorded;
  if (flags === '' || latest?.flags !== flags) return newRun(await planFrom(current));

  // The earlier attempt at a rebuild may have granted leases, so the next floor must exceed its floor.
  const plan = await planFrom(latest.before && { ...latest.before, floor: current.floor });
  // A move retires the old data, so it can only continue with the copies that it has made.
  const continues = plan.task?.type === 'move' || plan.task?.type === 'readdress';
  const stamp = continues ? latest.stamp : timeStamp();
  return { flags, repeats: true, stamp, plan, remaining: remainingOf(input, plan, current) };
}

/**
 * Plans the latest run again, for `--ssh` to finish its steps. Unlike a repeated run, it keeps the token floor and the names
 * of its files. `input` has that run's flags, and the caller must write no folder.
 */
export async function replanLatest(input: Input, changes: Changes, cwd: string): Promise<Run> {
  const { latest, ...current } = readDeployment(changes) ?? assert.fail('there is no run to continue');
  const { flags, stamp, before, progress } = latest ?? assert.fail('there is no run to continue');
  const fresh = await readPlan(input, before && { before, changes, cwd });
  const task = isRebuild(fresh.task) ? { ...fresh.task, floor: current.floor ?? fresh.task.floor } : fresh.task;
  const plan = { ...fresh, task };
  const repeats = progress?.repeats === true;
  return { flags, repeats, stamp, plan, remaining: repeats ? remainingOf(input, plan, current) : plan };
}

/** A repeated `--rotate` still makes a new token, because the previous one may have leaked too. */
function remainingOf(input: Input, plan: Plan, current: Deployment): Plan {
  const { nodes, clients, task } = plan;
  const tokens = new Map(clients.tokens);
  for (const { name } of clients.added) tokens.delete(name);
  // A run that adds nothing and names no task renews the certificates. A script may rely on that, also in a repeat.
  const renews = !asksForTask(input) || task?.type === 'switch-ca';
  return {
    ...plan,
    before: current,
    nodes: { ...nodes, added: [], removed: [] },
    clients: { ...clients, added: [], revoked: [], tokens },
    certified: renews ? nodes.all : [],
  };
}

export function flagsOf(input: Input): string {
  return TASK_OPTIONS.filter(({ flag }) => input.has(flag))
    .flatMap(({ flag }) => {
      const value = input.value(flag);
      if (value === true) return `--${flag}`;
      const values = value === undefined ? input.texts(flag).toSorted() : [value];
      return values.map((each) => `--${flag} ${shellWord(each)}`);
    })
    .join(' ');
}

/**
 * Adds the run to the list, and gives that list to each folder that has an installer. Call this after the folders are
 * filled: a repeat that changed nothing is not added, so the hosts that have their folders stay up to date.
 */
export function listRun(changes: Changes, { flags, repeats, plan: { after } }: Run): void {
  const earlier = changes.read(RUNS_FILE);
  if (repeats && changes.isEmpty && earlier !== undefined) return;
  const id = `${timeStamp().replace(/\.\d+/, '')}-${randomBytes(4).toString('hex')}`;
  const line = `${id} init ${flags}`.trimEnd();
  const text = `${earlier?.trimEnd() ?? RUNS_HEADER}\n${line}\n`;
  changes.write(RUNS_FILE, text);
  for (const { name } of [...after.nodes, ...after.clients])
    if (changes.read(`${name}/install.sh`) !== undefined) changes.write(`${name}/${RUNS_FILE}`, text);
}
