/**
 * A node that waits for its repair keeps trying its own directory. The read error may pass, or the volume may be mounted
 * late. If that has happened to a majority, no leader will ever agree to a repair. The simulator runs this code too.
 */
import type { Replacement } from '../storage/replace.js';
import type { DirectorySteps } from './data-directory.js';

/** The pause between two attempts. */
const RETRY_MS = 2_000;

/** The dependencies of a {@link DirectoryRetry}. */
export interface RetryPorts extends Pick<DirectorySteps, 'inspectDirectory' | 'openStore'> {
  /** Calls `run` after `ms` milliseconds. Returns a function that cancels the call. */
  readonly after: (ms: number, run: () => void) => () => void;
  /** Called at most once, when the directory holds a member again. The node must then start again. */
  readonly returned: () => void;
}

/** Tries the directory from its creation until it is stopped. */
export class DirectoryRetry {
  readonly #ports: RetryPorts;
  readonly #hasOldFiles: boolean;
  #attempt = Promise.resolve();
  #cancel: () => void;
  #isStopped = false;
  #hasReturned = false;

  constructor({ hasOldFiles }: Replacement, ports: RetryPorts) {
    this.#ports = ports;
    this.#hasOldFiles = hasOldFiles;
    this.#cancel = this.#plan();
  }

  /** Stops after a last attempt. Call it before the first write of a new member. Resolves to whether that may begin. */
  async giveUp(): Promise<boolean> {
    // The node is closing, and an offer has arrived before its peer port closed.
    if (this.#isStopped) return false;
    this.#attempt = this.stop().then(() => this.#try());
    await this.#attempt;
    return !this.#hasReturned;
  }

  /** Resolves when no attempt has the directory open. */
  stop(): Promise<void> {
    this.#isStopped = true;
    this.#cancel();
    return this.#attempt;
  }

  #plan(): () => void {
    return this.#ports.after(RETRY_MS, () => {
      this.#attempt = this.#try().then(() => {
        if (!this.#isStopped && !this.#hasReturned) this.#cancel = this.#plan();
      });
    });
  }

  async #try(): Promise<void> {
    // The node has already reported why it waits, and any other failure is no reason to stop waiting.
    if (this.#hasReturned || !(await this.#holdsMember().catch(() => false))) return;
    this.#hasReturned = true;
    this.#ports.returned();
  }

  async #holdsMember(): Promise<boolean> {
    if ((await this.#ports.inspectDirectory()).type !== 'member') return false;
    // Files that have appeared in an empty directory need a new start even if they are damaged.
    if (this.#hasOldFiles) await (await this.#ports.openStore()).close();
    return true;
  }
}
