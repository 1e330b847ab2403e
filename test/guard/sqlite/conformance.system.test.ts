/** Runs the conformance kit. Each operation has a thread with its own connection, to mimic several processes. */
import { mkdtemp, rm } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { Worker } from 'node:worker_threads';
import { describe, it } from 'vitest';
import { serializable } from '../../../src/base/json.js';
import type { Between, GuardedStore, GuardSubject } from '../../../src/guard/conformance/index.js';
import { Mutex } from '../../../src/guard/core/mutex.js';
import type { FencedLease, Outcome } from '../../../src/guard/core/types.js';
import { sqliteFence } from '../../../src/guard/sqlite/index.js';
import { SQLITE, type SqliteConnection, type SqliteDriver } from '../../support/third-party/sqlite.js';
import { outcomeOfSync } from '../outcomes.js';
import { builtModule, killMidOperation } from '../killed.js';
import { describeConformance } from '../suite.js';

const NOTHING: Between = () => Promise.resolve();
const GUARD = builtModule('guard/sqlite/index.js');

interface Task {
  readonly type: 'open' | 'write';
  readonly leases: readonly FencedLease[];
  readonly item?: string;
  readonly value?: string | undefined;
}

type News =
  | { readonly type: 'between' }
  | { readonly type: 'ended'; readonly outcome: Outcome<undefined> }
  | { readonly type: 'failed'; readonly error: Error };

/** A worker thread that runs `thread.js`. */
class Thread {
  readonly #worker: Worker;
  /** Makes an operation wait while another one uses the thread. */
  readonly #mutex = new Mutex();
  #waiting = 0;

  constructor(driver: string, file: string) {
    this.#worker = new Worker(resolve('test/guard/sqlite/thread.js'), {
      workerData: { guard: GUARD, driver, file },
    });
  }

  get busy(): boolean {
    return this.#waiting > 0;
  }

  run(task: Task, between: Between): Promise<Outcome<undefined>> {
    this.#waiting++;
    return this.#mutex.run(() => this.#run(task, between)).finally(() => this.#waiting--);
  }

  #run(task: Task, between: Between): Promise<Outcome<undefined>> {
    const gate = between === NOTHING ? undefined : new Int32Array(new SharedArrayBuffer(4));
    const open = (how: 1 | 2): void => {
      if (gate === undefined) return;
      Atomics.store(gate, 0, how);
      Atomics.notify(gate, 0);
    };
    return new Promise<Outcome<undefined>>((done, fail) => {
      this.#worker.once('error', fail);
      const hear = (update: News): void => {
        if (update.type === 'between') {
          between().then(
            () => {
              open(1);
            },
            () => {
              open(2);
            },
          );
          return;
        }
        this.#worker.off('message', hear);
        this.#worker.off('error', fail);
        // The copy between threads drops `toJSON`. `guard.system.test.ts` checks the guard's own outcome.
        if (update.type === 'ended') done(serializable(update.outcome));
        else fail(update.error);
      };
      this.#worker.on('message', hear);
      this.#worker.postMessage({ ...task, gate });
    });
  }

  async close(): Promise<void> {
    const gone = new Promise((done) => this.#worker.once('exit', done));
    this.#worker.postMessage('close');
    await gone;
  }
}

class SqliteStore implements GuardedStore {
  readonly maxJump = 631_152_000_000_000n;
  readonly #directory: string;
  readonly #file: string;
  readonly #driver: string;
  readonly #connect: () => SqliteConnection;
  #db: SqliteConnection;
  #threads: Thread[] = [];

  private constructor(directory: string, driver: string, open: (file: string) => SqliteConnection) {
    this.#directory = directory;
    this.#file = join(directory, 'data.db');
    this.#driver = driver;
    this.#connect = () => {
      const db = open(this.#file);
      db.exec('pragma journal_mode = wal');
      db.exec('pragma synchronous = full');
      return db;
    };
    this.#db = this.#connect();
    this.#db.exec('create table rows (domain text, item text, value text, primary key (domain, item))');
  }

  static async create(driver: string, open: (file: string) => SqliteConnection): Promise<SqliteStore> {
    return new SqliteStore(await mkdtemp(join(tmpdir(), 'fencepost-conformance-')), driver, open);
  }

  open(lease: FencedLease): Promise<Outcome<undefined>> {
    return this.#idle().run({ type: 'open', leases: [lease] }, NOTHING);
  }

