/** Data directories that tests start, stop and kill. */
import { afterEach } from 'vitest';
import type { Store } from '../../../src/core/replica/ports.js';
import type { Genesis, Loaded } from '../../../src/core/replica/types.js';
import { Reports } from './fixtures.js';

/** A data directory on disk or in memory. */
export interface Directory {
  readonly genesis: Genesis;
  open(): Promise<Store>;
  /** Simulates a killed process: writes that reached the kernel survive, and the store reports nothing more. */
  kill(store: Store): Promise<void>;
  /** Makes the next write of `store`, or the one in flight, fail. */
  breakNextWrite(store: Store): void;
}

/** An open store and its reports. */
export interface Running {
  readonly store: Store;
  readonly reports: Reports;
}

/** Tracks the open stores of a suite, and closes any that a test leaves open. */
export class OpenStores {
  readonly #open: Store[] = [];

  constructor() {
    afterEach(async () => {
      for (const store of this.#open.splice(0)) await store.close().catch(() => undefined);
    });
  }

  async start(directory: Directory): Promise<Running> {
    const store = await directory.open();
    this.#open.push(store);
    const reports = new Reports();
    store.listen(reports);
    return { store, reports };
  }

  async stop(store: Store): Promise<void> {
    this.#forget(store);
    await store.close();
  }

  async kill(directory: Directory, store: Store): Promise<void> {
    this.#forget(store);
    await directory.kill(store);
  }

  /** Stops the store and returns the data that the next start loads. */
  async reopened(directory: Directory, store: Store): Promise<Loaded> {
    await this.stop(store);
    return await this.#found(directory);
  }

  /** Kills the store and returns the data that the next start loads. */
  async killed(directory: Directory, store: Store): Promise<Loaded> {
    await this.kill(directory, store);
    return await this.#found(directory);
  }

  async #found(directory: Directory): Promise<Loaded> {
    const { store } = await this.start(directory);
    await this.stop(store);
    return store.loaded;
  }

  #forget(store: Store): void {
    this.#open.splice(this.#open.indexOf(store), 1);
  }
}
