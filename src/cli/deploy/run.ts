/**
 * Plans one run. After a lost terminal, people type their command again. Its change is then already in the directory, but
 * perhaps on no host, so it must lead to the same task.
 */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { RUNS_FILE } from '../../server/config/init-runs.js';
import { timeStamp } from '../backup/series.js';
import type { Changes } from '../cert/changes.js';
import type { Caller } from './caller.js';
import { type Deployment, readDeployment, type Recorded } from './deployment.js';
import { type Plan, readPlan } from './plan.js';
import { isRenewal, type Problems, type Request, sameRequest } from './request.js';
import { type Directory, isRebuild } from './task.js';

const RUNS_HEADER = '# The runs of fencepost deploy, oldest first. A host rejects a folder that lacks its latest run.';

export interface Run {
  /** The words after `fencepost` that describe the task. */
  readonly command: string;
  /** The ssh user to remember. */
  readonly sshUser: string | undefined;
  /** Whether the previous run had the same request. */
  readonly repeats: boolean;
  /** Makes the names of the task's files unique. */
  readonly stamp: string;
  /** The whole task, whose steps are printed. */
  readonly plan: Plan;
  /** The part of the task that the directory still needs. */
  readonly remaining: Plan;
}

type Place = Omit<Directory, 'before'>;

/** Whether `request` asks for the task of an `earlier` one again. */
export function isRepetition(request: Request, earlier: Request | undefined): boolean {
  return earlier !== undefined && !isRenewal(request) && sameRequest(request, earlier);
}

/** Records all problems. The run is valid only without any. */
export async function readRun(caller: Caller, problems: Problems, place: Place): Promise<Run> {
  const { command, request } = caller;
  const planFrom = (before: Deployment | undefined): Promise<Plan> =>
    readPlan(request, problems, before && { before, ...place });
  const recorded = readDeployment(place.changes);
  const common = { command, sshUser: caller.user ?? recorded?.sshUser };
  const newRun = (plan: Plan): Run => ({ ...common, repeats: false, stamp: timeStamp(), plan, remaining: plan });
  if (recorded === undefined) return newRun(await planFrom(undefined));
  const { latest, sshUser: _, ...current } = recorded;
  if (latest === undefined || !isRepetition(request, latest.request)) return newRun(await planFrom(current));

  // The earlier attempt at a rebuild may have granted leases, so the next floor must exceed its floor.
  const { floor, floorUnixMs } = current;
  const plan = await planFrom(latest.before && { ...latest.before, floor, floorUnixMs });
  // A move retires the old data, so it can only continue with the copies that it has made.
  const continues = plan.task?.type === 'move' || plan.task?.type === 'readdress';
  const stamp = continues ? latest.stamp : timeStamp();
  return { ...common, repeats: true, stamp, plan, remaining: remainingOf(plan, current) };
}

/**
 * Plans the latest run again, to finish its steps through ssh. Unlike a repeated run, it keeps the token floor and the names
 * of its files. The caller must write no folder.
 */
export async function replanLatest(
  { latest, sshUser, ...current }: Recorded,
  problems: Problems,
  place: Place,
): Promise<Run> {
  assert(latest?.request !== undefined, 'there is no run to continue');
  const { request, flags: command, stamp, before, progress } = latest;
  const fresh = await readPlan(request, problems, before && { before, ...place });
  const task = isRebuild(fresh.task) ? { ...fresh.task, floor: current.floor ?? fresh.task.floor } : fresh.task;
  const plan = { ...fresh, task };
  const repeats = progress?.repeats === true;
  return {
    command,
    sshUser,
    repeats,
    stamp,
    plan,
    remaining: repeats ? remainingOf(plan, current) : plan,
  };
}

/** A repeated rotation still makes a new token, because the previous one may have leaked too. */
function remainingOf(plan: Plan, current: Deployment): Plan {
  const { request, nodes, clients, task } = plan;
  const tokens = new Map(clients.tokens);
  for (const { name } of clients.added) tokens.delete(name);
  const renews = request.renews === true || task?.type === 'switch-ca';
  return {
    ...plan,
    before: current,
    nodes: { ...nodes, added: [], removed: [] },
    clients: { ...clients, added: [], revoked: [], tokens },
    certified: renews ? nodes.all : [],
  };
}

/**
 * Adds the run to the list, and gives that list to each folder that has an installer. Call this after the folders are
 * filled: a repeat that changed nothing is not added, so the hosts that have their folders stay up to date.
 */
export function listRun(changes: Changes, { command, repeats, plan: { after, request, task } }: Run): void {
  const earlier = changes.read(RUNS_FILE);
  // These tasks install edits, of which `changes` knows nothing.
  const installsEdits = request.syncs === true || task?.type === 'apply';
  if (repeats && changes.isEmpty && !installsEdits && earlier !== undefined) return;
  const id = `${timeStamp().replace(/\.\d+/, '')}-${randomBytes(4).toString('hex')}`;
  const text = `${earlier?.trimEnd() ?? RUNS_HEADER}\n${id} ${command}\n`;
  changes.write(RUNS_FILE, text);
  for (const { name } of [...after.nodes, ...after.clients])
    if (changes.read(`${name}/install.sh`) !== undefined) changes.write(`${name}/${RUNS_FILE}`, text);
}
