/** Sets up and tears down the processes of a chaos run. */
import { cp, mkdir, mkdtemp, rm } from 'node:fs/promises';
import { appendFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { createRandom, nextUint32 } from '../../../src/base/random.js';
import { freePort } from '../../../src/testing/processes/ports.js';
import { ProcessCluster } from '../../support/processes/cluster.js';
import { until } from '../../support/until.js';
import type { ResourceConfig, WorkerConfig } from './child-config.js';
import { Program } from './children.js';
import { now } from './clock.js';
import type { Applied, ClientEvent } from './events.js';
import { Mesh } from './mesh.js';
import { Nodes } from './nodes.js';
import { SmallDisk } from './small-disk.js';
import { Tail } from './tail.js';

const WORKERS = 4;
const HOLDERS = 3;
const CALLERS = 3;
const SHARERS = 2;

/** The settings of a {@link Testbed}. */
export interface TestbedSettings {
  readonly seed: number;
  readonly nodes: number;
  /** The root directory of the package under test. */
  readonly package: string;
  /** The paths of the bundled child programs. */
  readonly programs: { readonly worker: string; readonly resource: string };
}

/** The nodes, network, clients and fenced resource of a chaos run. Their traces are in the directory `home`. */
export class Testbed {
  readonly home: string;
  readonly nodes: Nodes;
  readonly mesh: Mesh;
  readonly workers: readonly Program[];
  readonly resource: Program;
  readonly tail: Tail<ClientEvent | Applied>;
  /** The disk of the last node, or the reason why it could not be mounted. */
  readonly disk: SmallDisk | string;
  readonly #startedAt = now();
  readonly #killNow: () => void;

  private constructor(parts: Pick<Testbed, 'home' | 'nodes' | 'mesh' | 'workers' | 'resource' | 'tail' | 'disk'>) {
    this.home = parts.home;
    this.nodes = parts.nodes;
    this.mesh = parts.mesh;
    this.workers = parts.workers;
    this.resource = parts.resource;
    this.tail = parts.tail;
    this.disk = parts.disk;
    // No child process may outlive this process, even if it exits without calling `close`.
    this.#killNow = (): void => {
      for (const { child } of this.nodes.all) child?.kill('SIGKILL');
      for (const program of [...this.workers, this.resource]) program.signal('SIGKILL');
      if (typeof this.disk !== 'string') this.disk.unmount();
    };
    process.once('exit', this.#killNow);
  }

  /** Creates the directories, proxies and programs. It starts no process. */
  static async create(settings: TestbedSettings): Promise<Testbed> {
    const home = await mkdtemp(join(tmpdir(), `fencepost-chaos-${settings.seed}-`));
    // The routes are added below, once the nodes have their ports.
    const environment: Record<string, Record<string, string>> = {};
    const cluster = await ProcessCluster.create({
      nodes: settings.nodes,
      package: settings.package,
      environment,
    });
    const nodes = new Nodes(cluster, home);
    const names = Array.from({ length: WORKERS }, (_, at) => `w${at + 1}`);
    const mesh = await Mesh.between(cluster.nodes, names);
    const reroute = pathToFileURL(join(settings.package, 'test/suites/chaos/reroute.mjs'));
    for (const node of cluster.nodes) {
      const routes = JSON.stringify(mesh.routes(node, cluster.nodes));
      environment[node.name] = { NODE_OPTIONS: `--import=${reroute.href}`, CHAOS_ROUTES: routes };
    }
    const last = cluster.nodes.at(-1);
    if (last === undefined) throw new Error('a chaos run needs at least one node');
    const tail = new Tail<ClientEvent | Applied>(home);
    const port = await freePort();
    const random = createRandom(settings.seed);
    const workers: Program[] = [];
    for (const name of names) {
      const config = {
        name,
        endpoints: cluster.nodes.map((node) => mesh.address(name, node.name)),
        resource: `http://127.0.0.1:${port}`,
        package: settings.package,
        holders: HOLDERS,
        callers: CALLERS,
        sharers: SHARERS,
      };
      let starts = 0;
      const nextConfig = (): WorkerConfig => ({
        ...config,
        name: `${name}.${++starts}`,
        seed: nextUint32(random),
        eventLog: tail.open(name),
      });
      workers.push(new Program(name, settings.programs.worker, nextConfig, join(home, `${name}.log`)));
    }
    const store = join(home, 'resource');
    await mkdir(store);
    const nextConfig = (): ResourceConfig => ({
      host: '127.0.0.1',
      port,
      directory: store,
      eventLog: tail.open('resource'),
      package: settings.package,
    });
    const resource = new Program('resource', settings.programs.resource, nextConfig, join(home, 'resource.log'));
    return new Testbed({ home, nodes, mesh, workers, resource, tail, disk: SmallDisk.mount(last.dataDir) });
  }

  /** Starts all processes and waits for a leader. */
  async start(): Promise<void> {
    for (const node of this.nodes.all) this.nodes.start(node);
    await this.nodes.cluster.untilLeader();
    // A transport that evaded `reroute.mjs` would meet no network fault.
    const names = this.nodes.all.map(({ name }) => name);
    const proxies = this.mesh.proxies(names, names);
    await until('each node to dial its peers through the mesh', () => proxies.every(({ open }) => open > 0));
    await Promise.all([...this.workers, this.resource].map((program) => program.start()));
  }

  /** Appends a line with the elapsed time to `story.log`. */
  log(text: string): void {
    appendFileSync(join(this.home, 'story.log'), `${((now() - this.#startedAt) / 1_000).toFixed(3)} s  ${text}\n`);
  }

  /** Returns the violations of the nodes and child programs so far, such as unexpected exits. */
  violations(): string[] {
    return [...this.nodes.violations, ...[...this.workers, this.resource].flatMap((program) => program.violations)];
  }

  /** Ends every process. With `keep`, the traces and a copy of each data directory stay in `home`. */
  async close(keep: boolean): Promise<void> {
    await Promise.all([...this.workers, this.resource].map((program) => program.kill()));
    await this.nodes.kill(this.nodes.all);
    await this.mesh.close();
    this.tail.close();
    process.off('exit', this.#killNow);
    if (keep) {
      for (const { name, dataDir } of this.nodes.all) {
        await cp(dataDir, join(this.home, `${name}.data`), { recursive: true }).catch(() => undefined);
      }
    }
    if (typeof this.disk !== 'string') this.disk.unmount();
    await this.nodes.cluster[Symbol.asyncDispose]();
    if (!keep) await rm(this.home, { recursive: true, force: true });
  }
}
