/** `init --ssh`. A task may take several runs of `init`, such as a deployment and its `--started`. */
import { Input } from '../../arguments/input.js';
import { EXIT } from '../../io.js';
import { type Progress, readDeployment } from '../deployment.js';
import { fillFolders } from '../folders.js';
import type { Plan } from '../plan.js';
import { flagsOf, readRun, replanLatest } from '../run.js';
import { heading, titleOf } from '../steps/heading.js';
import { fateOfHistory } from '../steps/report.js';
import { initLine } from '../steps/shell.js';
import type { Flag, LaterRun } from '../steps/step.js';
import { isRebuild } from '../task.js';
import { confirms } from './consent.js';
import { saveProgress } from './progress.js';
import { type Attempt, carryOutRun, type Context } from './run.js';
import { sshFlags } from './settings.js';

/** The flags with which a task goes on after a pause. */
const LATER_FLAGS = ['switch-ca', 'drop-old', 'started'];

/** Returns the exit code. Throws a usage error for a problem of the flags or of the directory. */
export async function carryOut(typed: Input, context: Context): Promise<number> {
  const { io, changes } = context;
  let attempt = await firstAttempt(typed, context);
  for (;;) {
    const ending = await carryOutRun(attempt, context);
    if (ending.type === 'ended') {
      changes.discard();
      return ending.code;
    }
    const { next } = ending;
    const pauses = next === undefined || next.awaitsClients;
    if (pauses && ending.chores.length > 0) io.out(`\nLeft for you:\n\n${ending.chores.join('\n\n')}`);
    if (next === undefined) {
      saveProgress(changes, undefined);
      io.out('\nThe task is done.');
      return EXIT.ok;
    }
    if (next.awaitsClients && !(await clientsAreReady(next, context))) return EXIT.ok;
    io.out(`\nThe task goes on by itself, as if you had typed: ${initLine(context.path, [...next.flags, ['ssh']])}\n`);
    const task = { command: attempt.progress.command, laterRun: next.flags, chores: pauses ? [] : ending.chores };
    attempt = await newAttempt(inputOf(next.flags), task, context);
  }
}

/** Continues an unfinished task if the flags are those that began it, or those of its latest run. */
async function firstAttempt(typed: Input, context: Context): Promise<Attempt> {
  const { io, changes, path } = context;
  const command = flagsOf(typed);
  const latest = readDeployment(changes)?.latest;
  const progress = latest?.progress;
  // A renewal is cheap, and the certificates of an unfinished one may be old by now.
  const continues = command !== '' && (progress?.command === command || latest?.flags === command);
  if (progress === undefined || !continues) {
    const isLaterRun = LATER_FLAGS.some((flag) => typed.has(flag));
    if (progress !== undefined && progress.command !== '' && !isLaterRun)
      changes.warnings.push(`this run ends the unfinished task of: ${initLine(path, [])} ${progress.command} --ssh`);
    return await newAttempt(typed, { command, chores: [] }, context);
  }
  const input = progress.laterRun === undefined ? typed : inputOf(progress.laterRun);
  const run = await replanLatest(input, changes, io.folder);
  for (const each of [input, typed]) each.finish();
  io.out(titleOf(run.plan));
  io.out('\nAn earlier attempt has not finished this task, so this command continues it.');
  return { run, isRecorded: true, progress };
}

async function newAttempt(
  input: Input,
  task: Pick<Progress, 'command' | 'laterRun' | 'chores'>,
  { io, changes }: Context,
): Promise<Attempt> {
  const run = await readRun(input, changes, io.folder);
  await fillFolders(input, changes, run);
  io.out([...heading(run, meaningOfRepetition), ...fateOfHistory(run.plan.task)].join('\n\n'));
  const progress: Progress = { ...task, repeats: run.repeats, fingerprint: '', done: 0 };
  return { run, isRecorded: false, progress };
}

function meaningOfRepetition({ task }: Plan): string {
  return isRebuild(task)
    ? 'It begins a new attempt with a higher token floor, which drops all leases again.'
    : 'It carries out every step again.';
}

/** `--yes` does not answer this question, because only the operator knows when the clients have their files. */
async function clientsAreReady({ flags }: LaterRun, { io, ssh, path }: Context): Promise<boolean> {
  io.out('\nThe rest of the task locks out any client that lacks its new files.');
  if (!ssh.agreed && (await confirms(io, 'Does every client have them?'))) return true;
  io.out(`Once every client has them, run: ${initLine(path, [...flags, ...sshFlags(ssh)])}`);
  return false;
}

/** Each flag of a later run either has no value or may be repeated. */
function inputOf(flags: readonly Flag[]): Input {
  const options: Record<string, true | string[]> = {};
  for (const [name, value] of flags) {
    const earlier = options[name];
    options[name] = value === undefined ? true : [...(Array.isArray(earlier) ? earlier : []), value];
  }
  return new Input('init', { rest: [], dashes: false, literal: 0, options });
}
