/** Carries out one run: asks the hosts, gets the operator's consent, records the run, and follows its steps. */
import type { Changes } from '../../cert/changes.js';
import { EXIT, type Io } from '../../io.js';
import { printable } from '../../output/printable.js';
import type { Caller } from '../caller.js';
import { type Progress } from '../deployment.js';
import type { Run } from '../run.js';
import { dashboard, keeping, logSteps, warningsOf } from '../steps/report.js';
import { withLines } from '../steps/shell.js';
import type { Action, LaterRun, Step } from '../steps/step.js';
import { listSteps, operatorOf } from '../steps/steps.js';
import type { Path } from '../steps/text.js';
import { callFromHost, operatorProblem } from './cluster.js';
import { confirms, planOf } from './consent.js';
import { describeHost, hasNode } from './facts.js';
import { callCluster, describeAction, perform, type Stage, StepFailure } from './perform.js';
import { preflightProblems } from './preflight.js';
import { fingerprintOf, saveProgress } from './progress.js';
import type { Remote } from './remote.js';
import {
  consequences,
  describePostponed,
  type Findings,
  hostProblems,
  leftBehind,
  onHosts,
  planProblems,
  postponed,
  surveyHosts,
} from './survey.js';

export interface Context {
  readonly io: Io;
  readonly changes: Changes;
  readonly path: Path;
  readonly caller: Caller;
  readonly remote: Remote;
}

/** A run, and how far its task has come. */
export interface Attempt {
  readonly run: Run;
  /** Whether an earlier attempt has recorded the run. Otherwise its files are pending in `changes`. */
  readonly isRecorded: boolean;
  readonly progress: Progress;
}

export type Ending =
  | { readonly type: 'ended'; readonly code: number }
  /** `chores` are paragraphs, and include those of the task's earlier runs. */
  | { readonly type: 'done'; readonly chores: readonly string[]; readonly next: LaterRun | undefined };

export async function carryOutRun(attempt: Attempt, context: Context): Promise<Ending> {
  const { run, isRecorded } = attempt;
  const { io, changes, path, caller, remote } = context;
  const { plan } = run;
  const impossible = planProblems(plan);
  if (impossible.length > 0) return refuse(io, impossible, EXIT.usage);

  const steps = listSteps(changes, caller, run, { throughSsh: true });
  const actions = steps.flatMap((step) => (step.type === 'actions' ? step.actions : []));
  const next = actions.find((action) => action.type === 'later run');
  const fingerprint = fingerprintOf(changes, plan.after, actions);
  const done = actions.slice(0, fingerprint === attempt.progress.fingerprint ? attempt.progress.done : 0);
  const remaining = onHosts(actions.slice(done.length));

  if (remaining.length > 0) io.out('\nThe hosts:');
  const survey = await surveyHosts(remote, remaining, (host, facts) => {
    io.out(printable(`  ${host} ${describeHost(facts)}`));
  });
  const findings: Findings = {
    plan,
    actions: remaining,
    survey,
    changes,
    cwd: io.folder,
  };
  const skipped = postponed(findings);
  const reminders = skipped.map((action) => describePostponed(action, findings, path));
  const operator = operatorOf(changes, plan.after);
  const surroundings = { io, changes, remote, deployment: plan.after };
  const stage: Stage = {
    io,
    remote,
    changes,
    cluster: plan.after.cluster,
    survey,
    skipped,
    call: callFromHost(surroundings, survey),
    isLastRun: next === undefined,
  };
  const lacksOperator = plan.task?.type === 'destroy' ? undefined : operatorProblem(surroundings);
  const problems = [
    ...hostProblems(findings),
    ...(caller.checksHosts ? await preflightProblems(findings, remote) : []),
    ...(lacksOperator === undefined ? [] : [lacksOperator]),
  ];
  if (problems.length === 0 && changes.existed(`${operator}/token`))
    problems.push(...(await majorityProblems(findings, stage)));
  if (problems.length > 0) return refuse(io, problems, EXIT.failed);

  io.out(`\n${planOf(steps, done, caller)}`);
  for (const warning of warningsOf(changes, plan)) io.err(`warning: ${warning}`);
  changes.warnings.length = 0;
  const notices = steps.flatMap((step) => (step.type === 'notice' ? step.title : []));
  const sentences = [...consequences(findings), ...reminders, ...notices];
  if (caller.way === 'dry run') {
    io.out(['', ...sentences, 'This was a dry run, which has changed nothing.'].join('\n'));
    return { type: 'ended', code: EXIT.ok };
  }
  if (!(await agrees(context, sentences))) return { type: 'ended', code: EXIT.no };

  const record = (count: number): void => {
    saveProgress(changes, { ...attempt.progress, fingerprint, done: count });
    for (const warning of changes.warnings.splice(0)) io.err(`warning: ${warning}`);
  };
  if (!isRecorded) logSteps(changes, caller, run);
  record(done.length);
  io.out('\nIf the task is interrupted, repeat this command to continue it.');
  const succeeded = await follow(steps, done, stage, (action) => {
    // A later action may start the node again without being recorded, and a repetition must then stop it again.
    // A repetition tries the hosts again that were down, so nothing after them counts as done.
    if (action.type !== 'stop' && skipped.length === 0) record(actions.indexOf(action) + 1);
  });
  if (!succeeded) return { type: 'ended', code: EXIT.failed };

  const chores = steps.flatMap((step) => (step.type === 'chore' ? withLines(step.title, step.lines) : []));
  const welcome = dashboard(plan, path).flatMap((text) => [text, keeping(path)]);
  const unerased = leftBehind(onHosts(actions), findings);
  const left = [...new Set([...attempt.progress.chores, ...reminders, ...unerased, ...chores, ...welcome])];
  return { type: 'done', chores: left, next };
}

