/** Faults of node processes. They run one at a time, so a fault that hits a minority leaves a majority running. */
import { nextInt } from '../../../src/base/random.js';
import type { ProcessNode } from '../../../src/testing/processes/nodes.js';
import { until } from '../../support/until.js';
import { LOST_DISK_FAULTS } from './disk-faults.js';
import { type Fault, type FaultPorts, LONGEST_TTL_MS, pick, pickSome } from './fault.js';

/** How long a node may take to exit or to load its data directory, in milliseconds. */
const LIMIT_MS = 120_000;

/** The faults that need no special disk. */
export const NODE_FAULTS: readonly Fault[] = [
  killFault('kill one', ({ random, testbed }) => [pick(random, testbed.nodes.all)]),
  killFault('kill the leader', async ({ testbed }) => toList(await testbed.nodes.leader())),
  killFault('kill a majority', ({ random, testbed }) =>
    pickSome(random, testbed.nodes.all, majority(testbed.nodes.all)),
  ),
  killFault('kill all', ({ testbed }) => testbed.nodes.all),
  pauseFault('stop the leader, for less than a TTL', 300, 2_500, async ({ testbed }) =>
    toList(await testbed.nodes.leader()),
  ),
  pauseFault(
    'stop the leader, for more than a TTL',
    LONGEST_TTL_MS + 500,
    LONGEST_TTL_MS + 2_500,
    async ({ testbed }) => toList(await testbed.nodes.leader()),
  ),
  pauseFault('stop one, for more than a TTL', LONGEST_TTL_MS + 500, LONGEST_TTL_MS + 2_500, ({ random, testbed }) => [
    pick(random, testbed.nodes.all),
  ]),
  pauseFault('stop all', 300, LONGEST_TTL_MS, ({ testbed }) => testbed.nodes.all),
  { name: 'half-broken: the leader is stopped again and again', inject: stutter },
  { name: 'restart one', inject: restart },
  { name: 'transfer leadership', inject: transfer },
  { name: 'half-open: a node dies and nobody hears it', inject: killSilently },
  ...LOST_DISK_FAULTS,
];

/** The faults that need a `SmallDisk`. */
export const DISK_FAULTS: readonly Fault[] = [{ name: 'disk full', inject: fillDisk }];

type Victims = (ports: FaultPorts) => readonly ProcessNode[] | Promise<readonly ProcessNode[]>;

function killFault(name: string, choose: Victims): Fault {
  const inject = async (ports: FaultPorts): Promise<boolean> => {
    const victims = await choose(ports);
    await ports.testbed.nodes.kill(victims);
    await ports.pause(0, 2_500);
    for (const node of victims) ports.testbed.nodes.start(node);
    return victims.length > 0;
  };
  return { name, inject };
}

function pauseFault(name: string, lowMs: number, highMs: number, choose: Victims): Fault {
  const inject = async (ports: FaultPorts): Promise<boolean> => {
    const victims = await choose(ports);
    for (const node of victims) ports.testbed.nodes.pause(node);
    if (victims.length > 0) await ports.pause(lowMs, highMs);
    for (const node of victims) ports.testbed.nodes.resume(node);
    return victims.length > 0;
  };
  return { name, inject };
}

async function stutter({ testbed: { nodes }, pause }: FaultPorts): Promise<boolean> {
  const leader = await nodes.leader();
  if (leader === undefined) return false;
  for (let pauses = 0; pauses < 4; pauses++) {
    nodes.pause(leader);
    await pause(300, 900);
    nodes.resume(leader);
    await pause(50, 250);
  }
  return true;
}

/** Restarts a node as an operator would. On SIGTERM the node transfers its leadership and exits with 0. */
async function restart(ports: FaultPorts): Promise<boolean> {
  const { random, testbed, pause } = ports;
  const node = pick(random, testbed.nodes.all);
  // A node that has not yet installed its signal handlers would die of the SIGTERM.
  await untilLoadedOrExited(ports, node);
  testbed.nodes.expectExit(node, 0);
  testbed.nodes.cluster.signal(node, 'SIGTERM');
  await until(`${node.name} to stop`, () => node.child === undefined, { limitMs: LIMIT_MS });
  await pause(0, 1_000);
  testbed.nodes.start(node);
  return true;
}

async function transfer({ random, testbed }: FaultPorts): Promise<boolean> {
  const node = pick(random, testbed.nodes.running());
  const to = nextInt(random, 0, 1) === 0 ? undefined : pick(random, testbed.nodes.all).name;
  // A failure is not a violation, because another fault may have partitioned the network.
  const call = { type: 'transferLeadership', to: to as never } as const;
  return testbed.nodes.cluster.call(node, call, 5_000).then(
    () => true,
    () => false,
  );
}

/** Kills a node behind a partition. Its peers and clients see no reset, and wait for responses that never come. */
async function killSilently({ random, testbed, pause }: FaultPorts): Promise<boolean> {
  const node = pick(random, testbed.nodes.all);
  const others = testbed.mesh.links.map(({ from }) => from).filter((name) => name !== node.name);
  const proxies = [...testbed.mesh.proxies(others, [node.name]), ...testbed.mesh.proxies([node.name], others)];
  for (const proxy of proxies) {
    proxy.silence();
    proxy.partition();
  }
  await testbed.nodes.kill([node]);
  await pause(500, 5_000);
  for (const proxy of proxies) proxy.heal();
  testbed.nodes.start(node);
  return true;
}

/** Fills the last node's disk. The node must exit with 74 on the failed write, and restart once there is space. */
async function fillDisk(ports: FaultPorts): Promise<boolean> {
  const { testbed, pause } = ports;
  const { disk } = testbed;
  const node = testbed.nodes.all.at(-1);
  if (typeof disk === 'string' || node === undefined) return false;
  // A node that is still starting may fail on a full disk with another exit code.
  await untilLoadedOrExited(ports, node);
  testbed.nodes.expectExit(node, 74);
  await until(
    `${node.name} to exit on a full disk`,
    () => {
      // A compaction can free space, so the disk is filled again at every poll.
      disk.fill();
      return node.child === undefined;
    },
    { limitMs: LIMIT_MS, more: () => node.log.slice(-2_000) },
  );
  await pause(0, 1_000);
  disk.empty();
  testbed.nodes.start(node);
  return true;
}

/** Waits until the node has exited or reports a state hash, which it does once it has loaded its data directory. */
async function untilLoadedOrExited({ testbed }: FaultPorts, node: ProcessNode): Promise<void> {
  await until(
    `${node.name} to load its state or exit`,
    async () =>
      node.child === undefined ||
      (await testbed.nodes.cluster.call(node, { type: 'getStateHash' }, 2_000).catch(() => undefined)) !== undefined,
    { limitMs: LIMIT_MS, more: () => node.log.slice(-2_000) },
  );
}

function toList(node: ProcessNode | undefined): readonly ProcessNode[] {
  return node === undefined ? [] : [node];
}

function majority(nodes: readonly ProcessNode[]): number {
  return Math.floor(nodes.length / 2) + 1;
}
