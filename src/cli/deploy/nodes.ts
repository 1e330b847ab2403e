/** Plans the part of a request that adds, replaces and removes nodes. */
import { isIP } from 'node:net';
import { MAX_MEMBERS } from '../../base/limits.js';
import type { NodeHosts } from '../cert/names.js';
import { type Deployment, isLocal, type Node } from './deployment.js';
import { findKnown } from './known.js';
import { type Problems, type Request, stopsCluster } from './request.js';
import { findWhereabouts } from './whereabouts.js';

/** What one run does to the nodes. */
export interface NodeChanges {
  readonly all: Node[];
  /** The names of the nodes that the request gives an address. */
  readonly given: readonly string[];
  readonly added: readonly Node[];
  /** The nodes that are new, or have new names for their certificates. */
  readonly changed: readonly Node[];
  /** The nodes that leave their hosts, as they were. */
  readonly former: Node[];
  /** Where those nodes were before that, if the steps that took them to `former` may never have been followed. */
  readonly earlier: Node[];
  /** The nodes that the previous run added, if this run may correct an address of that run. They may not be members. */
  readonly unconfirmed: readonly Node[];
  /** The addresses that leave the certificates. */
  readonly dropped: readonly string[];
  /** The nodes that get a new data directory. */
  readonly emptied: readonly Node[];
  readonly removed: readonly Node[];
}

export function planNodes(request: Request, problems: Problems, before: Deployment | undefined): NodeChanges {
  const { nodes: wanted = [], droppedNames: dropped = [], task } = request;
  const known = (before?.nodes ?? []).map((node) => ({ ...node, joins: false }));
  const given = wanted.map(({ name }) => name);
  checkExpectation(request, problems, before);
  const removed = findKnown(problems, known, request.removed, { what: 'the node to remove', deletes: true });
  const placed = wanted.reduce((nodes, node) => withNode(nodes, node, task?.type === 'readdress'), known);
  const listed = withOtherAddresses(placed, request, problems).map((node) => withoutAliases(node, dropped));
  separatePorts(listed, known);
  const all = listed.filter((node) => !removed.includes(node));
  const emptied = findKnown(problems, all, request.emptied, { what: 'the node to reinstall' });
  for (const { name } of removed)
    if (given.includes(name)) problems.addProblem(`${name} is both removed and given an address: choose one`);
  // A task that stops the cluster is often repeated, and an address that its latest run has recorded is then still new.
  const repeats = stopsCluster(task);
  if (removed.length > 0 && removed.length === known.length && !repeats)
    problems.addProblem(
      'every node would be removed: keep one until its successors have joined, or run deploy destroy',
    );
  else if (before !== undefined || all.length > 0 || request.nodesAre === 'first') checkNodes(problems, all);
  for (const address of dropped) checkDropped(problems, address, known, all);
  const added = all.filter(({ name }) => !known.some((node) => node.name === name));
  const changed = all.filter(
    ({ name, hosts }) => !known.some((node) => node.name === name && node.hosts.join() === hosts.join()),
  );
  const whereabouts = findWhereabouts({ before, known, all, given, dropped, repeats });
  const unconfirmed = whereabouts.unconfirmed.filter((node) => !emptied.includes(node));
  return { all, given, added, changed, ...whereabouts, unconfirmed, dropped, emptied, removed };
}

/** A mistyped id must not turn an addition into a replacement, or the reverse. The previous run's nodes may be corrected. */
function checkExpectation({ nodes = [], nodesAre }: Request, problems: Problems, before: Deployment | undefined): void {
  if (before === undefined) return;
  if (nodesAre === 'first' && before.started === true)
    problems.addProblem(
      `the directory already has the cluster ${before.cluster}: give a new --dir, or choose another task`,
    );
  const given = nodes.map(({ name }) => name);
  if (nodesAre === 'known') findKnown(problems, before.nodes, given, { what: 'the node' });
  if (nodesAre !== 'new') return;
  for (const { name } of before.nodes)
    if (given.includes(name) && before.unconfirmed?.includes(name) !== true)
      problems.addProblem(`${name} is already a node: choose another id, or run deploy replace-host`);
}

/** Adds the addresses for ssh and for clients, and further names. An unchanged node stays the same object. */
function withOtherAddresses(nodes: Node[], request: Request, problems: Problems): Node[] {
  const { addedNames = [] } = request;
  const [sshHosts, clientHosts] = [request.sshHosts, request.clientHosts].map(
    (each) => new Map(Object.entries(each ?? {})),
  );
  const named = new Set([
    ...(sshHosts?.keys() ?? []),
    ...(clientHosts?.keys() ?? []),
    ...addedNames.map(({ name }) => name),
  ]);
  findKnown(problems, nodes, [...named], { what: 'the node of an address' });
  return nodes.map((node) => {
    if (!named.has(node.name)) return node;
    const [host, ...aliases] = node.hosts;
    const clientHost = clientHosts?.get(node.name) ?? node.clientHost;
    const further = addedNames.filter(({ name }) => name === node.name).flatMap(({ hosts }) => hosts);
    const names = new Set([...aliases, ...further, clientHost ?? host]);
    names.delete(host);
    return { ...node, hosts: [host, ...names], sshHost: sshHosts?.get(node.name) ?? node.sshHost, clientHost };
  });
}

