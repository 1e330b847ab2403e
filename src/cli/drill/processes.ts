/** Starts the user's commands. A watchdog kills them when the drill dies, even by SIGKILL and while they are paused. */
import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { withoutSettings } from '../../testing/processes/config.js';
import type { Io } from '../io.js';
import { printable } from '../output/printable.js';
import { type CommandEnd, endOf, type Launched, withMark } from '../supervise/launch.js';
import { Descendants } from '../../base/os/watchdog/descendants.js';
import { Watchdog } from '../../base/os/watchdog/watchdog.js';

/** The longest wait for a killed command's last output. A descendant that has escaped may keep the pipes open. */
const OUTPUT_MS = 1_000;
/** Only a process of another user, or one that is blocked in the kernel, survives SIGKILL for this long. */
const KILL_MS = 10_000;

/** Where a command finds the cluster. */
export interface Addresses {
  readonly endpoints: readonly string[];
  readonly apiEndpoints: readonly string[];
}

/** A command and its descendants, including those in other process groups. */
export interface Started extends Launched {
  /** Kills the processes that are left, and waits for them. */
  remove(): Promise<void>;
}

/** All commands of one drill. */
export class Processes {
  readonly #io: Io;
  readonly #mark = randomUUID();
  readonly #watchdog = new Watchdog('drill');
  readonly #groups = new Map<Started, readonly number[]>();

  constructor(io: Io) {
    this.#io = io;
    this.#instruct();
  }

  /** Resolves when commands may be started. */
  async ready(): Promise<void> {
    const problem = await this.#watchdog.started;
    if (problem !== undefined) throw new Error(`The watchdog process did not start: ${problem}.`);
  }

  /** Starts a command. Each line of its output goes to standard error, after `name`. */
  start(name: string, [file = '', ...args]: readonly string[], addresses: Addresses): Started {
    const mark = randomUUID();
    const child = spawn(file, args, {
      cwd: this.#io.folder,
      detached: true,
      stdio: ['ignore', 'pipe', 'pipe'],
      env: withMark(this.#environment(addresses), mark),
    });
    const outputs = [child.stdout, child.stderr];
    for (const input of outputs)
      createInterface({ input }).on('line', (line) => {
        this.#io.err(`          ${name} | ${printable(line.replaceAll('\t', '    '))}`);
      });
    const closed = new Promise((resolve) => child.once('close', resolve));
    const groups = child.pid === undefined ? [] : [child.pid];
    const descendants = new Descendants({ type: 'tree', mark, known: [], groups });
    const remove = async (): Promise<void> => {
      descendants.signal('SIGKILL');
      await descendants.untilGone(KILL_MS);
      if (!descendants.isGone()) {
        this.#io.err(`${name} has survived SIGKILL. End process group ${groups.join()}, and run it without sudo.`);
        child.unref();
      }
      // The system may now reuse the group's id.
      this.#groups.delete(started);
      this.#instruct();
      await Promise.race([closed, sleep(OUTPUT_MS, undefined, { ref: false })]);
      for (const output of outputs) output.destroy();
    };
    const started = { ended: endOf(child), descendants, remove };
    this.#groups.set(started, groups);
    this.#instruct();
    return started;
  }

  /** Kills all commands and the watchdog. */
  async close(): Promise<void> {
    await Promise.all([...this.#groups.keys()].map((started) => started.remove()));
    this.#watchdog.close();
  }

  #environment({ endpoints, apiEndpoints }: Addresses): NodeJS.ProcessEnv {
    // Inherited endpoints and credentials belong to a real cluster.
    const inherited = withoutSettings(this.#io.environment);
    return {
      ...withMark(inherited, this.#mark),
      FENCEPOST_ENDPOINTS: endpoints.join(),
      FENCEPOST_API_ENDPOINTS: apiEndpoints.join(),
    };
  }

  #instruct(): void {
    const scope = { type: 'tree', mark: this.#mark, known: [], groups: [...this.#groups.values()].flat() } as const;
    this.#watchdog.instruct({ scope, stopSignal: 'SIGKILL', killAfterMs: 0 });
  }
}

/** Completes a sentence whose subject is the command. */
export function describeEnd(end: CommandEnd): string {
  if (end.type === 'notStarted') return `could not be started (${end.error.message})`;
  return end.type === 'exited' ? `exited with code ${end.code}` : `was ended by ${end.signal}`;
}
