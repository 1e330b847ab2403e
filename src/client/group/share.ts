/**
 * Decides how many shards a worker holds. The oldest members keep the remainder. So a join never raises another
 * member's share and a leave never lowers one, and no shard moves between two workers that stay.
 */
import type { LeaseInfo } from '../views.js';
import { roleIn } from './names.js';
import type { Shards } from './shards.js';
import type { Worker } from './worker.js';

/** The share of one member. */
export class Share {
  readonly #worker: Worker;
  readonly #shards: Shards;
  /** The number of workers that the shards are divided by. It follows `#members` after the rebalance delay. */
  #size: number;
  /** 0 before the first update. */
  #members = 0;
  #rank = -1;
  #cancelDelay: (() => void) | undefined;

  /** `held` are the shard leases at the join. They show the size that the older members use. */
  constructor(worker: Worker, held: readonly LeaseInfo[], shards: Shards) {
    this.#worker = worker;
    this.#shards = shards;
    const owners = held.flatMap((lease) => roleIn(worker.name, lease)?.member ?? []);
    this.#size = owners.length === 0 ? Infinity : Math.ceil((worker.shards * new Set(owners).size) / owners.length);
  }

  /** Applies a change of the members. `rank` counts from 0, and is −1 if this worker's member lease has ended. */
  update(rank: number, members: number): void {
    const { rebalanceDelayMs, runtime } = this.#worker;
    if (this.#members === 0) this.#size = Math.min(this.#size, members);
    this.#rank = rank;
    this.#members = members;
    if (rebalanceDelayMs === 0 || members === this.#size) {
      this.#rebalance();
      return;
    }
    // A further change does not restart the delay. A worker in a crash loop would otherwise postpone it for ever.
    this.#cancelDelay ??= runtime.timers.set(rebalanceDelayMs, this.#rebalance);
    this.#apply();
  }

  /** Cancels a delayed rebalance. */
  close(): void {
    this.#cancelDelay?.();
    this.#cancelDelay = undefined;
  }

  readonly #rebalance = (): void => {
    this.close();
    this.#size = this.#members;
    this.#apply();
  };

  #apply(): void {
    // An additional worker already waits for its later share, because the others' delay may end before its own.
    const divisor = this.#rank < this.#size ? this.#size : this.#members;
    this.#shards.resize(this.#rank < 0 ? 0 : Math.max(0, Math.ceil((this.#worker.shards - this.#rank) / divisor)));
  }
}
