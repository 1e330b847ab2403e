/**
 * The stale-holder scenario for the guards of database servers. It runs a node, the database and two worker
 * processes. The first worker is paused for longer than its TTL, either between its read and its write or inside an
 * open transaction. With the guard, the data stays correct. Without the guard, the same steps corrupt it.
 */
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { endWithTest } from '../../../support/cleanup.js';
import { ProcessCluster } from '../../../support/processes/cluster.js';
import { IpcChild } from '../../../support/processes/ipc-child.js';

type Report =
  | { readonly type: 'held'; readonly token: string }
  | { readonly type: 'pause' }
  | { readonly type: 'done'; readonly status: string; readonly code?: string };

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

    beforeAll(async () => {
      [cluster, stock] = await Promise.all([ProcessCluster.started({ nodes: 1 }), start()]);
    });
    afterAll(async () => {
      await stock[Symbol.asyncDispose]();
      await cluster[Symbol.asyncDispose]();
    });
    beforeEach(async () => {
      await stock.fill();
    });

    const started = (guard: string, pauseAt: string): IpcChild<Report, { readonly type: 'go' }> => {
      const config = { endpoints: cluster.endpoints, connection: stock.connection, guard, pauseAt };
      return endWithTest(new IpcChild(join(import.meta.dirname, worker), config));
    };
    /**
     * Pauses the first worker at `pauseAt`. The second worker gets the lease when it expires and does its work. Then
     * the first worker resumes.
     */
    const paused = async (guard: string, pauseAt: string) => {
      const first = started(guard, pauseAt);
      await first.next('pause');
      first.signal('SIGSTOP');
      const second = started(guard, 'never');
      const successor = await second.next('done');
      const between = await stock.read();
      first.signal('SIGCONT');
      first.tell({ type: 'go' });
      const late = await first.next('done');
      const after = await stock.read();
      const tokens = { first: (await first.next('held')).token, second: (await second.next('held')).token };
      expect(BigInt(tokens.second)).toBeGreaterThan(BigInt(tokens.first));
      return { successor, late, between, after, tokens };
    };

    for (const guard of ['fenced', 'rows'])
      it(`between its read and its write, ${guard}: its write is stale, the successor’s stands`, async () => {
        const { successor, late, after, tokens } = await paused(guard, 'read');
        expect([successor.status, late.status]).toEqual(['applied', 'stale']);
        expect(after).toEqual({ qty: 9, by: tokens.second });
      });

    it('between its read and its write, without a guard: it undoes what its successor did', async () => {
      const { successor, late, after, tokens } = await paused('none', 'read');
      expect([successor.status, late.status]).toEqual(['applied', 'applied']);
      // Two items were taken, but the quantity fell by only one. The last write has the lower token.
      expect(after).toEqual({ qty: 9, by: tokens.first });
    });

    it(
      'inside an open transaction of fenced: the server ends it, and the successor gets in without any option set',
      { tags: ['full'] },
      async () => {
        const { successor, late, between, after, tokens } = await paused('fenced', 'inside');
        expect([successor.status, late.status]).toEqual(['applied', 'thrown']);
        expect(between).toEqual({ qty: 9, by: tokens.second });
        expect(after).toEqual(between);
      },
    );

    it(
      'inside an open transaction, without a guard: the successor is kept out, and the stale write is committed',
      { tags: ['full'] },
      async () => {
        const { successor, late, between, after, tokens } = await paused('none', 'inside');
        expect(successor).toMatchObject({ status: 'thrown', code: lockTimeout });
        expect(between).toEqual({ qty: 10, by: null });
        expect([late.status, after]).toEqual(['applied', { qty: 9, by: tokens.first }]);
      },
    );
  });
}
