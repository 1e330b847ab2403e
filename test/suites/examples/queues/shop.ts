import { setTimeout as sleep } from 'node:timers/promises';
import type { TestContext } from 'vitest';
import type { TestCluster } from '../../../../src/testing/cluster.js';
import { Child } from '../../../support/processes/child.js';
import { IOREDIS, RedisServer } from '../../../support/third-party/redis.js';
import { type Condition, until } from '../../../support/until.js';
import { FOLDER, shell } from '../examples.js';
import { postgres } from '../postgres.js';
import { Worker } from '../worker.js';
import { Database } from './database.js';
import type { QueueExample } from './examples.js';

/** Celery and asynq take minutes to redeliver the jobs of a dead worker. */
const LIMIT_MS = 480_000;

export interface Payment {
  readonly id: string;
  readonly account: string;
  readonly amount: number;
}

type Variables = Readonly<Record<string, string>>;

/** One example with a database, a Redis and workers of its own. All processes end with the test. */
export class Shop {
  readonly database: Database;
  readonly #example: QueueExample;
  readonly #redis: RedisServer;
  readonly #variables: Variables;
  readonly #started: Worker[] = [];

  private constructor(example: QueueExample, database: Database, redis: RedisServer) {
    this.database = database;
    this.#example = example;
    this.#redis = redis;
    this.#variables = { ...database.variables, REDIS_URL: `redis://127.0.0.1:${redis.port}` };
  }

  static async open(example: QueueExample, context: TestContext): Promise<Shop> {
    if (postgres === undefined) throw new Error('no PostgreSQL');
    const database = await Database.start(postgres);
    context.onTestFinished(() => database[Symbol.asyncDispose]());
    // Redis writes its log before it replies, so a killed process loses nothing even without a sync.
    const redis = await RedisServer.start(['--appendfsync', 'no']);
    context.onTestFinished(() => redis[Symbol.asyncDispose]());

    const shop = new Shop(example, database, redis);
    await shell('psql -qf queues/schema.sql', shop.#variables);
    context.onTestFinished(async () => {
      await Promise.all(shop.#started.map((worker) => worker.kill()));
    });
    return shop;
  }

  async restartRedis(downMs: number): Promise<void> {
    await this.#redis.kill();
    await sleep(downMs);
    await this.#redis.run();
  }

  /** Takes the next job out of Celery's queue, as a worker does that is killed at that moment. */
  async loseCeleryMessage(): Promise<void> {
    await using redis = await IOREDIS.connect(this.#redis.port);
    await redis.send('RPOP', 'celery');
  }

  /** Starts shell commands in a process group of their own. */
  start(commands: string, variables: Variables = {}): Worker {
    const started = new Worker(commands, { ...this.#variables, ...variables });
    this.#started.push(started);
    return started;
  }

  startWorker({ endpoints }: TestCluster): Worker {
    return this.start(this.#example.worker, {
      FENCEPOST_ENDPOINTS: endpoints.join(','),
    });
  }

  async enqueue(payments: readonly Payment[]): Promise<void> {
    const env = { ...process.env, ...this.#variables };
    const producer = new Child('bash', ['-c', this.#example.enqueue], { cwd: FOLDER, env, stdio: 'pipe' });
    producer.process.stdin?.end(payments.map((payment) => `${JSON.stringify(payment)}\n`).join(''));
    await producer.success();
  }

  /** Returns one payment for each entry in the database. */
  async applied(): Promise<Payment[]> {
    const query = "select payment as id, split_part(domain, '/', 2) as account, amount from entries";
    return (await this.database.pool.query<Payment>(query)).rows;
  }

  async untilApplied(count: number): Promise<void> {
    await this.#until(`${count} entries`, async () => {
      const { rowCount } = await this.database.pool.query('select from entries offset $1 limit 1', [count - 1]);
      return rowCount === 1;
    });
  }

  /** Waits until the queue has no job left that it could deliver again, and no failed one. */
  async untilDrained(): Promise<void> {
    const { unfinishedKeys } = this.#example;
    await using redis = await IOREDIS.connect(this.#redis.port);
    await this.#until('an empty queue', async () => (await redis.send('EXISTS', ...unfinishedKeys)) === 0);
  }

  async #until(what: string, condition: Condition<boolean>): Promise<void> {
    const more = (): string => this.#started.map(({ output }) => output.slice(-2_000)).join('\n');
    await until(what, condition, { limitMs: LIMIT_MS, everyMs: 200, more });
  }
}
