import { LATEST_CLUSTER_VERSION } from '../../../src/base/cluster-version.js';
import type { NodeId } from '../../../src/base/ids.js';
import type { Event, Hello } from '../../../src/replica/types.js';
import type { Endpoint, SimRuntime } from '../ports.js';

/**
 * A member's process as the network sees it: running, paused or dead. All its work goes through {@link run}, which
 * defers the work while the process is paused and drops it once the process is dead.
 */
export class SimProcess {
  readonly endpoint: Endpoint;
  readonly node: NodeId;
  /** The identity that the process sends on every stream. */
  readonly hello: Hello;
  readonly #runtime: SimRuntime;
  #alive = true;
  /** The deferred tasks while the process is paused; otherwise undefined. */
  #deferred: (() => void)[] | undefined;
  #pauses = 0;

  constructor(runtime: SimRuntime, endpoint: Endpoint) {
    const { member, boot, genesis } = endpoint;
    this.#runtime = runtime;
    this.endpoint = endpoint;
    this.node = member.node;
    this.hello = {
      cluster: genesis.cluster,
      incarnation: genesis.incarnation,
      node: member.node,
      directory: member.directory,
      boot,
      format: endpoint.maxClusterVersion ?? LATEST_CLUSTER_VERSION,
    };
  }

  get alive(): boolean {
    return this.#alive;
  }

  get paused(): boolean {
    return this.#deferred !== undefined;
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

  /** Dispatches an event to the process's executor. */
  emit(event: Event): void {
    if (!this.#alive) return;
    this.endpoint.dispatch(event);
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
