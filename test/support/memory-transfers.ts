/** Snapshot transfers between the nodes of a `MemoryCluster`. */
import type { Effect, Event } from '../../src/replica/types.js';
import { decodeRecords } from './chunks.js';
import type { ClusterNode } from './cluster-node.js';

/** The parts of the cluster that a transfer uses. */
export interface TransferRuntime {
  readonly after: (ms: number, task: () => void) => void;
  /** Returns the delay of one message, in milliseconds. */
  readonly delay: () => number;
  readonly isBlocked: (from: ClusterNode, to: ClusterNode) => boolean;
  readonly dispatchTo: (node: ClusterNode, event: Event) => void;
}

/** Virtual milliseconds between two chunks. */
const CHUNK_EVERY_MS = 0.1;
/** A transfer that neither side has ended fails after this time. */
const GIVE_UP_MS = 5_000;

/** Delivers the chunks of each snapshot in order, as its own connection would. */
export class MemoryTransfers {
  /** The number of transfers that have not ended. */
  inFlight = 0;
  readonly #runtime: TransferRuntime;
  /** Ends the current transfer, by `sender>receiver`. As in production, an abort (undefined) is not reported. */
  readonly #ends = new Map<string, (ok: boolean | undefined) => void>();
  #failed: { readonly error: unknown } | undefined;

  constructor(runtime: TransferRuntime) {
    this.#runtime = runtime;
  }

  /** Throws when a snapshot could not be read. */
  check(): void {
    if (this.#failed !== undefined) throw new Error('a snapshot could not be read', { cause: this.#failed.error });
  }

  /** Starts to send the newest snapshot of `from`. */
  send(from: ClusterNode, target: ClusterNode, effect: Extract<Effect, { type: 'sendSnapshot' }>): void {
    this.#send(from, target, effect).catch((error: unknown) => {
      this.#failed = { error };
    });
  }

  /** Ends a transfer that `node` has aborted as its sender, or has rejected or completed as its receiver. */
  end(node: ClusterNode, effect: Extract<Effect, { type: 'abortSnapshot' | 'rejectChunks' | 'chunksDone' }>): void {
    const { node: self } = node.member;
    const key = effect.type === 'abortSnapshot' ? `${self}>${effect.to.node}` : `${effect.from.node}>${self}`;
    this.#ends.get(key)?.(effect.type === 'abortSnapshot' ? undefined : effect.type === 'chunksDone');
  }

  async #send(
    from: ClusterNode,
    target: ClusterNode,
    { to, term, request }: Extract<Effect, { type: 'sendSnapshot' }>,
  ): Promise<void> {
    const { after, delay, isBlocked, dispatchTo } = this.#runtime;
    const store = from.running?.store;
    if (store === undefined) return;
    this.inFlight++;
    const key = `${from.member.node}>${to.node}`;
    let ended = false;
    let index = 0;
    this.#ends.set(key, (ok) => {
      if (ended) return;
      ended = true;
      this.#ends.delete(key);
      this.inFlight--;
      if (ok !== undefined) dispatchTo(from, { type: 'snapshotSent', to, index, ok });
    });
    const reader = store.openSnapshot();
    let later = delay();
    for (let sequence = 0; ; sequence++) {
      const part = await reader.next(1_000);
      if (part === undefined) break;
      index = part.meta.index;
      const chunk = { ...part, records: decodeRecords(part.records), term, request, sequence };
      const event: Event = { type: 'chunk', from: from.member, chunk };
      const { running } = target;
      after(later, () => {
        if (target.running === running && !isBlocked(from, target) && !ended) dispatchTo(target, event);
      });
      later += CHUNK_EVERY_MS;
    }
    await reader.close();
    after(GIVE_UP_MS, () => this.#ends.get(key)?.(false));
  }
}
