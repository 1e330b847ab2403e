/** Starts the nodes of every local cluster: `npm start`, `fencepost dev` and the test cluster. */
import { type ChildProcess, spawn } from 'node:child_process';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { Orders } from '../../base/os/watchdog/orders.js';
import { Watchdog } from '../../base/os/watchdog/watchdog.js';
import { withoutSettings } from './config.js';

/** Runs the `fencepost` command of the package at `root`. A node writes its log to standard error. */
export function spawnNode(root: string, words: readonly string[], environment: NodeJS.ProcessEnv): ChildProcess {
  return spawn(process.execPath, [join(root, 'dist/cli/main.js'), ...words], {
    // A separate process group keeps Ctrl-C from reaching the node, so its owner decides how it stops.
    detached: true,
    windowsHide: true,
    stdio: ['ignore', 'ignore', 'pipe'],
    // All members of a local cluster list each other, so none needs to listen for others.
    env: { ...withoutSettings(environment), FENCEPOST_FORM_DELAY_MS: '0' },
  });
}

/** How the nodes are stopped, and which temporary folder is deleted afterwards. */
type Ending = Pick<Orders, 'stopSignal' | 'killAfterMs' | 'folder'>;

/** Owns node processes. If this process dies, even by SIGKILL, a watchdog does what {@link close} would have done. */
export class Launcher {
  readonly #watchdog = new Watchdog('dev');
  readonly #running = new Map<ChildProcess, Promise<unknown>>();
  readonly #ending: Ending;

  constructor(ending: Ending) {
    this.#ending = ending;
    this.#instruct();
  }

  /** Takes over a node that was just spawned. Resolves with its exit code, or with the signal that killed it. */
  adopt(child: ChildProcess): Promise<number | string> {
    const exited = new Promise<number | string>((done) => {
      child.once('close', (code, signal) => {
        // The system may now reuse the process id.
        this.#running.delete(child);
        this.#instruct();
        done(code ?? String(signal));
      });
    });
    this.#running.set(child, exited);
    this.#instruct();
    return exited;
  }

  /** Stops the nodes and deletes the folder. Calls `onLate` if a node must be killed. */
  async close(onLate?: () => void): Promise<void> {
    const { stopSignal, killAfterMs, folder } = this.#ending;
    for (const child of this.#running.keys()) child.kill(stopSignal);
    const late = setTimeout(() => {
      onLate?.();
      for (const child of this.#running.keys()) child.kill('SIGKILL');
    }, killAfterMs);
    await Promise.all(this.#running.values());
    clearTimeout(late);
    try {
      if (folder !== undefined) await rm(folder, { recursive: true, force: true });
    } finally {
      this.#watchdog.close();
    }
  }

  #instruct(): void {
    const pids = [...this.#running.keys()].flatMap(({ pid }) => pid ?? []);
    this.#watchdog.instruct({ ...this.#ending, scope: { type: 'list', pids } });
  }
}
