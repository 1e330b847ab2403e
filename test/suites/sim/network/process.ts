import type { BootId, NodeId } from '../../../../src/base/ids.js';
import type { Event } from '../../../../src/core/replica/types.js';
import type { PeerService } from '../../../../src/server/transport/platform.js';
import type { SimRuntime } from '../ports.js';

/**
 * A member's process as the network sees it: running, paused or dead. All its work goes through {@link run}, which
 * defers the work while the process is paused and drops it once the process is dead.
 */
export class SimProcess {
  readonly node: NodeId;
  readonly boot: BootId;
  /** Dispatches an event to the process's executor, past its transport. */
  readonly dispatch: (event: Event) => void;
  /** The handler of the peer port, while the process listens. */
  service: PeerService | undefined;
  /** The incarnation and the member, once the process has joined. A message is replayed only under the same identity. */
  identity: string | undefined;
  readonly #runtime: SimRuntime;
  #alive = true;
  /** The deferred tasks while the process is paused; otherwise undefined. */
  #deferred: (() => void)[] | undefined;
  #pauses = 0;

  constructor(runtime: SimRuntime, node: NodeId, boot: BootId, dispatch: (event: Event) => void) {
    this.#runtime = runtime;
    this.node = node;
    this.boot = boot;
    this.dispatch = dispatch;
  }

  get alive(): boolean {
    return this.#alive;
  }

  run(task: () => void): void {
    if (!this.#alive) return;
    if (this.#deferred !== undefined) this.#deferred.push(task);
    else task();
  }

  /** Sets a timer whose task goes through {@link run}. Returns a function that cancels it. */
  after(ms: number, task: () => void): () => void {
    let cancelled = false;
    const cancel = this.#runtime.scheduler.after(ms, () => {
      this.run(() => {
        if (!cancelled) task();
      });
    });
    return () => {
      cancelled = true;
      cancel();
    };
  }

  /** Resolves as soon as the process is not paused. Never resolves if the process is dead. */
  running(): Promise<void> {
    return new Promise((resolve) => {
      this.run(resolve);
    });
  }

  /** Pauses the process. Returns a function that reports whether this same pause still lasts. */
  pause(): () => boolean {
    this.#deferred ??= [];
    const pause = ++this.#pauses;
    return () => this.#deferred !== undefined && this.#pauses === pause;
  }

  /** Resumes the process and runs the deferred tasks in order. */
  resume(): void {
    const deferred = this.#deferred ?? [];
    this.#deferred = undefined;
    for (const task of deferred) this.run(task);
  }

  /** Kills the process and drops the deferred tasks. */
  die(): void {
    this.#alive = false;
    this.#deferred = undefined;
  }
}
