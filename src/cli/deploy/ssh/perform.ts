/** Carries out one action of a task. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { basename, resolve } from 'node:path';
import { shellWord } from '../../../base/shell-word.js';
import { RUNS_FILE, runsIn } from '../../../server/config/init-runs.js';
import type { Changes } from '../../cert/changes.js';
import { EXIT, type Io } from '../../io.js';
import { printable } from '../../output/printable.js';
import { BACKUP } from '../deployment.js';
import { recordErased } from '../old-hosts.js';
import * as onHost from '../steps/on-host.js';
import { commandLine } from '../steps/shell.js';
import {
  type Action,
  type Command,
  type CopyData,
  type Erase,
  type Install,
  type LaterRun,
  type Stop,
} from '../steps/step.js';
import { findArchive } from './archive.js';
import type { ClusterCall } from './cluster.js';
import { askHost, describeHost, type Facts, hasNode } from './facts.js';
import { NO_CONNECTION, type Outcome } from './program.js';
import type { Remote } from './remote.js';
import type { Survey } from './survey.js';
import { fetch, pipePrograms, send } from './transfer.js';

/** The folders in root's home directory that receive the files of an installation. */
const INCOMING = '.fencepost-incoming-';
/** Outlasts the unit's time limit for a start. */
const LOCK_WAIT_S = 600;
const BACKUP_TIMER = '/etc/systemd/system/fencepost-backup.timer';
/** `fencepost member` advises starting the new node by hand, for as long as that node is still starting. */
const AWAITS_NODE = 'no response from ';

/** Ends the task. The message is a sentence without its full stop. */
export class StepFailure extends Error {
  override readonly name = 'StepFailure';
}

interface CallOptions {
  readonly warns?: boolean;
  readonly saves?: string | undefined;
}

/** What the actions of one run share. */
export interface Stage {
  readonly io: Io;
  readonly remote: Remote;
  readonly changes: Changes;
  readonly cluster: string;
  readonly survey: Survey;
  /** The installations that the operator has agreed to leave out. */
  readonly skipped: readonly Install[];
  readonly call: ClusterCall;
  /** Whether no later run belongs to the task. */
  readonly isLastRun: boolean;
}

/** Returns a line for the plan and for the progress. */
export function describeAction(action: Exclude<Action, LaterRun>): string {
  if (action.type === 'fencepost') return commandLine(action.command);
  const { name, host } = action.target;
  switch (action.type) {
    case 'install': {
      const verb = action.effect === 'check' ? 'check' : 'install';
      const files = action.program === true ? `the folder ${name} and the program` : `the folder ${name}`;
      return `${verb} ${files} on ${host}`;
    }
    case 'stop': {
      const stopping = `stop ${name} on ${host}`;
      return action.after === undefined ? stopping : `${commandLine(action.after)}, and then ${stopping}`;
    }
    case 'copy data':
      return `copy the data of ${name} from ${host} to ${action.to}`;
    case 'uninstall':
      return `remove ${action.what === 'node' ? `${name} and its data` : 'the schedule of the backups'} from ${host}`;
    case 'erase':
      return `erase ${name} from ${host}`;
    case 'stop backups':
      return `stop the backups on ${host}`;
    case 'fetch':
      return `fetch ${action.file} from ${host}`;
  }
}

/** Throws {@link StepFailure}. Every action can be repeated after a failure. */
export async function perform(action: Exclude<Action, LaterRun>, stage: Stage): Promise<void> {
  if (action.type === 'fencepost') {
    if (action.command[0] === 'health' && stage.skipped.some(({ target }) => target.name !== BACKUP))
      await requireLeader(stage);
    else if (action.otherwise === undefined) await requireSuccess(action.command, stage, undefined, action.saves);
    else if ((await callCluster(action.command, stage)) !== EXIT.ok) await requireSuccess(action.otherwise, stage);
    return;
  }
  const { host } = action.target;
  switch (action.type) {
    case 'install':
      await install(action, stage);
      return;
    case 'stop':
      await stop(action, stage);
      return;
    case 'copy data':
      await copyData(action, stage);
      return;
    case 'uninstall':
      if ((await factsUnlessDown(host, stage)) !== undefined)
        await runLocked(host, onHost.uninstall(stage.cluster, action), stage);
      return;
    case 'erase':
      await erase(action, stage);
      return;
    case 'stop backups':
      if ((await factsUnlessDown(host, stage)) !== undefined)
        await runLocked(host, `[ ! -e ${BACKUP_TIMER} ] || ${onHost.STOP_BACKUPS}`, stage);
      return;
    case 'fetch':
      check(host, await fetch(stage.remote, host, action.file, resolve(stage.io.folder, action.file)));
  }
}

