/** Compares what the hosts run with what the actions of a task expect, before the task records or changes anything. */
import { OLDEST_PEER } from '../../../base/handshake.js';
import { RUNS_FILE, runsIn } from '../../../server/config/init-runs.js';
import { ownVersion } from '../../../server/node/version.js';
import type { Changes } from '../../cert/changes.js';
import { BACKUP, sshHostOf } from '../deployment.js';
import { isErased } from '../old-hosts.js';
import { stopsCluster } from '../request.js';
import type { Plan } from '../plan.js';
import { quorumAdvice } from '../steps/nodes.js';
import { archiveName, CONFIG, DATA } from '../steps/on-host.js';
import { deployLine } from '../steps/shell.js';
import type { Action, CopyData, HostAction, Install, Stop } from '../steps/step.js';
import type { Path } from '../steps/text.js';
import { findArchive } from './archive.js';
import { askHost, describeHost, type Facts, hasNode, rootsIn, type Unknown } from './facts.js';
import type { Remote } from './remote.js';

/** What each host of the task runs, by its address. */
export type Survey = ReadonlyMap<string, Facts | Unknown>;

/** A task, and what its hosts run. */
export interface Findings {
  readonly plan: Plan;
  /** The actions that remain to be done. */
  readonly actions: readonly HostAction[];
  readonly survey: Survey;
  /** The directory, with the run's pending changes. */
  readonly changes: Changes;
  readonly cwd: string;
}

const LOGIN_ADVICE =
  'Check that ssh logs in there without a question, as root or as a user who may use sudo without a password; --ssh-user names the user';
const HIDDEN_DEATH_ADVICE =
  'That failure does not show that the host is down. If you know that it is, run the task with deploy --print-steps';
const ADDRESS_ADVICE = 'If ssh needs another address or an alias, give it in --ssh-host';

export function onHosts(actions: readonly Action[]): HostAction[] {
  return actions.filter((action) => 'target' in action);
}

/** Asks one host at a time, because ssh may have a question of its own, such as whether to trust a host key. */
export async function surveyHosts(
  remote: Remote,
  actions: readonly HostAction[],
  onHost: (host: string, facts: Facts | Unknown) => void,
): Promise<Survey> {
  const survey = new Map<string, Facts | Unknown>();
  for (const host of new Set(actions.map(({ target }) => target.host))) {
    const facts = await askHost(remote, host);
    survey.set(host, facts);
    onHost(host, facts);
  }
  return survey;
}

/** Returns the reasons why no hosts could make the task possible. */
export function planProblems(plan: Plan): string[] {
  const { nodes } = plan.after;
  const advice = quorumAdvice(plan);
  if (advice !== undefined) return [advice];
  const sharing = nodes.filter((node) =>
    nodes.some((other) => other !== node && node.sshHost !== undefined && sshHostOf(other) === node.sshHost),
  );
  if (sharing.length > 0)
    return sharing.map(({ name, sshHost }) => `${name} would share ${sshHost} with another node: check --ssh-host`);
  return nodes
    .filter(({ portOffset }) => portOffset > 0)
    .map(({ name, hosts: [host] }) => {
      const neighbour = nodes.find((node) => node.name !== name && node.hosts[0].toLowerCase() === host.toLowerCase());
      return `${name} would share ${host} with ${neighbour?.name ?? 'another node'}, but the installer runs one node on each host: check the address, or print the steps with --print-steps`;
    });
}

/** Whether an action may be left out if its host is down. A task must work without the hosts that it replaces. */
function isOptional(action: HostAction): boolean {
  return (
    action.type === 'stop' ||
    action.type === 'stop backups' ||
    action.type === 'uninstall' ||
    action.type === 'erase' ||
    (action.type === 'install' && action.effect === 'check')
  );
}

/**
 * Whether an installation may wait until its host is back, so that a dead host blocks no revocation. A node must not miss a
 * task that involves every node, such as a stage of a change of the CAs.
 */
