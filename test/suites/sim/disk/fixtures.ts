/** Simulated disks for unit tests, with a loop that advances their virtual time. */
import type { NodeId } from '../../../../src/base/ids.js';
import { createRandom } from '../../../../src/base/random.js';
import type { Store } from '../../../../src/core/replica/ports.js';
import { EXPECTED, genesisFor } from '../../../server/storage/fixtures.js';
import { Coverage } from '../coverage.js';
import type { Disk, SimRuntime } from '../ports.js';
import { Scheduler } from '../scheduler.js';
import { ByteDisk } from './byte-disk.js';
import { ObjectDisk } from './object-disk.js';

export const LATENCY = { syncMs: [0.3, 5], stepMs: [0.01, 0.1] } as const;

export const KINDS = [
  ['ByteDisk', ByteDisk],
  ['ObjectDisk', ObjectDisk],
] as const;

export type Kind = (typeof KINDS)[number][1];

/** A disk with its own scheduler. */
export class DiskWorld {
  readonly scheduler = new Scheduler();
  readonly coverage: Coverage;
  readonly lines: string[] = [];
  readonly disk: Disk;
  readonly runtime: SimRuntime;

  constructor(kind: Kind, seed: number, coverage = new Coverage()) {
    this.coverage = coverage;
    this.runtime = {
      scheduler: this.scheduler,
      random: createRandom(seed),
      coverage,
      trace: (line) => {
        this.lines.push(`${this.scheduler.now.toFixed(3)} ${line}`);
      },
    };
    this.disk = this.another(kind);
  }

  /** Creates another disk on the same scheduler. */
  another(kind: Kind, node: NodeId = EXPECTED.node): Disk {
    return new kind(this.runtime, { ...EXPECTED, node }, LATENCY);
  }

  /** Runs one task and the promise callbacks that it triggers. Returns false if no task is left. */
  async step(): Promise<boolean> {
    if (!this.scheduler.runNext(Infinity)) return false;
    await drained();
    return true;
  }

  /** Runs at most `count` tasks. */
  async steps(count: number): Promise<void> {
    await drained();
    for (let done = 0; done < count; done++) if (!(await this.step())) return;
  }

  /** Runs tasks until `promise` settles. */
  async until<T>(promise: Promise<T>): Promise<T> {
    let settled = false as boolean;
    const end = () => {
      settled = true;
    };
    promise.then(end, end);
    await drained();
    while (!settled) {
      if (!(await this.step())) throw new Error('no task is left, but the promise has not settled');
    }
    return promise;
  }

  /** Turns the empty disk into a member's disk. */
  async bootstrap(): Promise<void> {
    const directory = await this.until(this.disk.prepare());
    await this.until(this.disk.storeGenesis(genesisFor(directory)));
  }

  open(): Promise<Store> {
    return this.until(this.disk.open());
  }
}

function drained(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}