function refuse(io: Io, problems: readonly string[], code: number): Ending {
  const list = problems
    .flatMap((problem) => `- ${problem}`.split('\n'))
    .map((line) => `  ${printable(line)}`.trimEnd());
  io.err(['\nThis run has changed nothing, because it cannot be carried out:', ...list].join('\n'));
  return { type: 'ended', code };
}

/** Each stop is guarded again when its turn comes. This check only keeps a hopeless task out of the record. */
async function majorityProblems({ actions, survey, plan }: Findings, stage: Stage): Promise<string[]> {
  for (const action of actions) {
    if (action.type !== 'stop' || action.guard === undefined) continue;
    const { name, host } = action.target;
    const facts = survey.get(host);
    const isVoting =
      facts?.type === 'known' && hasNode(facts, stage.cluster, name) && facts.isRunning && facts.hasJoined;
    if (!isVoting || plan.nodes.unconfirmed.some((node) => node.name === name)) continue;
    // Other failures may be cured by the earlier steps, which install the operator's bearer token.
    if ((await callCluster(action.guard, stage)) === EXIT.no)
      return [`the cluster cannot spare ${name} now: check the name, and run fencepost health`];
  }
  return [];
}

async function agrees({ io, caller }: Context, sentences: readonly string[]): Promise<boolean> {
  if (sentences.length === 0) return true;
  io.out(`\n${sentences.join('\n')}`);
  if (caller.agreed || (await confirms(io, 'Go on?'))) return true;
  const advice = io.ask === undefined ? ' There is no terminal to ask, so add --yes if you agree.' : '';
  io.err(`This run has changed nothing.${advice}`);
  return false;
}

/** Performs the actions up to a later run. Returns false after a failure, which it has reported. */
async function follow(
  steps: readonly Step[],
  done: readonly Action[],
  stage: Stage,
  onDone: (action: Action) => void,
): Promise<boolean> {
  const { io } = stage;
  for (const [at, step] of steps.entries()) {
    const number = `Step ${at + 1} of ${steps.length}`;
    if (step.type === 'notice') io.out(`\n${number}: ${step.title}`);
    if (step.type === 'chore') io.out(`\n${number} is left for you, and is shown at the end.`);
    if (step.type !== 'actions') continue;
    const actions = step.actions
      .filter((action) => action.type !== 'later run')
      .filter((action) => !done.includes(action));
    if (actions.length > 0) io.out(`\n${number}: ${step.title}.`);
    for (const action of actions) {
      io.out(`     ${printable(describeAction(action))}`);
      try {
        await perform(action, stage);
      } catch (error) {
        if (!(error instanceof StepFailure)) throw error;
        io.err(
          `\n${number} failed: ${printable(error.message)}.\nThe task is unfinished. To continue it, repeat this command.`,
        );
        return false;
      }
      onDone(action);
    }
  }
  return true;
}