/** A cluster with a dead host cannot become healthy. It must still run, because a later run may record that it does. */
async function requireLeader(stage: Stage): Promise<void> {
  const code = await callCluster(['health', '--wait', '5s'], stage, { warns: false });
  if (code !== EXIT.ok && code !== EXIT.no)
    throw new StepFailure('the hosts that respond have their new files, but the cluster has no leader');
}

async function install(action: Install, stage: Stage): Promise<void> {
  const { host } = action.target;
  // The survey has made the same check, and a mistyped address must not get the node's keys.
  if (action.effect === 'check') return;
  if (stage.skipped.includes(action)) {
    report(stage, `Skipped, because ${host} is down.`);
    return;
  }
  // An earlier attempt that has lost its connection must not go on after this one, and its files may fill the disk.
  await runLocked(host, `rm -rf ${INCOMING}*`, stage);
  const incoming = `${INCOMING}${randomUUID()}`;
  try {
    await installFrom(incoming, action, stage);
  } catch (error) {
    // The folder has the node's keys. The installer may still be reading it, after a lost connection.
    await stage.remote.run(host, `flock -n . rm -rf ${incoming}`);
    throw error;
  }
}

async function installFrom(incoming: string, action: Install, stage: Stage): Promise<void> {
  const { target, effect, file, guard, words = [] } = action;
  const { io, changes, survey } = stage;
  const surveyed = survey.get(target.host);
  assert(surveyed?.type === 'known', 'the survey rejects a task whose host is down');

  const paths = new Map([['folder', changes.path(target.name)]]);
  const archive = action.program === true ? findArchive(io.folder, surveyed.architecture) : undefined;
  if (archive !== undefined) paths.set('archive.tar.gz', archive);
  else if (action.program === true) throw new StepFailure('the server archive has disappeared');
  if (file !== undefined) paths.set('file', resolve(io.folder, file));
  check(target.host, await send(stage, target.host, incoming, paths));

  // The guard comes after the transfer, which may take minutes.
  if (guard !== undefined) {
    const { isRunning, hasJoined } = await factsOf(target.host, stage);
    const isAtStake = hasJoined && (isRunning || effect === 'new data');
    if (isAtStake) await requireSuccess(guard, stage, `${target.name} was left as it is`);
  }
  // A backup is not encrypted, so it is deleted with the other files. Root's home may have the operator's own copy under the
  // same name. The installer therefore runs in a separate folder, because `words` refer to the backup as `./NAME`.
  const enterBackupFolder = (name: string): string[] => [
    `mkdir ${incoming}/backup`,
    `cd ${incoming}/backup`,
    `mv ../file ${shellWord(`./${name}`)}`,
  ];
  const files = file === undefined ? incoming : '..';
  const installer = ['sh', `${files}/folder/install.sh`, ...(archive === undefined ? [] : [`${files}/archive.tar.gz`])];
  const script = [
    ...(file === undefined ? [] : enterBackupFolder(basename(file))),
    [...installer, ...words].map(shellWord).join(' '),
  ].join(' && ');
  await runLocked(target.host, `(${script}); status=$?; rm -rf ${incoming}; exit $status`, stage);
}

async function stop(action: Stop, stage: Stage): Promise<void> {
  const { after, guard } = action;
  const { name, host } = action.target;
  if (after !== undefined) await requireSuccess(after, stage, `${name} keeps running`);
  const facts = await factsUnlessDown(host, stage);
  if (facts === undefined) return;
  if (!hasNode(facts, stage.cluster, name) || !facts.hasUnit) {
    report(stage, `Nothing to stop: ${host} ${describeHost(facts)}.`);
    return;
  }
  if (guard !== undefined && facts.isRunning && facts.hasJoined)
    await requireSuccess(guard, stage, `${name} keeps running`);
  await runLocked(host, onHost.stopNode(stage.cluster, action), stage);
  report(stage, 'The node has stopped.');
}

