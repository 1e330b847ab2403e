/** The seeded application: a database that an earlier release has set up, and workers that never stop. */
import { setTimeout as sleep } from 'node:timers/promises';
import { FOLDER } from '../../../cli/fence/support.js';
import type { Child } from '../../../support/processes/child.js';
import { fencepost } from '../../../support/processes/package.js';
import { until } from '../../../support/until.js';
import type { Build } from '../build.js';
import { type Database, DEPLOY_FLAGS, type Guard, type Product, PROTECTED, SHOP } from './database.js';
import { SHOP_LEASE, type Totals, Worker } from './worker.js';

const WORKERS = 4;
/** The operations that each worker runs in each stage, at least. */
const STAGE_STEPS = 30;
/** Leaves the commands and the replica some CPU time. */
const PAUSE_MS = 3;

export interface Step {
  readonly operation: string;
  readonly outcome: string;
  /** The stage in which the operation began. */
  readonly stage: string;
}

/** Starts a release's `fence migrate`, by default as every deploy runs it. */
export function migrate({ root }: Build, { address }: Pick<Database, 'address'>, flags = DEPLOY_FLAGS): Child {
  return fencepost(['fence', 'migrate', ...flags, '--at', address], { root, cwd: FOLDER });
}

export class Application {
  readonly database: Database;
  readonly #workers: { readonly worker: Worker; readonly steps: Step[] }[];
  #guards: readonly Guard[];
  #stage = 'before';
  #isStopping = false;
  #running: Promise<unknown> | undefined;

  private constructor(database: Database, workers: readonly Worker[], guard: Guard) {
    this.database = database;
    this.#workers = workers.map((worker) => ({ worker, steps: [] }));
    this.#guards = [guard];
  }

  static async install(product: Product, name: string, release: Build, seed: number): Promise<Application> {
    const database = await product.create(name);
    const workers = Array.from({ length: WORKERS }, (_, index) => new Worker(product, database, seed, index));
    const rows = workers.map(({ id, domain }) => `(${id}, '${domain}')`).join(', ');
    for (const table of [...PROTECTED, ...product.observed]) {
      for (const statement of product.definitionOf(table)) await database.asOwner(statement);
      await database.asOwner(`insert into ${table} (id, domain) values ${rows}`);
      await database.asOwner(`grant select, insert, update, delete on ${table} to app`);
    }
    await migrate(release, database).success();
    for (const [at, table] of product.observed.entries()) {
      const by = at === 0 ? "domain_column => 'domain'" : `domain => '${SHOP}'`;
      await database.asOwner(`select fencing.protect('${table}', ${by}, mode => 'observe')`);
    }
    const guard = database.guardOf(release);
    await guard.fenced([SHOP_LEASE], () => Promise.resolve());
    return new Application(database, workers, guard);
  }

  /** The steps of each worker so far. */
  get steps(): readonly (readonly Step[])[] {
    return this.#workers.map(({ steps }) => steps);
  }

  /** Starts the workers. They run until {@link stop}. */
  start(): void {
    this.#running = this.#run(() => !this.#isStopping, PAUSE_MS);
  }

  /** Runs as many operations in each worker as another run has. */
  async repeat(other: Application): Promise<void> {
    await this.#run((index, done) => done < (other.steps[index]?.length ?? 0), 0);
  }

  /** Begins a stage, in which the workers share the guards of these builds. Resolves when each has done some work. */
  async enter(stage: string, builds: readonly Build[]): Promise<void> {
    this.#stage = stage;
    this.#guards = builds.map((build) => this.database.guardOf(build));
    const isDone = (steps: readonly Step[]) => steps.at(-STAGE_STEPS)?.stage === stage;
    await until(`the workers in the stage "${stage}"`, () => this.steps.every(isDone));
  }

  async stop(): Promise<void> {
    this.#isStopping = true;
    await this.#running;
  }

  /** Returns the totals of each table and domain: as stored, and as the committed operations imply. */
  async totals(): Promise<{ stored: Record<string, Totals>; expected: Record<string, Totals> }> {
    const stored: Record<string, Totals> = {};
    const expected: Record<string, Totals> = {};
    for (const { worker } of this.#workers) {
      for (const [table, totals] of worker.expected) {
        const sql = `select count(*) as n, sum(balance) as balance from ${table} where domain = ?`;
        const [row] = (await this.database.query(sql, [worker.domain])).rows;
        stored[`${table} ${worker.domain}`] = { rows: Number(row?.['n']), balance: Number(row?.['balance']) };
        expected[`${table} ${worker.domain}`] = totals;
      }
    }
    return { stored, expected };
  }

  async #run(goesOn: (index: number, done: number) => boolean, pauseMs: number): Promise<void> {
    const loops = this.#workers.map(async ({ worker, steps }, index) => {
      while (goesOn(index, steps.length)) {
        const stage = this.#stage;
        const guard = this.#guards[index % this.#guards.length];
        if (guard === undefined) throw new Error(`the stage "${stage}" has no build`);
        steps.push({ ...(await worker.step(guard)), stage });
        if (pauseMs > 0) await sleep(pauseMs);
      }
    });
    await Promise.all(loops);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop();
    await this.database[Symbol.asyncDispose]();
  }
}
