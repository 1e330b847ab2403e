/** The steps that take the nodes from the earlier deployment to the new one. */
import { addressOf, membersOf, type Node } from '../deployment.js';
import { formerly, type NodeChanges, placesOf } from '../nodes.js';
import type { Plan } from '../plan.js';
import type { Run } from '../run.js';
import { isRebuild, type Rebuild } from '../task.js';
import type { Hosts, Source } from './hosts.js';
import { type Action, type Command, fencepost, notice, type Step, step } from './step.js';
import { namesOf } from './text.js';

const DAY_MS = 86_400_000;

export function nodeSteps(run: Run, hosts: Hosts): Step[] {
  const { before, after, nodes, task } = run.plan;
  const { certified } = run.remaining;
  if (before === undefined) return hosts.start(nodes.all, { form: true });
  if (isRebuild(task)) return rebuild(task, run, hosts);
  const type = task?.type;
  if (type === 'destroy') return hosts.uninstall(nodes.all);
  if (type === 'move' || type === 'readdress') return move(type === 'move', run.plan, hosts);
  // Only a restart ends the connections that a stolen key of the old CA has opened to a node of 0.8.0.
  if (type === 'upgrade' || type === 'apply' || type === 'drop-old-ca')
    return hosts.restart(nodes.all, type === 'upgrade');
  // Until the cluster has run, a task may still correct or add a first node.
  const form = after.started !== true;
  return changeMembers(nodes, hosts, { renews: certified.length === nodes.all.length, form });
}

/** The running nodes come first, so that their settings list a new member before it can hold the only data. */
function changeMembers(nodes: NodeChanges, hosts: Hosts, { renews, form }: Record<'renews' | 'form', boolean>): Step[] {
  const { all, added, unconfirmed, emptied, removed } = nodes;
  const members = all.filter((node) => !added.includes(node) && !unconfirmed.includes(node));
  const replaced = members.filter((node) => emptied.includes(node) || hasMoved(nodes, node));
  return [
    ...hosts.update(
      members.filter((node) => !replaced.includes(node)),
      renews,
    ),
    ...replaced.flatMap((node) => replace(node, nodes, hosts)),
    ...unconfirmed.flatMap((node) => stopUnlessNeeded(node, placesOf(nodes, node), hosts)),
    ...hosts.start([...unconfirmed, ...added], { form }),
    ...step('Change the members', [
      ...unconfirmed.flatMap((node) => confirm(node, nodes, members.length === 0)),
      ...added.flatMap((node) => [fencepost(...change('add', node)), promote(node)]),
    ]),
    // The cluster rejects a removal that would cost its majority, and the node must then keep running.
    ...removed.flatMap((node) =>
      hosts.stop(`Stop ${node.name} for good, once it is removed`, [node], { after: ['member', 'remove', node.name] }),
    ),
  ];
}

function hasMoved(nodes: NodeChanges, node: Node): boolean {
  return formerly(nodes, node) !== node;
}

function replace(node: Node, nodes: NodeChanges, hosts: Hosts): Step[] {
  const source: Source = { type: 'empty', guard: canStop(node) };
  return [
    ...stopUnlessNeeded(node, hasMoved(nodes, node) ? placesOf(nodes, node) : [node], hosts),
    ...(nodes.emptied.includes(node) ? hosts.startFrom([[node, source]]) : hosts.start([node])),
    ...step('Replace the member', [fencepost(...change('replace', node))]),
  ];
}

/**
 * Makes a node a voter at its new address, whether or not the previous run's steps have been followed. The nodes of a
 * first deployment become voters by themselves.
 */
function confirm(node: Node, nodes: NodeChanges, isFirstDeployment: boolean): Action[] {
  const replacement = hasMoved(nodes, node) ? change('replace', node) : undefined;
  if (isFirstDeployment) return replacement === undefined ? [] : [fencepost(...replacement)];
  return [{ type: 'fencepost', command: change('add', node), otherwise: replacement }, promote(node)];
}

/** A wrong id must neither stop nor empty a member that the majority needs. */
function stopUnlessNeeded(node: Node, places: readonly Node[], hosts: Hosts): Step[] {
  if (places.length === 0) return [];
  return hosts.stop(`Stop ${node.name}, unless the majority needs it`, places, { guard: canStop(node) });
}

function canStop({ name }: Node): Command {
  return ['member', 'can-stop', '--timeout', '30s', name];
}

/** Without a time limit, the command would wait for ever for a node behind a closed port. */
function change(subcommand: 'add' | 'replace', node: Node): Command {
  return ['member', subcommand, node.name, addressOf(node, 'peer'), '--timeout', '2m'];
}

