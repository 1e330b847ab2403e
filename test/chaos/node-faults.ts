/** Faults of node processes. They run one at a time, so a fault that hits a minority leaves a majority running. */
import { nextInt } from '../../src/base/random.js';
import { type ProcessNode, until } from '../process/cluster.js';
import { flipBytes } from './byte-flip.js';
import { type Fault, type FaultPorts, LONGEST_TTL_MS, pick, pickSome } from './fault.js';

/** How long a node may take to exit or to load its data directory, in milliseconds. */
const LIMIT_MS = 120_000;

/** The faults that need no special disk. */
export const NODE_FAULTS: readonly Fault[] = [
  kill('kill one', ({ random, stage }) => [pick(random, stage.nodes.all)]),
  kill('kill the leader', async ({ stage }) => listed(await stage.nodes.leader())),
  kill('kill a majority', ({ random, stage }) => pickSome(random, stage.nodes.all, majority(stage.nodes.all))),
  kill('kill all', ({ stage }) => stage.nodes.all),
  stop('stop the leader, for less than a TTL', 300, 2_500, async ({ stage }) => listed(await stage.nodes.leader())),
  stop('stop the leader, for more than a TTL', LONGEST_TTL_MS + 500, LONGEST_TTL_MS + 2_500, async ({ stage }) =>
    listed(await stage.nodes.leader()),
  ),
  stop('stop one, for more than a TTL', LONGEST_TTL_MS + 500, LONGEST_TTL_MS + 2_500, ({ random, stage }) => [
    pick(random, stage.nodes.all),
  ]),
  stop('stop all', 300, LONGEST_TTL_MS, ({ stage }) => stage.nodes.all),
  { name: 'restart one', strike: restart },
  { name: 'transfer leadership', strike: transfer },
  { name: 'half-open: a node dies and nobody hears it', strike: dieUnheard },
  { name: 'bytes flipped in the files of a stopped node', strike: flip },
];

/** The faults that need a `SmallDisk`. */
export const DISK_FAULTS: readonly Fault[] = [{ name: 'disk full', strike: fillDisk }];

type Victims = (ports: FaultPorts) => readonly ProcessNode[] | Promise<readonly ProcessNode[]>;

function kill(name: string, choose: Victims): Fault {
  const strike = async (ports: FaultPorts): Promise<boolean> => {
    const victims = await choose(ports);
    await ports.stage.nodes.kill(victims);
    await ports.pause(0, 2_500);
    for (const node of victims) ports.stage.nodes.start(node);
    return victims.length > 0;
  };
  return { name, strike };
}

function stop(name: string, lowMs: number, highMs: number, choose: Victims): Fault {
  const strike = async (ports: FaultPorts): Promise<boolean> => {
    const victims = await choose(ports);
    for (const node of victims) ports.stage.nodes.stop(node);
    if (victims.length > 0) await ports.pause(lowMs, highMs);
    for (const node of victims) ports.stage.nodes.wake(node);
    return victims.length > 0;
  };
  return { name, strike };
}

/** Restarts a node as an operator would. On SIGTERM the node transfers its leadership and exits with 0. */
async function restart(ports: FaultPorts): Promise<boolean> {
  const { random, stage, pause } = ports;
  const node = pick(random, stage.nodes.all);
  // A node that has not yet installed its signal handlers would die of the SIGTERM.
  await untilState(ports, node);
  stage.nodes.allow(node, 0);
  stage.nodes.cluster.signal(node, 'SIGTERM');
  await until(`${node.name} to stop`, () => node.child === undefined, LIMIT_MS);
  await pause(0, 1_000);
  stage.nodes.start(node);
  return true;
}

async function transfer({ random, stage }: FaultPorts): Promise<boolean> {
  const node = pick(random, stage.nodes.awake());
  const to = nextInt(random, 0, 1) === 0 ? undefined : pick(random, stage.nodes.all).name;
  // A failure is not a violation, because another fault may have partitioned the network.
  const call = { type: 'transferLeadership', to: to as never } as const;
  return stage.nodes.cluster.call(node, call, 5_000).then(
    () => true,
    () => false,
  );
}

/** Kills a node behind a partition. Its peers and clients see no reset, and wait for responses that never come. */
async function dieUnheard({ random, stage, pause }: FaultPorts): Promise<boolean> {
  const node = pick(random, stage.nodes.all);
  const others = stage.mesh.ways.map(({ from }) => from).filter((name) => name !== node.name);
  const proxies = [...stage.mesh.proxies(others, [node.name]), ...stage.mesh.proxies([node.name], others)];
  for (const proxy of proxies) {
    proxy.silence();
    proxy.cut();
  }
  await stage.nodes.kill([node]);
  await pause(500, 5_000);
  for (const proxy of proxies) proxy.heal();
  stage.nodes.start(node);
  return true;
}

/** Corrupts a node's files. The node must exit at start or be unharmed. If it exits, its files are restored. */
async function flip(ports: FaultPorts): Promise<boolean> {
  const { random, stage } = ports;
  const node = pick(random, stage.nodes.all);
  await stage.nodes.kill([node]);
  const flipped = await flipBytes(node.dataDir, random);
  stage.tell(`${node.name}: flipped ${flipped.what}`);
  stage.nodes.start(node);
  stage.nodes.allow(node, 1);
  await untilState(ports, node);
  const refused = node.child === undefined;
  stage.tell(`${node.name} ${refused ? 'rejected its corrupted files' : 'is unharmed'}`);
  if (refused) {
    await flipped.restore();
    stage.nodes.start(node);
  } else {
    stage.nodes.allow(node);
  }
  await flipped.forget();
  return true;
}

/** Fills the last node's disk. The node must exit with 74 on the failed write, and restart once there is space. */
async function fillDisk(ports: FaultPorts): Promise<boolean> {
  const { stage, pause } = ports;
  const { disk } = stage;
  const node = stage.nodes.all.at(-1);
  if (typeof disk === 'string' || node === undefined) return false;
  // A node that is still starting may fail on a full disk with another exit code.
  await untilState(ports, node);
  stage.nodes.allow(node, 74);
  await until(
    `${node.name} to exit on a full disk`,
    () => {
      // A compaction can free space, so the disk is filled again at every poll.
      disk.fill();
      return node.child === undefined;
    },
    LIMIT_MS,
    () => node.log.slice(-2_000),
  );
  await pause(0, 1_000);
  disk.empty();
  stage.nodes.start(node);
  return true;
}

/** Waits until the node has exited or reports a state hash, which it does once it has loaded its data directory. */
async function untilState({ stage }: FaultPorts, node: ProcessNode): Promise<void> {
  await until(
    `${node.name} to load its state or exit`,
    async () =>
      node.child === undefined ||
      (await stage.nodes.cluster.call(node, { type: 'getStateHash' }, 2_000).catch(() => undefined)) !== undefined,
    LIMIT_MS,
    () => node.log.slice(-2_000),
  );
}

function listed(node: ProcessNode | undefined): readonly ProcessNode[] {
  return node === undefined ? [] : [node];
}

function majority(nodes: readonly ProcessNode[]): number {
  return Math.floor(nodes.length / 2) + 1;
}
