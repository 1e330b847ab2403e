/** Validates the flags of `init`, and adds them to the earlier deployment. */
import { isIP } from 'node:net';
import { prefixProblem } from '../../base/domain.js';
import { MAX_MEMBERS } from '../../base/limits.js';
import type { Input } from '../arguments/input.js';
import { checkNames, isFolderName, type NodeHosts, readNode } from '../cert/names.js';
import { ADMIN, type Client, type Deployment, isLocal, type Node, RECORD } from './deployment.js';

export const DEFAULT_CLUSTER = 'fencepost';

/** What one run does. */
export interface Plan {
  readonly before: Deployment | undefined;
  readonly after: Deployment;
  /** The nodes that get new certificates. */
  readonly certified: readonly Node[];
  readonly newNodes: readonly Node[];
  readonly newClients: readonly Client[];
}

/** Records all problems in `input`. The plan is valid only without any. */
export function readPlan(input: Input, before: Deployment | undefined): Plan {
  const cluster = input.text('cluster') ?? before?.cluster ?? DEFAULT_CLUSTER;
  if (!isFolderName(cluster))
    input.addProblem(`--cluster must be 1–63 characters of [A-Za-z0-9._-] and not start with a dot`);
  else if (before !== undefined && cluster !== before.cluster)
    input.addProblem(`the directory belongs to the cluster ${before.cluster}: omit --cluster, or give a new --dir`);
  const givenNodes = input.texts('node').map((text) => readNode(input, text));
  const givenClients = input.texts('client').map((text) => readClient(input, text));
  const givenNames = [...givenNodes, ...givenClients].map(({ name }) => name);
  checkNames(input, givenNames);
  for (const name of givenNames) {
    if (name === ADMIN || name === RECORD) input.addProblem(`init creates ${name} itself: choose another name`);
    if (name.startsWith('-')) input.addProblem(`the name ${JSON.stringify(name)} must not start with a dash`);
  }

  const nodes = givenNodes.reduce((all, given) => withNode(all, given, before !== undefined), before?.nodes ?? []);
  checkNodes(input, nodes);
  const newClients: Client[] = before === undefined ? [{ name: ADMIN, prefixes: [] }] : [];
  for (const given of givenClients.filter(({ name }) => name !== ADMIN)) {
    const known = before?.clients.find(({ name }) => name === given.name);
    if (known === undefined) newClients.push(given);
    else if (known.prefixes.toSorted().join() !== given.prefixes.toSorted().join())
      input.addProblem(
        `the client ${given.name} was created for ${known.prefixes.join()}: to change its roles, edit access.yaml in each node's folder`,
      );
  }
  const changed = nodes.filter((node) => before?.nodes.includes(node) !== true);
  return {
    before,
    after: { cluster, nodes, clients: [...(before?.clients ?? []), ...newClients] },
    certified: changed.length + newClients.length === 0 ? nodes : changed,
    newNodes: nodes.slice(before?.nodes.length ?? 0),
    newClients,
  };
}

function readClient(input: Input, text: string): Client {
  const [, name = text, list = ''] = /^(.*?)=(.*)$/.exec(text) ?? [];
  const prefixes = list.split(',').map((prefix) => prefix.trim());
  // An unset shell variable must not grant the empty prefix, which covers every domain.
  if (prefixes.includes(''))
    input.addProblem(`--client must be NAME=PREFIX,…, such as billing=billing/, not ${JSON.stringify(text)}`);
  for (const prefix of prefixes) {
    const problem = prefixProblem(prefix);
    if (problem !== undefined) input.addProblem(`--client ${name}: the prefix ${JSON.stringify(prefix)} ${problem}`);
  }
  return { name, prefixes };
}

/** Adds or updates a node. An unchanged node stays the same object. Earlier hosts stay, because clients may dial them. */
function withNode(nodes: Node[], { name, hosts: [first = '', ...more] }: NodeHosts, joins: boolean): Node[] {
  const known = nodes.find((node) => node.name === name);
  const aliases = [...new Set([...(known?.hosts ?? []), ...more])].filter((host) => host !== first);
  const hosts: Node['hosts'] = [first, ...aliases];
  if (known?.hosts.join() === hosts.join()) return nodes;
  const neighbours = nodes.filter((node) => node !== known && machineOf(node.hosts) === machineOf(hosts));
  let portOffset = known?.portOffset ?? 0;
  while (neighbours.some((node) => node.portOffset === portOffset)) portOffset++;
  if (known === undefined) return [...nodes, { name, hosts, portOffset, joins }];
  return nodes.map((node) => (node === known ? { ...known, hosts, portOffset } : node));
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
    if (/^[*-]|^[0.:]+$|%/.test(host) || (/^[\d.]+$/.test(host) && isIP(host) === 0))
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
