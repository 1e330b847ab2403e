/** The workers of one group, each with a real client, on a real replica in virtual time. */
import { once } from 'node:events';
import { type Client, createClient } from '../../../src/client/client.js';
import type { GroupOptions, Lease, ShardWork } from '../../../src/client/index.js';
import type { OpenWatch, WatchListener } from '../../../src/client/watch/channel.js';
import type { ClusterCall } from '../../support/cluster-node.js';
import { MemoryCluster } from '../../support/memory-cluster.js';
import { errorReply, FakeNet, FakeTime, REFUSED, successReply } from '../world.js';

export const TTL_MS = 3_000;
/** The clients and the cluster exchange their messages this often. */
const STEP_MS = 20;

/** One call of `group`. */
export interface TestWorker {
  readonly client: Client;
  readonly net: FakeNet;
  readonly quit: AbortController;
  /** The shards whose work is running. */
  readonly running: Map<number, Lease>;
  readonly errors: [message: string, shard: number | undefined][];
  readonly warnings: string[];
  /** While true, no call reaches the cluster, which cannot tell that from a crash. */
  offline: boolean;
  /** Ends the process: its connections break, and it releases nothing. */
  crash: () => void;
  /** `left`, or the error with which `group` rejected. */
  result?: unknown;
}

export const untilStop: ShardWork = (_shard, _lease, stop) => once(stop, 'abort');

export class Fleet {
  readonly cluster = new MemoryCluster({ nodes: 1 });
  readonly time = new FakeTime();
  readonly workers: TestWorker[] = [];
  /** Every start of work, oldest first. */
  readonly starts: { readonly shard: number; readonly token: bigint }[] = [];
  /** The open watches, each with the function that delivers its messages. */
  readonly watches = new Map<WatchListener, () => void>();
  readonly #deliveries = new Set<() => void>();
  readonly #options: GroupOptions;

  private constructor(options: GroupOptions) {
    this.#options = options;
  }

  /** Returns a settled group of `count` workers. */
  static async of(count: number, options: GroupOptions): Promise<Fleet> {
    const fleet = new Fleet(options);
    await fleet.cluster.untilLeader();
    for (let at = 0; at < count; at++) fleet.join();
    await fleet.run(1_000 + (options.rebalanceDelayMs ?? 0));
    return fleet;
  }

  /** How many shards each live worker runs, in the order of the calls of {@link join}. */
  get shardCounts(): number[] {
    return this.workers.filter((one) => one.result === undefined && !one.offline).map(({ running }) => running.size);
  }

  worker(at: number): TestWorker {
    const worker = this.workers[at];
    if (worker === undefined) throw new Error(`no worker ${at}`);
    return worker;
  }

  join(
    options: Readonly<Record<string, unknown>> = {},
    work = untilStop,
    { holder = `w${this.workers.length}`, create = createClient } = {},
  ): TestWorker {
    const net = new FakeNet();
    const warnings: string[] = [];
    const logger = { debug: () => undefined, warn: (line: string) => warnings.push(line) };
    const settings = { endpoints: ['n1:1'], holder, callTimeoutMs: 5_000, logger };
    const client = create(settings, this.time.runtime, { open: net.open, openWatch: this.#openWatch });
    const quit = new AbortController();
    const open = new Map<() => void, ClusterCall>();
    const crash = (): void => {
      worker.offline = true;
      for (const [deliver, call] of open) if (this.#deliveries.delete(deliver)) this.cluster.cancel(call);
      // Nothing reaches the cluster any more. The denial and the abort spare the test the dead worker's retries.
      net.respond = () => errorReply('PERMISSION_DENIED');
      quit.abort();
    };
    const worker: TestWorker = { client, net, quit, crash, running: new Map(), errors: [], warnings, offline: false };
    this.#connect(worker, open);
    const onError: GroupOptions['onError'] = (error, shard) => worker.errors.push([String(error), shard]);
    const recorded: ShardWork = async (shard, lease, stop) => {
      this.starts.push({ shard, token: lease.token });
      worker.running.set(shard, lease);
      try {
        await work(shard, lease, stop);
      } finally {
        worker.running.delete(shard);
      }
    };
    client.group('g', { ttlMs: TTL_MS, signal: quit.signal, onError, ...this.#options, ...options }, recorded).then(
      () => (worker.result = 'left'),
      (error: unknown) => (worker.result = error),
    );
    this.workers.push(worker);
    return worker;
  }

  /** Advances time, and returns the shards whose work started meanwhile, in ascending order. */
  async run(ms: number): Promise<number[]> {
    const before = this.starts.length;
    for (let passed = 0; passed < ms; passed += STEP_MS) {
      await this.cluster.run(STEP_MS);
      for (const deliver of [...this.#deliveries, ...this.watches.values()]) deliver();
      await this.time.run(STEP_MS);
    }
    return ascending(this.starts.slice(before).map(({ shard }) => shard));
  }

  #connect(worker: TestWorker, open: Map<() => void, ClusterCall>): void {
    worker.net.respond = ({ call, timeoutMs, reply }) => {
      if (worker.offline) return REFUSED;
      const sent = this.cluster.call('n1', call, timeoutMs);
      const deliver = (): void => {
        const { result } = sent;
        if (result === undefined) return;
        this.#deliveries.delete(deliver);
        if (result.type === 'answer') reply(successReply(result.answer, { revision: result.revision }));
        else reply(result.type === 'failure' ? { ...result, retryDelayMs: 0 } : REFUSED);
      };
      this.#deliveries.add(deliver);
      open.set(deliver, sent);
      return undefined;
    };
  }

  readonly #openWatch: OpenWatch = (_endpoint, { prefix, startRevision }, listener) => {
    const watch = this.cluster.watches.open('n1', prefix, startRevision);
    this.watches.set(listener, () => {
      for (const message of watch.messages.splice(0)) listener.message(message);
    });
    const close = (): void => {
      this.watches.delete(listener);
      this.cluster.watches.close(watch);
    };
    return { pause: () => undefined, resume: () => undefined, close };
  };
}

export function ascending(numbers: Iterable<number>): number[] {
  return [...numbers].sort((a, b) => a - b);
}
