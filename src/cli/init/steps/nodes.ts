/** The steps that take the nodes from the earlier deployment to the new one. */
import { addressOf, membersOf, type Node } from '../deployment.js';
import { formerly, type NodeChanges } from '../nodes.js';
import type { Plan } from '../plan.js';
import type { Run } from '../run.js';
import { isRebuild, type Rebuild } from '../task.js';
import type { Hosts, Source } from './hosts.js';
import { namesOf, step } from './text.js';

export function nodeSteps(run: Run, hosts: Hosts): string[] {
  const { before, nodes, task } = run.plan;
  const { certified } = run.remaining;
  if (before === undefined) return hosts.start(nodes.all);
  if (isRebuild(task)) return rebuild(task, run, hosts);
  const type = task?.type;
  if (type === 'move' || type === 'readdress') return move(type === 'move', nodes, hosts);
  // Only a restart ends the connections that a stolen key of the old CA has opened.
  if (type === 'upgrade' || type === 'drop-old ca') return hosts.restart(nodes.all, type === 'upgrade');
  return changeMembers(nodes, hosts, certified.length === nodes.all.length);
}

/** The running nodes come first, so that their settings list a new member before it can hold the only data. */
function changeMembers(nodes: NodeChanges, hosts: Hosts, renews: boolean): string[] {
  const { all, added, emptied, removed } = nodes;
  const old = all.filter((node) => !added.includes(node));
  const replaced = old.filter((node) => emptied.includes(node) || formerly(nodes, node) !== node);
  return [
    ...hosts.update(
      old.filter((node) => !replaced.includes(node)),
      renews,
    ),
    ...replaced.flatMap((node) => replace(node, nodes, hosts)),
    ...hosts.start(added),
    ...step(
      'Change the members:',
      added.flatMap((node) => [
        `fencepost member add ${node.name} ${addressOf(node, 'peer')}`,
        `fencepost member promote ${node.name}`,
      ]),
    ),
    // The cluster rejects a removal that would cost its majority, and the node must then keep running.
    ...removed.flatMap((node) =>
      hosts.stop(`Stop ${node.name} for good, once it is removed.`, [node], `fencepost member remove ${node.name}`),
    ),
  ];
}

/** A wrong id must neither stop nor empty a member that the majority needs. */
function replace(node: Node, nodes: NodeChanges, hosts: Hosts): string[] {
  const onlyAfter = `fencepost member can-stop --timeout 30s ${node.name}`;
  return [
    ...hosts.stop(`Stop ${node.name}, unless the majority needs it.`, [formerly(nodes, node)], onlyAfter),
    ...(nodes.emptied.includes(node) ? hosts.startFrom([[node, { type: 'empty', onlyAfter }]]) : hosts.start([node])),
    ...step('Replace the member:', [`fencepost member replace ${node.name} ${addressOf(node, 'peer')}`]),
  ];
}

function rebuild(task: Rebuild, { plan: { nodes }, stamp, repeats }: Run, hosts: Hosts): string[] {
  const flags = ['--floor', `${task.floor}`, '--grant-freeze-ms', `${task.freezeMs}`];
  const file = task.type === 'restore' ? task.file : `recovered-${stamp}.backup`;
  const first: Node[] = task.type === 'recover' ? [task.survivor] : [];
  const sourceOf = (node: Node): Source =>
    task.type === 'bootstrap'
      ? { type: 'bootstrap', floor: task.floor }
      : { type: first.includes(node) ? 'recover' : 'restore', file, flags };
  const staying = nodes.all.filter((node) => !nodes.added.includes(node)).map((node) => formerly(nodes, node));
  // An earlier attempt may have started nodes on the new hosts.
  const started = new Set([...staying, ...nodes.removed, ...(repeats ? nodes.all : [])]);
  return [
    `New tokens will be above ${task.floor}. If "fencepost fence doctor" prints a higher token floor for a resource, repeat this command with that --floor.`,
    ...hosts.check(staying),
    ...stopAll(hosts, [...started]),
    ...hosts.startFrom([...new Set([...first, ...nodes.all])].map((node) => [node, sourceOf(node)])),
  ];
}

function move(copies: boolean, nodes: NodeChanges, hosts: Hosts): string[] {
  const flags = ['--members', membersOf(nodes.all)];
  const withData = (node: Node): Node => (copies ? formerly(nodes, node) : node);
  return [
    ...hosts.check(nodes.all.map(withData)),
    ...stopAll(hosts, nodes.all.map(withData)),
    ...hosts.startFrom(nodes.all.map((node) => [node, { type: 'move', from: withData(node), flags }])),
  ];
}

function stopAll(hosts: Hosts, nodes: readonly Node[]): string[] {
  const why = 'A host that you cannot reach must never start its node again, or two clusters may grant the same lease.';
  // Those hosts get no command, because they may have run another cluster for months.
  const earlier = new Set(nodes.flatMap((node) => node.hosts.slice(1)));
  const advice = `Earlier runs also named ${[...earlier].join(', ')}. If this cluster still has a node there, stop that one too.`;
  return [...hosts.stop(`Stop ${namesOf(nodes)}. ${why}`, nodes), ...(earlier.size > 0 ? [advice] : [])];
}

/** Returns advice in place of the steps, if so many members are replaced that the others have no quorum. */
export function quorumAdvice({ before, nodes, task }: Plan): string | undefined {
  const replaced = new Set([...nodes.former, ...nodes.emptied].map(({ name }) => name)).size;
  if (task !== undefined || before === undefined || 2 * replaced < before.nodes.length) return undefined;
  return `The folders are updated, but a replacement needs a majority of the members to stay. Unless the cluster has never run,
install nothing yet. Repeat this command with one of these flags, which prints the steps:

  --move           if the old hosts still have the data, which moves to the new ones
  --readdress      if the same machines have new addresses
  --recover ID     if only a minority has its data
  --restore FILE   if only a backup is left
  --bootstrap      if nothing is left

To replace running hosts without an outage, give the old addresses again, and then change one host in each run.`;
}
