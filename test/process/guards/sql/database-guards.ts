/**
 * The stale-holder scenario for the guards of database servers. It runs a node, the database and two worker
 * processes. The first worker is paused for longer than its TTL, either between its read and its write or inside an
 * open transaction. With the guard, the data stays correct. Without the guard, the same steps corrupt it.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { ProcessCluster, until } from '../../harness/cluster.js';

interface Report {
  readonly type: 'held' | 'pause' | 'done';
  readonly token?: string;
  readonly status?: string;
  readonly code?: string;
}

/** A worker process and the reports that it has printed. */
class Worker {
  readonly child: ChildProcess;
  readonly reports: Report[] = [];

  constructor(program: string, order: Readonly<Record<string, unknown>>) {
    const args = [join(import.meta.dirname, program), JSON.stringify(order)];
    this.child = spawn(process.execPath, args, { stdio: ['pipe', 'pipe', 'inherit'] });
    if (this.child.stdout === null) throw new Error('no output');
    createInterface({ input: this.child.stdout }).on('line', (line) => this.reports.push(JSON.parse(line) as Report));
  }

  async waitFor(type: Report['type']): Promise<Report> {
    await until(`${type}, after ${JSON.stringify(this.reports)}`, () => {
      if (this.child.exitCode !== null && !this.find(type)) throw new Error(`exited without reporting ${type}`);
      return this.find(type) !== undefined;
    });
    return this.find(type) ?? { type };
  }

  find(type: Report['type']): Report | undefined {
    return this.reports.find((each) => each.type === type);
  }

  go(): void {
    this.child.stdin?.write('go\n');
  }

  async end(): Promise<void> {
    if (this.child.exitCode !== null || this.child.signalCode !== null) return;
    const gone = once(this.child, 'exit');
    this.child.kill('SIGKILL');
    await gone;
  }
}

/** A database with the table `stock`. Its single row holds a quantity and the token of the last writer. */
export interface Stock extends AsyncDisposable {
  /** The worker's connection options. They must be serialisable as JSON. */
  readonly connection: object;
  /** Recreates the table, with a quantity of 10 and no last writer. */
  fill(): unknown;
  /** Reads the committed row. */
  read(): Promise<{ readonly qty: number; readonly by: string | null }>;
}

/**
 * Registers the scenario's tests for one kind of database. `worker` is the worker's program in this folder.
 * `lockTimeout` is the database's error code for a lock wait that timed out.
 */
export function describeStoppedWorker(worker: string, lockTimeout: string, start: () => Promise<Stock>): void {
  describe('a worker that is stopped for longer than its TTL', () => {
    let cluster: ProcessCluster;
    let stock: Stock;
    const workers: Worker[] = [];

    beforeAll(async () => {
      [cluster, stock] = await Promise.all([ProcessCluster.started({ nodes: 1 }), start()]);
    });
    afterAll(async () => {
      for (const each of workers) await each.end();
      await stock[Symbol.asyncDispose]();
      await cluster[Symbol.asyncDispose]();
    });
    beforeEach(async () => {
      for (const each of workers.splice(0)) await each.end();
      await stock.fill();
    });

    const started = (guard: string, pauseAt: string): Worker => {
      const endpoints = cluster.nodes.map(({ clientAddress }) => clientAddress);
      const one = new Worker(worker, { endpoints, connection: stock.connection, guard, pauseAt });
      workers.push(one);
      return one;
    };
    /**
     * Pauses the first worker at `pauseAt`. The second worker gets the lease when it expires and does its work. Then
     * the first worker resumes.
     */
    const paused = async (guard: string, pauseAt: string) => {
      const first = started(guard, pauseAt);
      await first.waitFor('pause');
      first.child.kill('SIGSTOP');
      const second = started(guard, 'never');
      const successor = await second.waitFor('done');
      const between = await stock.read();
      first.child.kill('SIGCONT');
      first.go();
      const late = await first.waitFor('done');
      const after = await stock.read();
      const tokens = { first: first.find('held')?.token, second: second.find('held')?.token };
      expect(BigInt(tokens.second ?? 0)).toBeGreaterThan(BigInt(tokens.first ?? 0));
      return { successor, late, between, after, tokens };
    };

    it.each(['fence', 'rows'])(
      'between its read and its write, %s: its write is stale, the successor’s stands',
      async (guard) => {
        const { successor, late, after, tokens } = await paused(guard, 'read');
        expect([successor.status, late.status]).toEqual(['applied', 'stale']);
        expect(after).toEqual({ qty: 9, by: tokens.second });
      },
    );

    it('between its read and its write, without a guard: it undoes what its successor did', async () => {
      const { successor, late, after, tokens } = await paused('none', 'read');
      expect([successor.status, late.status]).toEqual(['applied', 'applied']);
      // Two items were taken, but the quantity fell by only one. The last write has the lower token.
      expect(after).toEqual({ qty: 9, by: tokens.first });
    });

    it('inside an open transaction: the server ends it, and the successor gets in without any option set', async () => {
      const { successor, late, between, after, tokens } = await paused('fence', 'inside');
      expect([successor.status, late.status]).toEqual(['applied', 'thrown']);
      expect(between).toEqual({ qty: 9, by: tokens.second });
      expect(after).toEqual(between);
    });

    it('inside an open transaction, without a guard: the successor is kept out, and the stale write is committed', async () => {
      const { successor, late, between, after, tokens } = await paused('none', 'inside');
      expect(successor).toMatchObject({ status: 'thrown', code: lockTimeout });
      expect(between).toEqual({ qty: 10, by: null });
      expect([late.status, after]).toEqual(['applied', { qty: 9, by: tokens.first }]);
    });
  });
}
