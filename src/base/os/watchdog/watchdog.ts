/** Starts and instructs the watchdog process, which stops other processes if this one dies or is suspended. */
import { type ChildProcess, spawn } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { machineMs, type Orders } from './orders.js';

// Tests load this module from `src`, so the path leads through the package's root.
const MAIN = fileURLToPath(new URL('../../../../dist/command/watchdog.cjs', import.meta.url));

/** The watchdog has its own session, so a signal to its owner's process group does not reach it. */
export class Watchdog {
  /** Resolves with undefined when the watchdog runs, or with the reason why it did not start. */
  started: Promise<string | undefined>;
  readonly #name: string;
  #child: ChildProcess | undefined;
  #orders: Orders | undefined;
  #expired = false;
  #closed = false;

  /** `name` is the `fencepost` command that the watchdog names in its message. */
  constructor(name: string) {
    this.#name = name;
    this.started = this.#start();
  }

  /** Whether a deadline passed before the next one was sent. If so, the watchdog may have killed the command. */
  hasExpired(): boolean {
    this.#expired ||= this.#orders?.deadlineMs !== undefined && machineMs() >= this.#orders.deadlineMs;
    return this.#expired;
  }

  /** Replaces the watchdog's orders. */
  instruct(orders: Orders): void {
    this.#child?.stdin?.write(`${JSON.stringify(orders)}\n`);
    this.hasExpired();
    this.#orders = orders;
  }

  /** Ends the watchdog. Call this only when the command is gone or has got SIGKILL. */
  close(): void {
    this.#closed = true;
    this.#child?.kill('SIGKILL');
  }

  #start(): Promise<string | undefined> {
    const child = spawn(process.execPath, [MAIN, this.#name], {
      detached: true,
      windowsHide: true,
      cwd: '/',
      stdio: ['pipe', 'pipe', 'ignore', 2],
      // Preloaded modules and inspector ports are meant for the user's programs.
      env: { ...process.env, NODE_OPTIONS: undefined },
    });
    this.#child = child;
    // A failed write means that the watchdog has exited, which `exit` reports.
    child.stdin?.on('error', () => undefined);
    if (this.#orders !== undefined) this.instruct(this.#orders);
    return new Promise((resolve) => {
      let ready = false;
      child.stdout?.once('data', () => {
        ready = true;
        resolve(undefined);
      });
      child.on('error', (error) => {
        resolve(error.message);
      });
      child.once('exit', (code, signal) => {
        resolve(`it exited with ${signal ?? String(code)}`);
        if (ready && !this.#closed) this.started = this.#start();
      });
    });
  }
}
