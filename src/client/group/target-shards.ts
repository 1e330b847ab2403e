/**
 * Decides how many shards a worker holds. The oldest workers keep the remainder. So a join never raises another
 * worker's target and a leave never lowers one, and no shard moves between two workers that stay.
 */
import { roleIn } from '../../base/group.js';
import type { LeaseInfo } from '../views.js';
import { MAX_WAITING, type Shards } from './shards.js';
import type { Worker } from './worker.js';

/** Estimates the size that the `older` workers use, from their shard leases and their `queued` acquires. */
export function estimateSize(
  { name, shards }: Worker,
  held: readonly LeaseInfo[],
  older: number,
  queued: number,
): number {
  const owners = held.flatMap((lease) => roleIn(name, lease)?.worker ?? []);
  if (owners.length === 0) return Infinity;
  const counts = [...new Set(owners)].map((id) => owners.filter((each) => each === id).length);
  const size = Math.ceil((shards * counts.length) / owners.length);
  if (queued === 0 || older === 0) return size;
  // The surplus workers of a deploy may own some shards already. Each adds about one target to the queue.
  const surplus = Math.ceil(queued / Math.min(MAX_WAITING, Math.max(1, Math.floor(shards / older))));
  return Math.min(size, Math.max(older - surplus, Math.ceil(shards / (Math.max(...counts) + 1))));
}

/** The target of one worker. */
export class TargetShards {
  readonly #worker: Worker;
  readonly #shards: Shards;
  /** The number of workers that the shards are divided by. It follows `#workers` after the rebalance delay. */
  #size: number;
  /** Their tokens. The list is empty before the first update. */
  #workers: readonly bigint[] = [];
  #rank = -1;
  #cancelDelay: (() => void) | undefined;

  /** `size` is the result of {@link estimateSize}. */
  constructor(worker: Worker, size: number, shards: Shards) {
    this.#worker = worker;
    this.#shards = shards;
    this.#size = size;
  }

  /** Applies a change of the workers. `tokens` are in ascending order, and lack `own` if that lease has ended. */
  update(tokens: readonly bigint[], own: bigint): void {
    const { rebalanceDelayMs, runtime } = this.#worker;
    if (this.#workers.length === 0) this.#size = Math.min(this.#size, tokens.length);
    const present = new Set(tokens);
    const isReplaced = this.#workers.slice(0, this.#size).some((token) => !present.has(token));
    // A deploy with a surge is making progress, so its surplus must not become the size.
    if (isReplaced && tokens.length > this.#size) this.close();
    this.#rank = tokens.indexOf(own);
    this.#workers = tokens;
    if (rebalanceDelayMs === 0 || tokens.length === this.#size) {
      this.#rebalance();
      return;
    }
    // No other change restarts the delay. A worker in a crash loop would otherwise postpone it for ever.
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
    this.#size = this.#workers.length;
    this.#apply();
  };

  #apply(): void {
    // An additional worker already waits for its later target, because the others' delay may end before its own.
    const divisor = this.#rank < this.#size ? this.#size : this.#workers.length;
    this.#shards.resize(this.#rank < 0 ? 0 : Math.max(0, Math.ceil((this.#worker.shards - this.#rank) / divisor)));
  }
}
