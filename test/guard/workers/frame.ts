/**
 * The stale-holder scenario, shared by all resources. A worker reads, is paused past its TTL, and writes when it
 * resumes. Meanwhile its successor has read and written. With the guard, the late write is rejected. Without the guard,
 * the successor's write is lost.
 */
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { freePort } from '../../../src/testing/processes/ports.js';
import { Program } from '../../suites/chaos/children.js';
import { until } from '../../support/until.js';
import { ProcessCluster } from '../../support/processes/cluster.js';
import { bundle, IpcChild } from '../../support/processes/ipc-child.js';
import { ROOT } from '../../support/processes/package.js';
import type { RunningResource } from './resource.js';
import type { ServerConfig } from './store-server-child.js';
import type { StoreKind } from './stores.js';
import type { WorkerReport, WorkerConfig, WorkerTask } from './worker-child.js';

const TTL_MS = 3_000;
const WAIT_MS = 60_000;

/** What a test needs to start its resource. */
export interface Stage {
  /** The folder of the bundled programs. */
  readonly programs: string;
  /** A scratch folder, deleted after the tests. */
  readonly home: string;
}

/** Registers the tests for one resource. `start` must start a new, empty resource on each call. */
export function describeStaleHolder(name: string, start: (stage: Stage) => Promise<RunningResource>): void {
  describe(`${name}: a worker that is paused past its TTL between a read and a write`, () => {
    let cluster: ProcessCluster;
    let programs: string;
    let home: string;
    beforeAll(async () => {
      [cluster, programs, home] = await Promise.all([
        ProcessCluster.started({ nodes: 1 }),
        bundle('guards', 'guard/workers/worker-child.ts', 'guard/workers/store-server-child.ts'),
        mkdtemp(join(tmpdir(), 'fencepost-guards-')),
      ]);
    });
    afterAll(async () => {
      await cluster[Symbol.asyncDispose]();
      await rm(programs, { recursive: true, force: true });
      await rm(home, { recursive: true, force: true });
    });

    /** Runs the scenario. Returns the status of the paused worker's late write and the resource's final content. */
    async function runScenario(guarded: boolean): Promise<{ readonly late: string; readonly text: string }> {
      const folder = join(home, guarded ? 'guarded' : 'unguarded');
      await mkdir(folder);
      await using resource = await start({ programs, home: folder });
      const workers: IpcChild<WorkerReport, WorkerTask>[] = [];
      const worker = (name: string): IpcChild<WorkerReport, WorkerTask> => {
        const order: WorkerConfig = {
          name,
          package: ROOT,
          endpoints: cluster.endpoints,
          domain: guarded ? 'guarded' : 'unguarded',
          ttlMs: TTL_MS,
          waitMs: WAIT_MS,
          where: resource.where,
          guarded,
        };
        const child = new IpcChild<WorkerReport, WorkerTask>(join(programs, 'worker-child.mjs'), order);
        workers.push(child);
        return child;
      };
      try {
        const first = worker('first');
        const before = await first.next('read');
        expect(before).toMatchObject({ opened: 'applied', value: '' });
        first.signal('SIGSTOP');

        const second = worker('second');
        const after = await second.next('read');
        expect(after).toMatchObject({ opened: 'applied', value: '' });
        expect(BigInt(after.token)).toBeGreaterThan(BigInt(before.token));
        second.tell({ type: 'write' });
        expect(await second.next('wrote')).toMatchObject({ held: true, status: 'applied' });

        // Signals are asynchronous. Only the successor's grant proves that the first worker is paused.
        const stoppedAt = performance.now();
        await until('a pause longer than the TTL', () => performance.now() - stoppedAt > TTL_MS);
        // The message waits in the pipe until the worker resumes.
        first.tell({ type: 'write' });
        first.signal('SIGCONT');
        const { held, status: late } = await first.next('wrote');
        expect(held).toBe(false);
        return { late, text: await resource.read() };
      } finally {
        await Promise.all(workers.map((each) => each.kill()));
      }
    }

    // These two tests mostly wait for a TTL, and each has its own domain and resource.
    it.concurrent('has its late write rejected by fenced', async () => {
      expect(await runScenario(true)).toEqual({ late: 'stale', text: 'second ' });
    });

    it.concurrent('overwrites the write of its successor when there is no guard', async () => {
      expect(await runScenario(false)).toEqual({ late: 'applied', text: 'first ' });
    });
  });
}

/** Returns a function that starts a single-process store behind a small HTTP server. */
export function startStore(kind: StoreKind): (stage: Stage) => Promise<RunningResource> {
  return async ({ programs, home }) => {
    const port = await freePort();
    const directory = join(home, 'store');
    await mkdir(directory);
    const order: ServerConfig = { kind, package: ROOT, directory, port };
    const log = join(home, 'store.log');
    const server = new Program(kind, join(programs, 'store-server-child.mjs'), () => order, log);
    await server.start();
    const url = `http://127.0.0.1:${port}`;
    return {
      where: { kind: 'server', url },
      async read() {
        expect(server.violations).toEqual([]);
        return (await fetch(url)).text();
      },
      [Symbol.asyncDispose]: () => server.kill(),
    };
  };
}