function mayWait(action: HostAction, { plan, survey, actions }: Findings): action is Install {
  if (action.type !== 'install' || action.effect !== 'none' || plan.before === undefined) return false;
  // If no host responds, the fault is more likely on this machine.
  if (!actions.some(({ target }) => survey.get(target.host)?.type === 'known')) return false;
  if (action.target.name === BACKUP && !isNode(action, plan)) return !plan.schedules;
  return plan.task === undefined && action.program !== true;
}

function isNode({ target }: HostAction, { after }: Plan): boolean {
  return after.nodes.some(({ name }) => name === target.name);
}

/** Returns the installations that the task leaves out, because their hosts are down. */
export function postponed(findings: Findings): Install[] {
  return findings.actions.filter((action): action is Install => {
    const facts = findings.survey.get(action.target.host);
    return facts?.type === 'unknown' && facts.isDown && mayWait(action, findings);
  });
}

/** Says what a host has missed, and how it catches up. */
export function describePostponed(action: Install, { plan }: Findings, path: Path): string {
  const { name, host } = action.target;
  const skipped = `${host} is down, so ${isNode(action, plan) ? name : 'the host of the backups'} keeps its old files.`;
  if (!isNode(action, plan))
    return `${skipped} No backup is saved meanwhile. When it returns, run: ${deployLine(path, plan.task?.type === 'upgrade' ? 'upgrade' : 'sync')}`;
  const revoked = [...plan.clients.revoked.map((client) => client.name), ...plan.clients.kept.keys()].join(', ');
  const stillAccepts = `If fencepost status shows a cluster version below 10, it still accepts the revoked bearer tokens of ${revoked}.`;
  return [
    skipped,
    ...(revoked === '' ? [] : [stillAccepts]),
    ...(plan.certified.some((node) => node.name === name) ? ['Its old certificates still expire.'] : []),
    `As soon as it is back, run: ${deployLine(path, 'sync')}`,
  ].join(' ');
}

/** Returns a reminder for each host that the finished `actions` could not erase. */
export function leftBehind(actions: readonly HostAction[], { survey, changes, plan }: Findings): string[] {
  const isLeft = ({ type, target }: HostAction): boolean =>
    type === 'erase' ? !isErased(changes, target) : type === 'uninstall' && survey.get(target.host)?.type === 'unknown';
  const next =
    plan.task?.type === 'destroy'
      ? 'If it returns, repeat this command.'
      : `The directory remembers it for deploy destroy. If it returns sooner with that old node, run there as root: systemctl disable --now fencepost && rm -rf ${CONFIG} ${DATA}/*`;
  return actions
    .filter(isLeft)
    .map(
      ({ target: { name, host } }) =>
        `${host} was not erased, and may still have the keys and the data of ${name}. ${next}`,
    );
}

/** Returns the reasons why the task must not begin. */
export function hostProblems(findings: Findings): string[] {
  const problems = findings.actions.flatMap((action) => {
    const facts = findings.survey.get(action.target.host);
    if (facts === undefined) return [];
    return (
      (facts.type === 'unknown' ? unknownProblem(action, facts, findings) : problemOf(action, facts, findings)) ?? []
    );
  });
  return [...new Set(problems)];
}

function unknownProblem(action: HostAction, { isDown }: Unknown, findings: Findings): string | undefined {
  const { plan } = findings;
  const { name, host } = action.target;
  const cannotAsk = `${host}, the host of ${name}, cannot be asked what it runs`;
  // No membership change retires the old nodes of a rebuilt cluster, so a host that is up must really stop its node.
  const mustStop = (action.type === 'stop' || action.type === 'uninstall') && plan.task !== undefined;
  if (isOptional(action) && (isDown || !mustStop)) return undefined;
  if (isDown && mayWait(action, findings)) return undefined;
  const isOldHost = plan.before?.nodes.some((node) => node.name === name && sshHostOf(node) === host) === true;
  if (!isOldHost && !mustStop) return `${cannotAsk}. Check the address. ${ADDRESS_ADVICE}. ${LOGIN_ADVICE}`;
  if (!isDown) return `${cannotAsk}. ${LOGIN_ADVICE}. ${HIDDEN_DEATH_ADVICE}`;
  return `${cannotAsk}. This task needs every node. If the host is lost, first run deploy replace-host ${name}=HOST`;
}