  write(lease: FencedLease, item: string, value: string, between: Between): Promise<Outcome<undefined>> {
    return this.#idle().run({ type: 'write', leases: [lease], item, value }, between);
  }

  read(domain: string, item: string): Promise<string | undefined> {
    const row = this.#db.prepare('select value from rows where domain = ? and item = ?').get(domain, item);
    return Promise.resolve((row as { readonly value: string } | undefined)?.value);
  }

  async close(): Promise<void> {
    await this.#disconnect();
    await rm(this.#directory, { recursive: true, force: true });
  }

  remove(lease: FencedLease, item: string): Promise<Outcome<undefined>> {
    return this.#idle().run({ type: 'write', leases: [lease], item }, NOTHING);
  }

  writeAll(leases: readonly FencedLease[], item: string, value: string): Promise<Outcome<undefined>> {
    return this.#idle().run({ type: 'write', leases, item, value }, NOTHING);
  }

  async writeAndCrash(lease: FencedLease, item: string, value: string): Promise<void> {
    const script = `
      import { writeSync } from 'node:fs';
      import { createRequire } from 'node:module';
      import { sqliteFence } from '${GUARD}';
      const [driver, file, lease, item, value] = process.argv.slice(1);
      const loaded = createRequire(file)(driver);
      const db = new (loaded.DatabaseSync ?? loaded)(file);
      db.exec('pragma synchronous = full');
      const { token, ...rest } = JSON.parse(lease);
      sqliteFence(db).fenced({ ...rest, token: BigInt(token) }, (tx) => {
        tx.prepare('update rows set value = ? where domain = ? and item = ?').run(value, rest.domain, item);
        writeSync(1, 'checked');
        Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
      });`;
    const text = JSON.stringify({ ...lease, token: lease.token.toString() });
    await killMidOperation(script, this.#driver, this.#file, text, item, value);
  }

  /** Commits the transaction and then fails the call. This is the in-process equivalent of a lost response. */
  writeLosingResponse(lease: FencedLease, item: string, value: string): Promise<Outcome<unknown>> {
    const db = this.#db;
    let hasWritten = false;
    const losing = {
      prepare: (sql: string) => db.prepare(sql),
      exec(sql: string): void {
        db.exec(sql);
        if (hasWritten && sql === 'commit') throw new Error('the answer is lost');
      },
    };
    return new Promise((done) => {
      done(
        outcomeOfSync(() =>
          sqliteFence(losing).fenced(lease, (tx) => {
            tx.prepare('update rows set value = ? where domain = ? and item = ?').run(value, lease.domain, item);
            hasWritten = true;
            return null;
          }),
        ),
      );
    });
  }

  async restart(): Promise<void> {
    await this.#disconnect();
    this.#db = this.#connect();
  }

  /** Vacuums the database, which is when SQLite drops obsolete data. */
  age(): Promise<void> {
    this.#db.exec('vacuum');
    return Promise.resolve();
  }

  reset(lease: FencedLease): Promise<void> {
    sqliteFence(this.#db).reset(lease);
    // A guard that remembers a higher token would report a fence that has moved back, so the holders restart.
    return this.restart();
  }

  allowIssuer(domain: string, cluster: string): Promise<void> {
    sqliteFence(this.#db).allowIssuer(domain, cluster);
    return Promise.resolve();
  }

  #idle(): Thread {
    const idle = this.#threads.find(({ busy }) => !busy) ?? new Thread(this.#driver, this.#file);
    if (!this.#threads.includes(idle)) this.#threads.push(idle);
    return idle;
  }

  async #disconnect(): Promise<void> {
    await Promise.all(this.#threads.splice(0).map((thread) => thread.close()));
    this.#db.close();
  }
}

function subjectOf(driver: string, open: (file: string) => SqliteConnection): GuardSubject {
  return {
    name: 'SQLite',
    create: () => SqliteStore.create(driver, open),
    skips: { 'write without a lease': 'the guard cannot see writes that bypass it' },
  };
}

/** Returns a specifier that `require` resolves from any directory. */
function pathOf({ name }: SqliteDriver): string {
  return name === 'node:sqlite' ? name : createRequire(resolve('test/support/third-party/package.json')).resolve(name);
}

describe.each(SQLITE)('$name', (driver) => {
  const { open } = driver;
  if (open === undefined) it.skip('passes the conformance kit');
  else describeConformance(subjectOf(pathOf(driver), open));
});
