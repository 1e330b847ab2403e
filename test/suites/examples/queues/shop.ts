import { randomUUID } from 'node:crypto';
import type { TestContext } from 'vitest';
import type { TestCluster } from '../../../../src/testing/cluster.js';
import { Child } from '../../../support/processes/child.js';
import type { Pool, PostgresServer } from '../../../support/third-party/postgres.js';
import { IOREDIS, type RedisConnection, RedisServer } from '../../../support/third-party/redis.js';
import { type Condition, until } from '../../../support/until.js';
import { FOLDER, shell } from '../examples.js';
import { Worker } from '../worker.js';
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
  readonly #example: QueueExample;
  readonly #pool: Pool;
  readonly #redis: RedisConnection;
  readonly #variables: Variables;
  readonly #started: Worker[] = [];

  private constructor(example: QueueExample, pool: Pool, redis: RedisConnection, variables: Variables) {
    this.#example = example;
    this.#pool = pool;
    this.#redis = redis;
    this.#variables = variables;
  }

  static async open(example: QueueExample, postgres: PostgresServer, context: TestContext): Promise<Shop> {
    const database = randomUUID();
    await postgres.pool().query(`create database "${database}"`);
    const server = await RedisServer.start(['--appendonly', 'no']);
    context.onTestFinished(() => server[Symbol.asyncDispose]());
    const { host, port, user } = postgres.connection;
    const REDIS_URL = `redis://127.0.0.1:${server.port}`;
    const variables = { PGHOST: host, PGPORT: String(port), PGUSER: user, PGDATABASE: database, REDIS_URL };
    await shell('psql -qf queues/schema.sql', variables);

    const redis = await IOREDIS.connect(server.port);
    const shop = new Shop(example, postgres.pool({ database }), redis, variables);
    context.onTestFinished(async () => {
      await Promise.all(shop.#started.map((worker) => worker.kill()));
      await redis[Symbol.asyncDispose]();
    });
    return shop;
  }

  /** Starts shell commands in a process group of their own. */
  start(commands: string, variables: Variables = {}): Worker {
    const started = new Worker(commands, { ...this.#variables, ...variables });
    this.#started.push(started);
    return started;
  }

  startWorker({ endpoints, apiEndpoints }: TestCluster): Worker {
    return this.start(this.#example.worker, {
      FENCEPOST_ENDPOINTS: endpoints.join(','),
      FENCEPOST_API_ENDPOINTS: apiEndpoints.join(','),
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
    return (await this.#pool.query<Payment>(query)).rows;
  }

  async untilApplied(count: number): Promise<void> {
    await this.#until(`${count} entries`, async () => {
      const { rowCount } = await this.#pool.query('select from entries offset $1 limit 1', [count - 1]);
      return rowCount === 1;
    });
  }

  /** Waits until the queue has no job left that it could deliver again, and no failed one. */
  async untilDrained(): Promise<void> {
    const { unfinishedKeys } = this.#example;
    await this.#until('an empty queue', async () => (await this.#redis.send('EXISTS', ...unfinishedKeys)) === 0);
  }

  async #until(what: string, condition: Condition<boolean>): Promise<void> {
    const more = (): string => this.#started.map(({ output }) => output.slice(-2_000)).join('\n');
    await until(what, condition, { limitMs: LIMIT_MS, everyMs: 200, more });
  }
}