function problemOf(action: HostAction, facts: Facts, findings: Findings): string | undefined {
  const { name, host } = action.target;
  const isThere = hasNode(facts, findings.plan.after.cluster, name);
  switch (action.type) {
    case 'install':
      return installProblem(action, facts, findings);
    case 'stop':
    case 'uninstall':
      return isThere ? directoryProblem(host, facts, findings) : undefined;
    case 'copy data':
      if (hasArrived(action, findings)) return undefined;
      // A repeated move may have put another node on this host, after it had copied the data.
      if (isThere || findings.actions.some((other) => isNewHostOf(other, host, facts))) return undefined;
      return `${host} ${describeHost(facts)}, so the data of ${name} cannot be copied from there. If that address was mistyped, add --mistyped ${host}`;
    case 'erase':
    case 'stop backups':
    case 'fetch':
      return undefined;
  }
}

/** A finished move has erased the old host. */
function hasArrived({ target, to }: CopyData, { survey, plan }: Findings): boolean {
  const facts = survey.get(to);
  return facts?.type === 'known' && hasNode(facts, plan.after.cluster, target.name) && facts.hasJoined;
}

function isNewHostOf(action: HostAction, host: string, { node }: Facts): boolean {
  const { target } = action;
  return (
    action.type === 'install' && action.effect === 'new data' && target.host === host && target.name === node?.name
  );
}

function installProblem(action: Install, facts: Facts, findings: Findings): string | undefined {
  const { name, host } = action.target;
  const { cluster } = findings.plan.after;
  const isOurs = facts.node?.cluster === cluster;
  if (action.effect === 'check') return isOurs ? directoryProblem(host, facts, findings) : undefined;
  if (!facts.hasSystemd) return `${host} has no systemd, which the installer needs: see docs/operations/by-hand.md`;
  if (action.program === true && findArchive(findings.cwd, facts.architecture) === undefined)
    return `${host} has the CPU ${facts.architecture}, and the server archive ${archiveName(facts.architecture)} is missing: put it into ${findings.cwd}`;
  const { task } = findings.plan;
  const mayDowngrade = task?.type === 'upgrade' && task.mayDowngrade === true;
  const newer = action.program === true && !mayDowngrade ? newerHost(findings.survey, cluster) : undefined;
  if (newer !== undefined)
    return `${newer}, but this command would install the older ${ownVersion()}: use the fencepost command of the nodes' release, or run deploy upgrade --downgrade`;
  if (!isNode(action, findings.plan)) return undefined;
  const older = action.program === true ? incompatibleHost(findings) : undefined;
  if (older !== undefined)
    return `${older}, and ${ownVersion()} cannot work beside a release before ${OLDEST_PEER}. First run deploy upgrade with the fencepost command of ${OLDEST_PEER}, or stop all nodes with systemctl stop fencepost and run deploy upgrade with this one`;

  const found = `${host} is given for ${name}, but it ${describeHost(facts)}`;
  if (facts.node === undefined) {
    if (facts.isRunning) return `${found}: check the address`;
    return action.program === true ? undefined : `${found}. If the host was reinstalled, run deploy reinstall ${name}`;
  }
  if (isOurs && (facts.node.name === name || isVacated(action, facts, findings)))
    return directoryProblem(host, facts, findings);
  const reuse = facts.isRunning ? '' : `. If that node is gone for good, delete ${CONFIG} and ${DATA} there`;
  return `${found}: check the address${reuse}`;
}

/** Describes a host of the cluster that has a later release than this command. */
function newerHost(survey: Survey, cluster: string): string | undefined {
  for (const [host, facts] of survey) {
    if (facts.type !== 'known' || facts.node?.cluster !== cluster || facts.version === undefined) continue;
    if (isBefore(ownVersion(), facts.version)) return `${host} has ${facts.version}`;
  }
  return undefined;
}

/** Describes a host whose node would reject a node of this release, and would still run when that one starts. */
function incompatibleHost({ survey, plan }: Findings): string | undefined {
  if (stopsCluster(plan.request.task) || plan.after.nodes.length === 1) return undefined;
  for (const [host, facts] of survey) {
    if (facts.type !== 'known' || facts.node?.cluster !== plan.after.cluster || facts.version === undefined) continue;
    if (facts.isRunning && isBefore(facts.version, OLDEST_PEER)) return `${host} runs ${facts.version}`;
  }
  return undefined;
}

