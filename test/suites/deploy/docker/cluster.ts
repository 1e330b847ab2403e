import { spawnSync } from 'node:child_process';
import { FencepostContainer, type StartedFencepostContainer } from 'fencepost/testcontainers';
import type { Answer, Call, GetStatusAnswer } from '../../../../src/base/api.js';
import { PlainGrpcChannels } from '../../chaos/plain-grpc.js';
import { until } from '../../../support/until.js';
import { docker, IMAGE, inspect } from './engine.js';
import type { Network } from './network.js';

/** The node ids. */
export const NODES: readonly string[] = ['n1', 'n2', 'n3'];
/** The node whose volume is a small tmpfs, so that a test can fill it. The others write to the engine's disk. */
export const SMALL = 'n3';
/** The `diskFloorBytes` setting of every node. */
export const FLOOR_BYTES = 32 * 2 ** 20;
const DATA = '/var/lib/fencepost';

/** Returns all nodes except `node`. */
export function others(node: string): string[] {
  return NODES.filter((each) => each !== node);
}

/** Mounts a volume at the data directory of {@link SMALL}. The volume has the name of that node's container. */
class WithSmallVolume extends FencepostContainer {
  protected override beforeContainerCreated(): Promise<void> {
    const { name } = this.createOpts;
    if (name?.endsWith(SMALL)) this.withBindMounts([{ source: name, target: DATA }]);
    return Promise.resolve();
  }
}

/** Three nodes of `fencepost/testcontainers`, with further faults. Disposing of the network removes the containers. */
export class ContainerCluster {
  /** Client addresses for programs on the host. Empty until {@link start} has run. */
  readonly outside: string[] = [];
  readonly #network: Network;
  readonly #channels = new PlainGrpcChannels(this.outside);
  #started: StartedFencepostContainer | undefined;

  constructor(network: Network) {
    this.#network = network;
  }

  get started(): StartedFencepostContainer {
    if (this.#started === undefined) throw new Error('the cluster has not started');
    return this.#started;
  }

  /** Starts the containers and waits until the cluster has bootstrapped and elected a leader. */
  async start(): Promise<void> {
    const volume = this.#network.fullName(SMALL);
    const tmpfs = ['type=tmpfs', 'device=tmpfs', 'o=size=128m,uid=65532,gid=65532'];
    await docker('volume', 'create', ...tmpfs.flatMap((option) => ['--opt', option]), volume);
    // A tmpfs is emptied when the last container that mounts it stops, so a second container keeps it mounted.
    const neighbour = this.#network.container('neighbour');
    await neighbour
      .withEntrypoint(['node', '--eval', 'setTimeout(() => {}, 3_600_000)'])
      .withBindMounts([{ source: volume, target: DATA }])
      .start();
    this.#started = await new WithSmallVolume(IMAGE)
      .withNodes(NODES.length)
      .withName(this.#network.name)
      .withNetworkMode(this.#network.name)
      .withEnvironment({ FENCEPOST_CLUSTER: 'attacked', FENCEPOST_DISK_FLOOR_BYTES: String(FLOOR_BYTES) })
      .withDroppedCapabilities('ALL')
      .start();
    for (const node of NODES) this.outside.push(await this.#network.proxyTo(node, 7101));
  }

  /** Runs a `docker` command on the containers of these nodes. */
  async dockerCommand(command: 'kill' | 'stop' | 'start' | 'pause' | 'unpause', ...nodes: string[]): Promise<void> {
    await docker(command, ...nodes.map((node) => this.#network.fullName(node)));
    if (command === 'start') await Promise.all(nodes.map((node) => this.#network.locate(node)));
  }

  /** Waits for a node's container to exit and returns the exit code. */
  async exitCode(node: string): Promise<number> {
    const container = this.#network.fullName(node);
    await until(`${node} to end`, async () => (await inspect(container, '.State.Status')) === 'exited');
    return Number(await inspect(container, '.State.ExitCode'));
  }

  /** Kills a node, empties its volume, and starts it again. */
  async restartEmpty(node: string): Promise<void> {
    await this.dockerCommand('kill', node);
    const script = `for (const name of fs.readdirSync('.')) fs.rmSync(name, { recursive: true })`;
    const volume = ['--volumes-from', this.#network.fullName(node), '--workdir', DATA];
    await docker('run', '--rm', '--network=none', ...volume, '--entrypoint=node', IMAGE, '--eval', script);
    await this.dockerCommand('start', node);
  }

  /** Fills the volume of {@link SMALL} from another container, until only `leftBytes` are free. */
  async fillVolume(leftBytes: number): Promise<void> {
    await this.#asNeighbour(`
      const { bavail, bsize } = fs.statfsSync('.');
      try { fs.appendFileSync('ballast', Buffer.alloc(bavail * bsize - ${leftBytes})); }
      catch (error) { if (error.code !== 'ENOSPC') throw error; }`);
  }

  /** Deletes the file that {@link fillVolume} wrote. */
  async freeVolume(): Promise<void> {
    await this.#asNeighbour(`fs.rmSync('ballast')`);
  }

  /** Runs a command line in a container of the network and returns its standard output. */
  exec(node: string, line: string): Promise<string> {
    return docker('exec', this.#network.fullName(node), ...line.split(' '));
  }

  /** Returns everything that a node's container has written to standard error since it was created. */
  log(node: string): string {
    return spawnSync('docker', ['logs', this.#network.fullName(node)], { encoding: 'utf8', maxBuffer: 2 ** 28 }).stderr;
  }

  /** Sends one call to one node. Returns undefined if the call fails or takes more than two seconds. */
  async ask<T extends Call>(node: string, call: T): Promise<Extract<Answer, { type: T['type'] }> | undefined> {
    const reply = await this.#channels.send(NODES.indexOf(node), call, 2_000);
    return reply.type === 'answer' ? (reply.answer as Extract<Answer, { type: T['type'] }>) : undefined;
  }

  /** Waits until a node's status satisfies `wanted`, and returns that status. */
  async untilStatus(
    node: string,
    what: string,
    wanted: (status: GetStatusAnswer) => boolean,
  ): Promise<GetStatusAnswer> {
    return this.#untilSeen([node], `${node}: ${what}`, (seen) => seen.find(wanted));
  }

  /** Waits until one of `among` is the leader and the rest follow it. Returns the leader's status. */
  untilLeader(among = NODES): Promise<GetStatusAnswer> {
    return this.#untilSeen(among, `a leader among ${among.join(', ')}`, (seen) =>
      seen.find(({ role, node }) => role === 'leader' && seen.every(({ leader }) => leader === node)),
    );
  }

  close(): void {
    this.#channels.close();
  }

  async #untilSeen(
    nodes: readonly string[],
    what: string,
    pick: (seen: GetStatusAnswer[]) => GetStatusAnswer | undefined,
  ): Promise<GetStatusAnswer> {
    let seen: GetStatusAnswer[] = [];
    const poll = async () => {
      const answers = await Promise.all(nodes.map((node) => this.ask(node, { type: 'getStatus' })));
      seen = answers.filter((status) => status !== undefined);
      return seen.length === nodes.length && pick(seen);
    };
    const diagnostics = (): string =>
      [JSON.stringify(seen), ...NODES.map((node) => this.log(node).slice(-2_000))].join('\n---\n');
    return until(what, poll, { more: diagnostics });
  }

  async #asNeighbour(script: string): Promise<void> {
    await docker('exec', '--workdir', DATA, this.#network.fullName('neighbour'), 'node', '--eval', script);
  }
}