function promote({ name }: Node): Action {
  return fencepost('member', 'promote', name);
}

function rebuild(task: Rebuild, { plan, stamp, repeats }: Run, hosts: Hosts): Step[] {
  const { nodes } = plan;
  const flags = ['--floor', `${task.floor}`, '--grant-freeze-ms', `${task.freezeMs}`];
  const file = task.type === 'restore' ? task.file : `recovered-${stamp}.backup`;
  const first: Node[] = task.type === 'recover' ? [task.survivor] : [];
  const sourceOf = (node: Node): Source =>
    task.type === 'bootstrap'
      ? { type: 'bootstrap', floor: task.floor }
      : { type: first.includes(node) ? 'recover' : 'restore', file, flags };
  const staying = nodes.all.filter((node) => !nodes.added.includes(node)).map((node) => formerly(nodes, node));
  // An earlier attempt may have started nodes on the new hosts.
  const started = new Set([...staying, ...nodes.earlier, ...nodes.removed, ...(repeats ? nodes.all : [])]);
  return [
    notice(
      `New tokens will be above ${task.floor}. ${floorAsDate(task.floor)} If "fencepost fence doctor" prints a higher token floor for a resource, repeat this command with that --floor.`,
    ),
    ...hosts.check(staying),
    ...stopAll(plan, hosts, [...started]),
    ...hosts.startFrom([...new Set([...first, ...nodes.all])].map((node) => [node, sourceOf(node)])),
  ];
}

/** Nobody sees a wrong digit in a number of sixteen, and a token floor that is too high cannot be undone. */
function floorAsDate(floor: number): string {
  const floorMs = floor / 1_000;
  const days = Math.round((floorMs - Date.now()) / DAY_MS);
  const date = new Date(floorMs).toISOString().slice(0, 10);
  return `As a time, that token floor is ${date}, which is ${days === 1 ? '1 day' : `${days} days`} from now.`;
}

function move(copies: boolean, plan: Plan, hosts: Hosts): Step[] {
  const { nodes } = plan;
  const flags = ['--members', membersOf(nodes.all)];
  // If a node leaves an address of the previous move that is not declared mistyped, that move has taken place. The other
  // nodes' data is then where that move has put it, and their old hosts have only retired copies.
  const hasTakenPlace = nodes.earlier.length > 0 && nodes.dropped.length === 0;
  const hasArrived = (node: Node): boolean => hasTakenPlace && !nodes.changed.includes(node);
  const withData = (node: Node): Node => (copies && !hasArrived(node) ? formerly(nodes, node) : node);
  return [
    ...hosts.check(nodes.all.map(withData)),
    ...stopAll(plan, hosts, nodes.all.map(withData)),
    ...hosts.startFrom(nodes.all.map((node) => [node, { type: 'move', from: withData(node), flags }])),
  ];
}

function stopAll({ oldHosts }: Plan, hosts: Hosts, nodes: readonly Node[]): Step[] {
  const why = 'A host that you cannot reach must never start its node again, or two clusters may grant the same lease';
  // Those hosts get no command, because they may have run another cluster for months.
  const stopped = nodes.map(({ hosts: [host] }) => host);
  const erased = oldHosts.all.filter((old) => old.erased === true).map(({ peerHost }) => peerHost);
  const named = nodes.flatMap((node) => node.hosts.filter((host) => host !== node.clientHost));
  const earlier = new Set(named.filter((host) => !stopped.includes(host) && !erased.includes(host)));
  const advice = `Earlier runs also named ${[...earlier].join(', ')}. If this cluster still has a node there, stop that one too.`;
  return [...hosts.stop(`Stop ${namesOf(nodes)}. ${why}`, nodes), ...(earlier.size > 0 ? [notice(advice)] : [])];
}

/** Returns advice in place of the steps, from the middle of a sentence, if so many members are replaced that the others have no quorum. */
export function quorumAdvice({ before, nodes, task }: Plan): string | undefined {
  const replaced = new Set([...nodes.former, ...nodes.emptied].map(({ name }) => name)).size;
  if (task !== undefined || before === undefined || 2 * replaced < before.nodes.length) return undefined;
  return `a replacement needs a majority of the members to stay. Unless the cluster has never run,
install nothing yet. Give the new addresses to one of these tasks of fencepost deploy:

  move           if the old hosts still have the data, which moves to the new ones
  readdress      if the same machines have new addresses
  recover ID     if only a minority has its data
  restore FILE   if only a backup is left
  bootstrap      if nothing is left

To replace running hosts without an outage, give the old addresses again, and then change one host in each run.`;
}
