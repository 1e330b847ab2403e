/** Runs lease holders (`holder-child.ts`) that a test can pause, block or kill, and the resource that they write to. */
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePort } from '../../../../src/testing/processes/ports.js';
import type { ResourceConfig } from '../../chaos/child-config.js';
import { Program } from '../../chaos/children.js';
import { bundle, IpcChild } from '../../../support/processes/ipc-child.js';
import { ROOT } from '../../../support/processes/package.js';

/** The holder's start options. */
export interface HolderConfig {
  readonly package: string;
  readonly endpoints: readonly string[];
  readonly domain: string;
  readonly ttlMs: number;
  readonly waitMs: number;
  readonly coolDownMs: number;
  /** The resource's URL, or '' for no resource. */
  readonly resource: string;
}

/** The resource's status for a write. It is 'none' if the holder has no resource. */
export type Written = 'applied' | 'stale' | 'rejected' | 'none';

/** A message from the holder to the test. */
export type HolderReport =
  | { readonly type: 'asking' }
  /** The holder has the lease and has opened its tenure at the resource. */
  | { readonly type: 'held'; readonly token: string; readonly written: Written }
  /** The event loop stalled for longer than the TTL. The fields are from the first check and write after the stall. */
  | {
      readonly type: 'woken';
      readonly stoodStillMs: number;
      readonly held: boolean;
      readonly state: string;
      readonly aborted: boolean;
      readonly written: Written;
    }
  /** The holder's wall clock and the state of its lease. */
  | { readonly type: 'looked'; readonly wallMs: number; readonly state: string; readonly aborted: boolean };

/** A message from the test to the holder. */
export type HolderTask =
  /** Block the event loop for at least `ms`, and until the file `until` exists. */
  | { readonly type: 'block'; readonly ms: number; readonly until: string }
  /** Send a `looked` message. */
  | { readonly type: 'look' };

/** A running holder. */
export type HolderProcess = IpcChild<HolderReport, HolderTask>;

/** The bundled programs, a running resource and a scratch folder. Use with `await using`. */
export class HolderTestbed implements AsyncDisposable {
  readonly home: string;
  readonly resource: string;
  readonly #programs: string;
  readonly #resource: Program;
  readonly #holders: HolderProcess[] = [];

  private constructor(home: string, programs: string, port: number) {
    this.home = home;
    this.#programs = programs;
    this.resource = `http://127.0.0.1:${port}`;
    const file = join(home, 'applied.jsonl');
    const order: ResourceConfig = {
      host: '127.0.0.1',
      port,
      directory: join(home, 'resource'),
      eventLog: file,
      package: ROOT,
    };
    this.#resource = new Program('resource', join(programs, 'resource.mjs'), () => order, join(home, 'resource.log'));
  }

  static async create(): Promise<HolderTestbed> {
    const home = await mkdtemp(join(tmpdir(), 'fencepost-holder-'));
    const programs = await bundle('holder', 'suites/end-to-end/leases/holder-child.ts', 'suites/chaos/resource.ts');
    const port = await freePort();
    const stage = new HolderTestbed(home, programs, port);
    await mkdir(join(home, 'resource'));
    await stage.#resource.start();
    return stage;
  }

  /** Starts a holder, which requests its lease immediately. */
  start(
    order: Pick<HolderConfig, 'endpoints' | 'domain'> & Partial<HolderConfig>,
    environment: Readonly<Record<string, string>> = {},
  ): HolderProcess {
    const whole = { package: ROOT, ttlMs: 3_000, waitMs: 0, coolDownMs: 0, resource: this.resource, ...order };
    const holder: HolderProcess = new IpcChild(join(this.#programs, 'holder-child.mjs'), whole, environment);
    this.#holders.push(holder);
    return holder;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#holders.map((holder) => holder.kill()), this.#resource.kill()]);
    await rm(this.home, { recursive: true, force: true });
    await rm(this.#programs, { recursive: true, force: true });
  }
}