function isBefore(version: string, other: string): boolean {
  return version.localeCompare(other, 'en', { numeric: true }) < 0;
}

/** Whether the task stops the node that the host has now, and replaces its data. */
function isVacated({ effect, target }: Install, facts: Facts, { actions, plan }: Findings): boolean {
  const stopsIt = (action: HostAction): action is Stop =>
    action.type === 'stop' && action.target.host === target.host && action.target.name === facts.node?.name;
  return effect === 'new data' && plan.task !== undefined && (!facts.isRunning || actions.some(stopsIt));
}

/** Applies the installer's own rules on the origin of a folder, which would otherwise fail in the middle of the task. */
function directoryProblem(host: string, { runs, roots }: Facts, { changes, plan }: Findings): string | undefined {
  const ownRuns = runsIn(changes.read(RUNS_FILE) ?? '');
  const ownRoots = plan.after.nodes.flatMap(({ name }) => rootsIn(changes.read(`${name}/peer-ca.pem`)));
  const isRelated = runs.some((run) => ownRuns.includes(run)) || roots.some((root) => ownRoots.includes(root));
  if (!isRelated && roots.length > 0)
    return `the node on ${host} was deployed from another directory, with other CAs: check the address and --dir. If the host has missed a change of the CAs, delete ${CONFIG}/peer-ca.pem there`;
  const missed = runs.at(-1);
  if (isRelated && missed !== undefined && !ownRuns.includes(missed))
    return `this directory is out of date, because it lacks the run ${missed} that the nodes have: see docs/operations/change.md#an-older-copy-of-the-directory`;
  return undefined;
}

/** Returns a paragraph for each consequence to which the operator must agree. */
export function consequences({ actions, survey, plan }: Findings): string[] {
  const paragraphs = actions.flatMap((action) => {
    const facts = survey.get(action.target.host);
    return (facts?.type === 'known' ? consequenceOf(action, facts, plan) : consequenceIfDown(action, plan)) ?? [];
  });
  return [...new Set(paragraphs)];
}

function consequenceOf(action: HostAction, facts: Facts, { after }: Plan): string | undefined {
  const { name, host } = action.target;
  const isRunning = hasNode(facts, after.cluster, name) && facts.isRunning;
  if (action.type === 'stop' && isRunning) return `${name} on ${host} will stop.`;
  if (action.type === 'uninstall')
    return action.what === 'node'
      ? `${name} on ${host} will be removed, and its keys and data will be deleted.`
      : `The backups on ${host} will end.`;
  if (action.type === 'erase' && hasNode(facts, after.cluster, name)) {
    const exception = action.sparesLiveNode ? `, unless ${name} still runs there at the end` : '';
    return `The keys and the data of ${name} will be erased from ${host}${exception}.`;
  }
  if (action.type !== 'install') return undefined;
  if (action.effect === 'new data' && facts.hasJoined)
    return `The data directory on ${host} will be set aside, and ${name} will get a new one.`;
  if (action.effect !== 'restart' || !isRunning) return undefined;
  const restart = `${name} on ${host} will restart.`;
  const outage = 'Meanwhile the cluster is unavailable, because it has fewer than three nodes.';
  return after.nodes.length < 3 ? `${restart} ${outage}` : restart;
}

function consequenceIfDown({ type, target: { name, host } }: HostAction, { task }: Plan): string | undefined {
  const skipping = (stop: string): string =>
    `${host} counts as down. If it responds later, ${stop}. Otherwise the host will be skipped.`;
  if (type === 'stop backups') return skipping('its backups will be stopped');
  if (type === 'uninstall')
    return `${skipping(`${name} will be removed there`)} In that case, repeat this command when it is back.`;
  if (type !== 'stop') return undefined;
  const paragraph = skipping(`${name} will be stopped there`);
  const danger = 'Its node must then never start again, or two clusters may grant the same lease.';
  return task === undefined ? paragraph : `${paragraph} ${danger}`;
}
