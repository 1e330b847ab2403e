/**
 * The workers, the fenced resource and the judge of the chaos suite: one worker is a process of the machine, the other
 * and the resource are in containers. All read the monotone clock of one kernel, so their notes make one history.
 */
import { randomInt } from 'node:crypto';
import { mkdtempSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { tmpdir, userInfo } from 'node:os';
import { join } from 'node:path';
import { Program } from '../chaos/children.js';
import { now } from '../chaos/clock.js';
import type { Applied, ClientEvent } from '../chaos/events.js';
import { type Counts, Judge } from '../chaos/judge.js';
import type { ResourceOrder, WorkerOrder } from '../chaos/orders.js';
import { Tail } from '../chaos/tail.js';
import { until } from '../process/cluster.js';
import { bundle } from '../process/talking-child.js';
import type { ContainerCluster } from './cluster.js';
import { docker, inspect, ROOT } from './engine.js';
import type { Network } from './network.js';

const WORKERS = ['inside', 'outside'];
/** Where the image has the package. */
const PACKAGE = '/opt/fencepost';
const RESOURCE_PORT = 8000;
const END_SECONDS = 120;

/** See the head of the file. */
export class Load {
  /** The folder of notebooks and logs; whoever made the load deletes it. */
  readonly home = mkdtempSync(join(tmpdir(), 'fencepost-containers-'));
  /** URL of the resource for programs of the machine, from {@link start} on. */
  resource = '';
  readonly #network: Network;
  readonly #judge = new Judge();
  readonly #tail = new Tail<ClientEvent | Applied>(this.home);
  /** By worker, the greatest token that it was granted. */
  readonly #granted = new Map<string, number>();
  /** By worker, when its last write that the resource applied began. */
  readonly #wroteAt = new Map<string, number>();
  #programs: string | undefined;
  #outside: Program | undefined;

  constructor(network: Network) {
    this.#network = network;
  }

  get counts(): Counts {
    return this.#judge.counts;
  }

  async start(cluster: ContainerCluster): Promise<void> {
    const programs = await bundle('containers', 'chaos/worker.ts', 'chaos/resource.ts');
    this.#programs = programs;
    await this.#runInside('resource', programs, 'resource.mjs', {
      host: '0.0.0.0',
      port: RESOURCE_PORT,
      directory: join(this.home, 'resource'),
      notebook: this.#tail.open('resource'),
      package: PACKAGE,
    });
    this.resource = `http://${await this.#network.entrance('resource', RESOURCE_PORT)}`;
    const common = (name: string) => ({
      name,
      seed: randomInt(2 ** 32),
      notebook: this.#tail.open(name),
      holders: 4,
      callers: 3,
    });
    await this.#runInside('inside', programs, 'worker.mjs', {
      ...common('inside'),
      endpoints: cluster.inside,
      resource: `http://${this.#network.full('resource')}:${RESOURCE_PORT}`,
      package: PACKAGE,
    });
    const order = (): WorkerOrder => ({
      ...common('outside'),
      endpoints: cluster.outside,
      resource: this.resource,
      package: ROOT,
    });
    this.#outside = new Program('outside', join(programs, 'worker.mjs'), order, join(this.home, 'outside.log'));
    await this.#outside.start();
  }

  /** Waits until each worker was granted a token above a revision. */
  untilGrantedAbove(revision: number): Promise<void> {
    return this.#untilAbove(`each worker to get a token above ${revision}`, this.#granted, revision);
  }

  /** Waits until each worker has written to the resource once more, under a lease of the client library. */
  untilWritten(): Promise<void> {
    return this.#untilAbove('each worker to write to the resource', this.#wroteAt, now());
  }

  /** What must not be, of all that has happened so far. */
  violations(): string[] {
    this.#read();
    // No domain counts as over before the end: the search of its history would hold the entrances up.
    this.#judge.look(-Infinity);
    return [...this.#judge.violations, ...(this.#outside?.violations ?? [])];
  }

  /** Lets the workers end what they do, and judges the history of every domain as a whole. */
  async finish(): Promise<void> {
    const inside = this.#network.full('inside');
    await Promise.all([this.#outside?.end(END_SECONDS * 1_000), docker('stop', '-t', String(END_SECONDS), inside)]);
    const code = await inspect(inside, '.State.ExitCode');
    if (code !== '0') this.#judge.violations.add(`the worker inside ended with ${code}`);
    this.#read();
    this.#judge.look(Infinity);
  }

  /** Ends what runs outside; the containers end with their network. */
  async close(): Promise<void> {
    await this.#outside?.kill();
    this.#tail.close();
    if (this.#programs !== undefined) await rm(this.#programs, { recursive: true, force: true });
  }

  #untilAbove(what: string, byWorker: ReadonlyMap<string, number>, least: number): Promise<void> {
    const reached = (): boolean => {
      this.#read();
      return WORKERS.every((worker) => (byWorker.get(worker) ?? 0) > least);
    };
    return until(what, reached, undefined, () => JSON.stringify([...byWorker]));
  }

  #read(): void {
    for (const event of this.#tail.read()) {
      this.#judge.add(event);
      if (event.type === 'wrote' && event.status === 'applied') raise(this.#wroteAt, event.handle, event.from);
      if (event.type === 'ended' && event.answer?.type === 'acquire' && event.answer.outcome.type === 'granted')
        raise(this.#granted, event.op, event.answer.outcome.lease.token);
    }
  }

  async #runInside(name: string, programs: string, file: string, order: WorkerOrder | ResourceOrder): Promise<void> {
    // From there the bundle finds the packages and the proto files of the image.
    const target = `${PACKAGE}/node_modules/.programs`;
    const container = this.#network.container(name);
    await container
      .withUser(String(userInfo().uid))
      .withBindMounts([
        { source: programs, target, mode: 'ro' },
        { source: this.home, target: this.home },
      ])
      // It cannot tell when its test was killed, so it ends by itself after an hour.
      .withEntrypoint(['node', '--import', 'data:text/javascript,setTimeout(process.exit,3600000,1)'])
      .withCommand([`${target}/${file}`, JSON.stringify(order)])
      .start();
  }
}

/** `id` begins with the name of its worker. */
function raise(byWorker: Map<string, number>, id: string, value: number): void {
  const [worker = ''] = id.split('/');
  byWorker.set(worker, Math.max(byWorker.get(worker) ?? 0, value));
}
