import { randomInt } from 'node:crypto';
import { mkdtempSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { tmpdir, userInfo } from 'node:os';
import { join } from 'node:path';
import { type Counts, ChaosChecker } from '../../chaos/checker.js';
import type { ResourceConfig, WorkerConfig } from '../../chaos/child-config.js';
import { Program } from '../../chaos/children.js';
import { now } from '../../chaos/clock.js';
import type { Applied, ClientEvent } from '../../chaos/events.js';
import { Tail } from '../../chaos/tail.js';
import { bundle } from '../../../support/processes/ipc-child.js';
import { ROOT } from '../../../support/processes/package.js';
import { until } from '../../../support/until.js';
import type { ContainerCluster } from './cluster.js';
import { docker, inspect } from './engine.js';
import type { Network } from './network.js';

const WORKERS = ['inside', 'outside'];
/** The package's path in the image. */
const PACKAGE = '/opt/fencepost';
const RESOURCE_PORT = 8000;
const END_SECONDS = 120;

/**
 * Runs the workers, the fenced resource and the checker of the chaos suite against a container cluster. One worker runs
 * on the host. The other worker and the resource run in containers. All three read the monotonic clock of the same
 * kernel, so their events merge into one history.
 */
export class Load {
  /** The folder for event files and logs. The caller must delete it. */
  readonly home = mkdtempSync(join(tmpdir(), 'fencepost-containers-'));
  /** The resource's URL for programs on the host. Empty until {@link start} has run. */
  resource = '';
  readonly #network: Network;
  readonly #checker = new ChaosChecker();
  readonly #tail = new Tail<ClientEvent | Applied>(this.home);
  /** For each worker, the highest token that it was granted. */
  readonly #granted = new Map<string, number>();
  /** For each worker, the start time of its latest write that the resource applied. */
  readonly #wroteAt = new Map<string, number>();
  #programs: string | undefined;
  #outside: Program | undefined;

  constructor(network: Network) {
    this.#network = network;
  }

  get counts(): Counts {
    return this.#checker.counts;
  }

  async start(cluster: ContainerCluster): Promise<void> {
    const programs = await bundle('containers', 'suites/chaos/worker.ts', 'suites/chaos/resource.ts');
    this.#programs = programs;
    await this.#runInside('resource', programs, 'resource.mjs', {
      host: '0.0.0.0',
      port: RESOURCE_PORT,
      directory: join(this.home, 'resource'),
      eventLog: this.#tail.open('resource'),
      package: PACKAGE,
    });
    this.resource = `http://${await this.#network.proxyTo('resource', RESOURCE_PORT)}`;
    const common = (name: string) => ({
      name,
      seed: randomInt(2 ** 32),
      eventLog: this.#tail.open(name),
      holders: 4,
      callers: 3,
      sharers: 0,
    });
    await this.#runInside('inside', programs, 'worker.mjs', {
      ...common('inside'),
      endpoints: cluster.started.getNetworkEndpoints(),
      resource: `http://${this.#network.fullName('resource')}:${RESOURCE_PORT}`,
      package: PACKAGE,
    });
    const order = (): WorkerConfig => ({
      ...common('outside'),
      endpoints: cluster.outside,
      resource: this.resource,
      package: ROOT,
    });
    this.#outside = new Program('outside', join(programs, 'worker.mjs'), order, join(this.home, 'outside.log'));
    await this.#outside.start();
  }

  /** Waits until each worker has been granted a token above `revision`. */
  untilGrantedAbove(revision: number): Promise<void> {
    return this.#untilAbove(`each worker to get a token above ${revision}`, this.#granted, revision);
  }

  /** Waits until each worker has made a new write to the resource, under a lease from the client library. */
  untilWritten(): Promise<void> {
    return this.#untilAbove('each worker to write to the resource', this.#wroteAt, now());
  }

  /** Returns the violations found so far. */
  violations(): string[] {
    this.#read();
    // No domain is treated as finished yet. Searching its history would block this process and so the TCP proxies.
    this.#checker.check(-Infinity);
    return [...this.#checker.violations, ...(this.#outside?.violations ?? [])];
  }

  /** Lets the workers finish their operations, then checks the whole history of every domain. */
  async finish(): Promise<void> {
    const inside = this.#network.fullName('inside');
    await Promise.all([this.#outside?.end(END_SECONDS * 1_000), docker('stop', '-t', String(END_SECONDS), inside)]);
    const code = await inspect(inside, '.State.ExitCode');
    if (code !== '0') this.#checker.violations.add(`the worker in the container exited with ${code}`);
    this.#read();
    this.#checker.check(Infinity);
  }

  /** Stops the worker on the host. The containers are removed with their network. */
  async close(): Promise<void> {
    await this.#outside?.kill();
    this.#tail.close();
    if (this.#programs !== undefined) await rm(this.#programs, { recursive: true, force: true });
  }

  async #untilAbove(what: string, byWorker: ReadonlyMap<string, number>, least: number): Promise<void> {
    const reached = (): boolean => {
      this.#read();
      return WORKERS.every((worker) => (byWorker.get(worker) ?? 0) > least);
    };
    await until(what, reached, { more: () => JSON.stringify([...byWorker]) });
  }

  #read(): void {
    for (const event of this.#tail.read()) {
      this.#checker.add(event);
      if (event.type === 'wrote' && event.status === 'applied') raise(this.#wroteAt, event.handle, event.from);
      if (event.type === 'ended' && event.answer?.type === 'acquire' && event.answer.outcome.type === 'granted')
        raise(this.#granted, event.op, event.answer.outcome.lease.token);
    }
  }

  async #runInside(name: string, programs: string, file: string, order: WorkerConfig | ResourceConfig): Promise<void> {
    // Three directories below the package, the bundle resolves the image's packages and proto files.
    const target = `${PACKAGE}/node_modules/.cache/programs`;
    const container = this.#network.container(name);
    await container
      .withUser(String(userInfo().uid))
      .withBindMounts([
        { source: programs, target, mode: 'ro' },
        { source: this.home, target: this.home },
      ])
      // The container cannot detect that its test was killed, so it exits by itself after an hour.
      .withEntrypoint(['node', '--import', 'data:text/javascript,setTimeout(process.exit,3600000,1)'])
      .withCommand([`${target}/${file}`, JSON.stringify(order)])
      .start();
  }
}

/** Raises a worker's entry to at least `value`. `id` starts with the worker's name and a slash. */
function raise(byWorker: Map<string, number>, id: string, value: number): void {
  const [worker = ''] = id.split('/');
  byWorker.set(worker, Math.max(byWorker.get(worker) ?? 0, value));
}
