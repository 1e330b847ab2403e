/** Validates the flags of `init` that add, replace and remove nodes. */
import { isIP } from 'node:net';
import { MAX_MEMBERS } from '../../base/limits.js';
import type { Input } from '../arguments/input.js';
import { CA_DIRECTORY, type NodeHosts, readNode } from '../cert/names.js';
import { type Deployment, isLocal, type Node } from './deployment.js';
import { readKnown } from './known.js';
import { findWhereabouts } from './whereabouts.js';

/** What one run does to the nodes. */
export interface NodeChanges {
  readonly all: Node[];
  /** The names in `--node`. */
  readonly given: readonly string[];
  readonly added: readonly Node[];
  /** The nodes that are new, or have new hosts. */
  readonly changed: readonly Node[];
  /** The nodes that leave their hosts, as they were. */
  readonly former: Node[];
  /** Where those nodes were before that, if the steps that took them to `former` may never have been followed. */
  readonly earlier: Node[];
  /** The nodes that the previous run added, if this run may correct an address of that run. They may not be members. */
  readonly unconfirmed: readonly Node[];
  /** The addresses in `--drop-old`, which leave the certificates. */
  readonly dropped: readonly string[];
  /** The nodes that get a new data directory. */
  readonly emptied: readonly Node[];
  readonly removed: readonly Node[];
}

/** With `repeats`, a `--node` that the latest run has already recorded still counts as a change of the host. */
export function readNodes(input: Input, before: Deployment | undefined, repeats: boolean): NodeChanges {
  const known = (before?.nodes ?? []).map((node) => ({ ...node, joins: false }));
  const flags = input.texts('node').map((text) => readNode(input, text));
  const given = flags.map(({ name }) => name);
  const removed = readKnown(input, 'remove', known);
  const dropped = droppedAddresses(input, before);
  const listed = flags.reduce(withNode, known).map((node) => withoutAliases(node, dropped));
  separatePorts(listed, known);
  const all = listed.filter((node) => !removed.includes(node));
  const emptied = readKnown(input, 'replace', all);
  for (const { name } of removed)
    if (given.includes(name)) input.addProblem(`--node and --remove both name ${name}: give one of them`);
  if (removed.length > 0 && removed.length === known.length && !repeats)
    input.addProblem('--remove names every node: keep one, and remove it after its successors have joined');
  else checkNodes(input, all);
  for (const address of dropped) checkDropped(input, address, known, all);
  const added = all.filter(({ name }) => !known.some((node) => node.name === name));
  const changed = all.filter((node) => !known.includes(node));
  const whereabouts = findWhereabouts({ before, known, all, given, dropped, repeats });
  const unconfirmed = whereabouts.unconfirmed.filter((node) => !emptied.includes(node));
  return { all, given, added, changed, ...whereabouts, unconfirmed, dropped, emptied, removed };
}

/** Returns the values of `--drop-old` that are names in a node's certificate. A client of the same name comes first. */
function droppedAddresses(input: Input, before: Deployment | undefined): string[] {
  const others = [CA_DIRECTORY, ...(before?.clients ?? []).map(({ name }) => name)];
  const addresses = (before?.nodes ?? []).flatMap(({ hosts }) => hosts);
  return input.texts('drop-old').filter((text) => addresses.includes(text) && !others.includes(text));
}

function checkDropped(input: Input, address: string, known: readonly Node[], all: readonly Node[]): void {
  const count = (nodes: readonly Node[]): number => nodes.filter(({ hosts }) => hosts.includes(address)).length;
  const owner = all.find(({ hosts }) => hosts[0] === address);
  if (owner !== undefined && count(all) >= count(known))
    input.addProblem(
      `--drop-old ${address} is the address of ${owner.name}: add --node ${owner.name}=HOST to correct it`,
    );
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
function withNode(nodes: Node[], { name, hosts: [first = '', ...more] }: NodeHosts): Node[] {
  const known = nodes.find((node) => node.name === name);
  const aliases = [...new Set([...(known?.hosts ?? []), ...more])].filter((host) => host !== first);
  const hosts: Node['hosts'] = [first, ...aliases];
  if (known?.hosts.join() === hosts.join()) return nodes;
  if (known === undefined) return [...nodes, { name, hosts, portOffset: 0, joins: false }];
  // A mistyped address must not leave a node with unusual ports on a host of its own.
  const portOffset = isLocal(known) || machineOf(known.hosts) === machineOf(hosts) ? known.portOffset : 0;
  return nodes.map((node) => (node === known ? { ...known, hosts, portOffset } : node));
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

function checkNodes(input: Input, nodes: readonly Node[]): void {
  if (nodes.length === 0)
    input.addProblem('--node is missing: give three nodes as --node ID=HOST, or the --dir of an earlier run');
  if (nodes.length > MAX_MEMBERS)
    input.addProblem(`a cluster has at most ${MAX_MEMBERS} nodes, not ${nodes.length}: use three or five`);
  for (const { name, hosts } of nodes) {
    const [host] = hosts;
    const isPatternOrFlag = /^[*-]/.test(host);
    const isUnspecified = /^[0.:]+$/.test(host);
    const hasZone = host.includes('%');
    const isMistypedIp = /^[\d.]+$/.test(host) && isIP(host) === 0;
    if (isPatternOrFlag || isUnspecified || hasZone || isMistypedIp)
      input.addProblem(
        `--node ${name}: the other nodes cannot dial ${JSON.stringify(host)}; give the host's own address`,
      );
  }
  const local = nodes.find(isLocal);
  if (local !== undefined && nodes.some((node) => !isLocal(node) && node.hosts[0] !== ''))
    input.addProblem(
      `--node ${local.name}: other hosts cannot reach ${local.hosts[0]}; give loopback addresses to all nodes or none`,
    );
}
