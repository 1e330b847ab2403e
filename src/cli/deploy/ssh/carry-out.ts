/** Carries out a task through ssh. It may take several runs, such as a deployment and the record of its start. */
import { EXIT } from '../../io.js';
import { type Progress, readDeployment } from '../deployment.js';
import { fillFolders } from '../folders.js';
import type { Plan } from '../plan.js';
import { isRenewal, type Problems, type Request } from '../request.js';
import { isRepetition, readRun, replanLatest } from '../run.js';
import { heading, titleOf } from '../steps/heading.js';
import { laterCaller, laterCommandLine } from '../steps/shell.js';
import { fateOfHistory } from '../steps/report.js';
import type { LaterRun } from '../steps/step.js';
import { isRebuild } from '../task.js';
import { confirms } from './consent.js';
import { saveProgress } from './progress.js';
import { type Attempt, carryOutRun, type Context } from './run.js';

/** Returns the exit code. Throws a usage error for a problem of the request or of the directory. */
export async function carryOut(problems: Problems, context: Context): Promise<number> {
  const { io, changes, caller } = context;
  let attempt = await firstAttempt(problems, context);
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
    const line = laterCommandLine(caller, next.request);
    io.out(`\nThe task goes on by itself, as if you had typed: ${line}\n`);
    const { command, request } = attempt.progress;
    const task = { command, request, chores: pauses ? [] : ending.chores };
    attempt = await newAttempt(task, problems, { ...context, caller: laterCaller(caller, next.request) });
  }
}

/** Continues an unfinished task if the request is the one that began it, or that of its latest run. */
async function firstAttempt(problems: Problems, context: Context): Promise<Attempt> {
  const { io, changes, caller } = context;
  const recorded = readDeployment(changes);
  const { request } = caller;
  const { progress, request: ofLatestRun } = recorded?.latest ?? {};
  const continues = [progress?.request, ofLatestRun].some((earlier) => isRepetition(request, earlier));
  if (recorded === undefined || progress === undefined || ofLatestRun === undefined || !continues) {
    const isOpen = progress !== undefined && progress.command !== '' && !isRenewal(progress.request ?? {});
    if (isOpen && !isLaterRun(request)) changes.warnings.push(endingOf(progress));
    return await newAttempt({ command: caller.command, request, chores: [] }, problems, context);
  }
  const run = await replanLatest(recorded, problems, { changes, cwd: io.folder });
  problems.finish();
  io.out(titleOf(run.plan));
  io.out('\nAn earlier attempt has not finished this task, so this command continues it.');
  return { run, isRecorded: true, progress };
}

/** Warns of a task that another one ends. The record of a task of `init` has only its flags, and no `deploy` repeats it. */
function endingOf({ command }: Progress): string {
  if (command.startsWith('deploy ')) return `this run ends the unfinished task: ${command}`;
  const flags = command.replace(/^init /, '');
  return `this run ends the unfinished task: init ${flags}. To finish it instead, repeat it with the fencepost command of 0.8.0`;
}

/** Whether a task goes on with this request after a pause. */
function isLaterRun({ task, droppedTokens = [], started }: Request): boolean {
  return task?.type === 'switch-ca' || task?.type === 'drop-old-ca' || droppedTokens.length > 0 || started === true;
}

async function newAttempt(
  task: Pick<Progress, 'command' | 'request' | 'chores'>,
  problems: Problems,
  { io, changes, caller }: Context,
): Promise<Attempt> {
  const run = await readRun(caller, problems, { changes, cwd: io.folder });
  await fillFolders(problems, changes, run);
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
async function clientsAreReady({ request }: LaterRun, { io, caller }: Context): Promise<boolean> {
  io.out('\nThe rest of the task locks out any client that lacks its new files.');
  if (!caller.agreed && (await confirms(io, 'Does every client have them?'))) return true;
  io.out(`Once every client has them, run: ${laterCommandLine(caller, request)}`);
  return false;
}
