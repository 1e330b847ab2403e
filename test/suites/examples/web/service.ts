/** Replicas of one web example, with a cluster and a database of their own. All processes end with the test. */
import { randomUUID } from 'node:crypto';
import { onTestFinished } from 'vitest';
import { type Client, connect } from '../../../../src/client/index.js';
import { startTestCluster, type TestCluster } from '../../../../src/testing/cluster.js';
import { freePort } from '../../../../src/testing/processes/ports.js';
import type { Pool, PostgresServer } from '../../../support/third-party/postgres.js';
import { commandsIn, shell } from '../examples.js';
import { Worker } from '../worker.js';

export type Variables = Readonly<Record<string, string>>;

/** An example, with the commands that its README gives. */
export interface WebExample {
  readonly name: string;
  readonly build: string;
  readonly start: string;
  readonly test: string;
}

export const WEB_EXAMPLES = ['fastapi', 'nextjs', 'nethttp'].map((name): WebExample => {
  const [build = '', start = '', test = ''] = commandsIn(name);
  return { name, build, start, test };
});

export const TOOL_SETTINGS = { GOFLAGS: '-buildvcs=false', NEXT_TELEMETRY_DISABLED: '1' };

/** Returns the variables that lead to a database of `server`. */
export function variablesOf({ connection }: PostgresServer, database = 'postgres'): Variables {
  const { host, port, user } = connection;
  return { ...TOOL_SETTINGS, PGHOST: host, PGPORT: String(port), PGUSER: user, PGDATABASE: database };
}

export class Replica extends Worker {
  readonly #url: string;

  constructor(command: string, variables: Variables, port: number) {
    super(command, { ...variables, PORT: String(port) });
    this.#url = `http://127.0.0.1:${port}`;
  }

  async get(path: string): Promise<Response> {
    return fetch(this.#url + path);
  }

  /** Deposits with a new idempotency key, and returns the status. */
  async deposit(account: number, amount: number, limitMs?: number): Promise<number> {
    return (await this.depositWithKey(randomUUID(), account, amount, limitMs)).status;
  }

  /** Sends no header if `key` is undefined. */
  async depositWithKey(
    key: string | undefined,
    account: number,
    amount: number,
    limitMs = 120_000,
  ): Promise<{ status: number; body: string }> {
    const response = await fetch(`${this.#url}/accounts/${account}/deposits`, {
      method: 'POST',
      // uvicorn closes a connection after a 500 without saying so, which would reset the next request.
      headers: {
        connection: 'close',
        'content-type': 'application/json',
        ...(key !== undefined && { 'idempotency-key': key }),
      },
      body: JSON.stringify({ amount }),
      signal: AbortSignal.timeout(limitMs),
    });
    return { status: response.status, body: (await response.text()).trim() };
  }
}

export class Service {
  readonly cluster: TestCluster;
  readonly observer: Client;
  readonly #pool: Pool;
  readonly #command: string;
  readonly #variables: Variables;

  private constructor(command: string, cluster: TestCluster, pool: Pool, variables: Variables) {
    this.cluster = cluster;
    this.observer = connect({ endpoints: cluster.endpoints });
    this.#pool = pool;
    this.#command = command;
    this.#variables = {
      ...variables,
      FENCEPOST_ENDPOINTS: cluster.endpoints.join(),
    };
  }

  static async open({ start }: WebExample, server: PostgresServer, nodes: 1 | 3): Promise<Service> {
    const database = randomUUID();
    const variables = variablesOf(server, database);
    await shell(`web/create-database.sh ${database}`, variables);
    const cluster = await startTestCluster({ nodes });
    onTestFinished(() => cluster.stop());
    const service = new Service(start, cluster, server.pool({ database }), variables);
    onTestFinished(() => service.observer.close());
    return service;
  }

  /** Resolves when the replica serves. */
  async startReplica(variables: Variables = {}): Promise<Replica> {
    const replica = new Replica(this.#command, { ...this.#variables, ...variables }, await freePort());
    onTestFinished(() => replica.kill());
    await replica.until('a response', async () => (await replica.get('/accounts/1').catch(() => undefined))?.ok);
    return replica;
  }

  startTwoReplicas(): Promise<[Replica, Replica]> {
    return Promise.all([this.startReplica(), this.startReplica()]);
  }

  /** Returns the only value of a query. */
  async number(query: string): Promise<number> {
    const { rows } = await this.#pool.query<[unknown]>({ text: query, rowMode: 'array' });
    return Number(rows[0]?.[0]);
  }

  /** Returns a connection of the test's own, for a transaction. */
  async connect() {
    const connection = await this.#pool.connect();
    onTestFinished(() => {
      connection.release(true);
    });
    return connection;
  }

  balance(account: number): Promise<number> {
    return this.number(`select balance from account where id = ${account}`);
  }

  /** Starts the first deposit into an account, and waits until the replica has read the balance and begun its review. */
  async startReview(
    replica: Replica,
    account: number,
    amount: number,
    key: string = randomUUID(),
  ): Promise<{ status: Promise<number> }> {
    const status = replica.depositWithKey(key, account, amount).then((response) => response.status);
    // A test that fails meanwhile kills the replica.
    status.catch(() => undefined);
    const reviews = `select count(*) from pg_stat_activity
      where datname = current_database() and pid <> pg_backend_pid() and backend_type = 'client backend'
      having fencing.highest('account/${account}') > 0 and bool_and(state = 'idle' and state_change < now() - interval '0.3 s')`;
    await replica.until('the review', async () => (await this.number(reviews)) > 0);
    return { status };
  }
}
