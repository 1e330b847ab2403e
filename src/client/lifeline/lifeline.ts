/** Keeps a client's lifeline open while a lease needs it. `docs/internals/client-protocol.md` states the rules. */
import type { RequestId } from '../../base/ids.js';
import { LIFELINE_LINGER_MS, LIFELINE_START_MS } from '../../base/protocol-times.js';
import type { TrackedLease } from '../lease/renewer.js';
import { pause } from '../pause.js';
import type { Timers } from '../runtime.js';
import { Attempts, type LifelinePorts } from './attempts.js';

/** The lifeline of one client. It draws no random number and sets no timer until its first use. */
export class Lifeline {
  readonly #ports: LifelinePorts;
  readonly #timers: Timers;
  readonly #leases = new Set<TrackedLease>();
  #hasWarned = false;
  #acquires = 0;
  #run: Attempts | undefined;
  #cancelLinger: (() => void) | undefined;

  constructor(ports: LifelinePorts) {
    this.#ports = ports;
    this.#timers = { set: (delayMs, fire) => ports.runtime.timers.set(delayMs, fire, 'background') };
  }

  /** Runs `acquire` with the lifeline's id. `signal` ends only the wait for the first attempt. */
  async during<T>(signal: AbortSignal, acquire: (id: RequestId) => Promise<T>): Promise<T> {
    const { id, tried } = (this.#run ??= this.#start());
    this.#acquires++;
    this.#lingerIfUnused();
    try {
      await pause(this.#ports.runtime.timers, LIFELINE_START_MS, tried.signal, signal);
      return await acquire(id);
    } finally {
      this.#acquires--;
      this.#lingerIfUnused();
    }
  }

  /** Records the start or the end of a lease with a crash grace. */
  update(tracked: TrackedLease): void {
    if (tracked.state.type === 'lost' || tracked.state.type === 'released') this.#leases.delete(tracked);
    else this.#leases.add(tracked);
    this.#lingerIfUnused();
  }

  /** Reports a grant that lacks the crash grace that was asked for. Such a lease is still safe, so it is kept. */
  warnOfIgnoredGrace(): void {
    this.#warnOnce('A node ignored crashGraceMs, so the lease relies on its TTL. Upgrade all nodes.');
  }

  /** Closes the streams. The next use gets a new id. */
  readonly stop = (): void => {
    this.#cancelLinger?.();
    this.#run?.stop();
    this.#run = undefined;
  };

  #lingerIfUnused(): void {
    this.#cancelLinger?.();
    const isUnused = this.#run !== undefined && this.#acquires === 0 && this.#leases.size === 0;
    this.#cancelLinger = isUnused ? this.#timers.set(LIFELINE_LINGER_MS, this.stop) : undefined;
  }

  #start(): Attempts {
    return new Attempts({ ...this.#ports, warn: this.#warnOnce.bind(this) }, this.#timers, this.#leases);
  }

  #warnOnce(text: string): void {
    if (!this.#hasWarned) this.#ports.warn(text);
    this.#hasWarned = true;
  }
}