/** A host that cannot be asked stays in the record, for `destroy`. It does not fail a task that has done its work. */
async function erase(action: Erase, stage: Stage): Promise<void> {
  const { changes, cluster, remote } = stage;
  const { name, host } = action.target;
  const facts = await askHost(remote, host);
  if (facts.type === 'unknown') {
    report(stage, `Skipped, because ${host} ${describeHost(facts)}.`);
    return;
  }
  // Only the node's present machine has got the latest run.
  const latestRun = runsIn(changes.read(RUNS_FILE) ?? '').at(-1);
  const hasOldNode = (now: Facts): boolean => hasNode(now, cluster, name) && now.runs.at(-1) !== latestRun;
  if (hasOldNode(facts)) {
    await runLocked(host, onHost.erase(cluster, action), stage);
    if (hasOldNode(await factsOf(host, stage))) return;
  } else report(stage, `Nothing to erase: ${host} ${describeHost(facts)}.`);
  recordErased(changes, action.target);
}

async function copyData(action: CopyData, stage: Stage): Promise<void> {
  const { remote, cluster } = stage;
  const { name, host } = action.target;
  const copied = await remote.run(host, onHost.isCopied(action));
  if (copied.code === 0) return;
  if (copied.code === NO_CONNECTION) check(host, copied);
  const sender = remote.start(host, `${onHost.hasNode(cluster, name)} && ${onHost.PACK_DATA}`);
  const receiver = remote.start(action.to, onHost.unpackData(action));
  check(`${host} or ${action.to}`, await pipePrograms(sender, receiver));
  await runLocked(host, onHost.retireData(action), stage);
}

async function factsOf(host: string, { remote }: Stage): Promise<Facts> {
  const facts = await askHost(remote, host);
  if (facts.type === 'unknown') throw new StepFailure(`${host} ${describeHost(facts)}`);
  return facts;
}

/** The operator has agreed to leave out only the hosts that were already down when the task began. */
async function factsUnlessDown(host: string, stage: Stage): Promise<Facts | undefined> {
  if (stage.survey.get(host)?.type === 'known') return await factsOf(host, stage);
  const facts = await askHost(stage.remote, host);
  if (facts.type === 'known') return facts;
  const surveyed = stage.survey.get(host);
  // The host has come back, but its node cannot be stopped.
  if (!facts.isDown && surveyed?.type === 'unknown' && surveyed.isDown)
    throw new StepFailure(`${host} ${describeHost(facts)}`);
  report(stage, `Skipped, because ${host} ${facts.isDown ? 'is still down' : 'still cannot be asked'}.`);
  return undefined;
}

/** Runs a script that changes the host. It waits for that of an earlier attempt, which outlives a dropped connection. */
async function runLocked(host: string, script: string, stage: Stage): Promise<void> {
  const show = (line: string): void => {
    report(stage, line);
  };
  const locked = `flock -o -w ${LOCK_WAIT_S} . sh -c ${shellWord(script)}`;
  const { code } = await stage.remote.run(host, locked, { onOutput: show, onError: show });
  if (code === NO_CONNECTION) throw new StepFailure(`the connection to ${host} was lost`);
  if (code !== 0)
    throw new StepFailure(`${host} reports the problem above. For its node's log, run there: journalctl -u fencepost`);
}

function check(where: string, { code, errors }: Outcome): void {
  if (code !== 0) throw new StepFailure(`the transfer to or from ${where} failed: ${errors}`);
}

/** A command that guards an action has a `consequence`, which says what its failure has prevented. */
async function requireSuccess(command: Command, stage: Stage, consequence?: string, saves?: string): Promise<void> {
  const isGuard = consequence !== undefined;
  // Until the task's end, `health` would warn of that unfinished task itself.
  const code = await callCluster(command, stage, { warns: stage.isLastRun && !isGuard, saves });
  if (code === EXIT.ok) return;
  const failed = `"${commandLine(command)}" failed`;
  const failure = isGuard ? `${failed}, so ${consequence}` : failed;
  const ports = '. Ports 7101 and 7201 of the nodes must be open';
  throw new StepFailure(code === EXIT.failed ? failure + ports : failure);
}

/** Runs a `fencepost` command as an operator, and returns its exit code. */
export async function callCluster(
  command: Command,
  stage: Stage,
  { warns = true, saves }: CallOptions = {},
): Promise<number> {
  const withheld: string[] = [];
  const show = (text: string): void => {
    for (const line of text.split('\n')) {
      if (line.startsWith(AWAITS_NODE) || (!warns && line.startsWith('warning:'))) withheld.push(line);
      else report(stage, line);
    }
  };
  const code = await stage.call(command, { out: show, err: show }, saves);
  // A warning may have the cause, such as a name that does not resolve.
  if (code !== EXIT.ok) for (const line of withheld) report(stage, line);
  return code;
}

function report({ io }: Pick<Stage, 'io'>, line: string): void {
  io.out(`       ${printable(line)}`.trimEnd());
}