function checkDropped(problems: Problems, address: string, known: readonly Node[], all: readonly Node[]): void {
  const count = (nodes: readonly Node[]): number => nodes.filter(({ hosts }) => hosts.includes(address)).length;
  const owner = all.find(({ hosts }) => hosts[0] === address);
  const dialled = all.find(({ clientHost }) => clientHost === address);
  if (count(known) === 0) problems.addProblem(`${address} is in no node's certificate: check the address`);
  else if (owner !== undefined && count(all) >= count(known))
    problems.addProblem(`${address} is the address of ${owner.name}: to correct it, also give ${owner.name}=HOST`);
  else if (dialled !== undefined)
    problems.addProblem(`clients dial ${dialled.name} at ${address}: also give --client-host ${dialled.name}=HOST`);
}

/** Returns the node as it was before the run. */
export function formerly({ former }: NodeChanges, node: Node): Node {
  return former.find(({ name }) => name === node.name) ?? node;
}

/** Returns the node at each other address where it may still run, newest first. */
export function placesOf({ former, earlier }: NodeChanges, { name }: Node): Node[] {
  return [...former, ...earlier].filter((place) => place.name === name);
}

/** An unchanged node stays the same object. */
function withoutAliases(node: Node, dropped: readonly string[]): Node {
  const [host, ...aliases] = node.hosts;
  const kept = aliases.filter((alias) => !dropped.includes(alias));
  return kept.length === aliases.length ? node : { ...node, hosts: [host, ...kept] };
}

/** Adds or updates a node. An unchanged node stays the same object. Earlier hosts stay, because clients may dial them. */
function withNode(nodes: Node[], { name, hosts: [first = '', ...more] }: NodeHosts, isSameMachine: boolean): Node[] {
  const known = nodes.find((node) => node.name === name);
  const aliases = [...new Set([...(known?.hosts ?? []), ...more])].filter((host) => host !== first);
  const hosts: Node['hosts'] = [first, ...aliases];
  if (known?.hosts.join() === hosts.join()) return nodes;
  if (known === undefined) return [...nodes, { name, hosts, portOffset: 0, joins: false }];
  // A mistyped address must not leave a node with unusual ports on a host of its own.
  const portOffset = isLocal(known) || machineOf(known.hosts) === machineOf(hosts) ? known.portOffset : 0;
  // The other addresses lead to the old machine.
  const others = isSameMachine || first === known.hosts[0] ? {} : { sshHost: undefined, clientHost: undefined };
  return nodes.map((node) => (node === known ? { ...known, ...others, hosts, portOffset } : node));
}

/** Runs after all flags, because a node may take the host that another one leaves. */
function separatePorts(nodes: readonly Node[], unchanged: readonly Node[]): void {
  const placed = nodes.filter((node) => unchanged.includes(node));
  for (const node of nodes.filter((each) => !unchanged.includes(each))) {
    const neighbours = placed.filter(({ hosts }) => machineOf(hosts) === machineOf(node.hosts));
    while (neighbours.some(({ portOffset }) => portOffset === node.portOffset)) node.portOffset++;
    placed.push(node);
  }
}

function machineOf([host]: Node['hosts']): string {
  return host === 'localhost' ? '127.0.0.1' : host.toLowerCase();
}

function checkNodes(problems: Problems, nodes: readonly Node[]): void {
  if (nodes.length === 0) problems.addProblem('--node is missing: give three nodes as --node ID=HOST');
  if (nodes.length > MAX_MEMBERS)
    problems.addProblem(`a cluster has at most ${MAX_MEMBERS} nodes, not ${nodes.length}: use three or five`);
  for (const { name, hosts } of nodes) {
    const [host] = hosts;
    const isPatternOrFlag = /^[*-]/.test(host);
    const isUnspecified = /^[0.:]+$/.test(host);
    const hasZone = host.includes('%');
    const isMistypedIp = /^[\d.]+$/.test(host) && isIP(host) === 0;
    if (isPatternOrFlag || isUnspecified || hasZone || isMistypedIp)
      problems.addProblem(
        `the node ${name}: the other nodes cannot dial ${JSON.stringify(host)}; give the host's own address`,
      );
  }
  const local = nodes.find(isLocal);
  if (local !== undefined && nodes.some((node) => !isLocal(node) && node.hosts[0] !== ''))
    problems.addProblem(
      `the node ${local.name}: other hosts cannot reach ${local.hosts[0]}; give loopback addresses to all nodes or none`,
    );
}
