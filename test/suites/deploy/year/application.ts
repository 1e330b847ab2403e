/** Two workers that compete for one domain all year, from a copy of a client's folder. */
import assert from 'node:assert/strict';
import { cpSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { resolveOptions } from '../../../../src/client/environment.js';
import { throwIfRejected } from '../../../../src/client/errors.js';
import { type Client, connect, FencepostError, type Lease } from '../../../../src/client/index.js';
import { until } from '../../../support/until.js';
import { note } from './note.js';
import { SHOP } from './operator.js';
import { type Credentials, credentialsIn } from './probe.js';

const FOLDER = 'application';
const TTL_MS = 4800;
const WORK_MS = 1000;
/** Covers the workers' TTL. */
export const GRANT_FREEZE = '5s';

export class Application {
  /** Every version of the credentials, newest first. */
  readonly history: Credentials[] = [];
  /** The workers' latest lease. */
  #last: Lease | undefined;
  #clients: Client[] = [];
  /** A lease that a client renews during a task. */
  #kept: Lease | undefined;

  get credentials(): Credentials {
    return this.history[0] ?? assert.fail('no step gave the application its folder');
  }

  /** The token that a guard would have as its fence. */
  get fence(): bigint {
    return this.#last?.token ?? 0n;
  }

  /** Copies the client's folder. The first call starts the workers. */
  async receiveFolder(restart: boolean): Promise<void> {
    note(`the application gets its folder${restart ? ', and restarts' : ''}`);
    cpSync(`${SHOP}/billing`, FOLDER, { recursive: true });
    const { token, ca } = credentialsIn(FOLDER);
    if (token !== this.history[0]?.token || ca !== this.history[0].ca) this.history.unshift({ token, ca });
    if (!restart && this.#clients.length > 0) return;
    await this.#releaseKept();
    await Promise.all(this.#clients.splice(0).map((client) => client.close()));
    this.#clients = ['first', 'second'].map((holder) =>
      connect(resolveOptions({ holder }, { FENCEPOST_CLIENT_DIR: FOLDER })),
    );
    for (const client of this.#clients) throwIfRejected(this.#work(client));
  }

  /** Waits until each worker has had a new lease. */
  async untilWorking(): Promise<void> {
    const { fence } = this;
    const holders = new Set<string | undefined>();
    await until('a grant to each worker', () => this.fence > fence && holders.add(this.#last?.holder).size === 2, {
      everyMs: 50,
    });
  }

  /** Checks that a client can renew a lease until `task` ends, or until the task restarts the application. */
  async keepLeaseDuring(task: () => Promise<void>): Promise<void> {
    this.#kept = await this.#clients[0]?.acquire(`billing/kept/${this.fence}`, { ttlMs: 60_000 });
    await task();
    await this.#releaseKept();
  }

  async #releaseKept(): Promise<void> {
    const lease = this.#kept;
    this.#kept = undefined;
    if (lease === undefined) return;
    assert.ok(lease.isHeld(), `a client lost its lease: ${String(lease.signal.reason)}`);
    await lease.release();
  }

  async #work(client: Client): Promise<void> {
    while (this.#clients.includes(client)) {
      try {
        await client.withLease('billing/run', { ttlMs: TTL_MS, waitMs: 10_000 }, async (lease) => {
          if (!lease.isHeld()) return;
          assert.ok(this.#last?.isHeld() !== true, `two holders: the workers have ${this.fence} and ${lease.token}`);
          assert.ok(lease.token > this.fence, `tokens fell from ${this.fence} to ${lease.token}`);
          this.#last = lease;
          await sleep(WORK_MS);
        });
      } catch (error) {
        if (!(error instanceof FencepostError)) throw error;
        note(`a worker got ${error.code}: ${error.message}`);
        await sleep(1000);
      }
    }
  }
}
