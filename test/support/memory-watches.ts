/** The watch streams of a `MemoryCluster`. */
import type { Header } from '../../src/base/api.js';
import type { Failure } from '../../src/base/errors.js';
import type { Revision } from '../../src/base/revision.js';
import type { ChangeView, WatchUpdate } from '../../src/base/watch.js';
import type { WatchEffect } from '../../src/core/replica/ports.js';
import type { Event, WatchId } from '../../src/core/replica/types.js';

/** One watch stream. */
export interface MemoryWatch {
  readonly id: WatchId;
  readonly node: string;
  /** Every message, oldest first. */
  readonly messages: { readonly header: Header; readonly update: WatchUpdate }[];
  failure: Failure | undefined;
  /** While true, messages are consumed at once. While false, the stream is backpressured after one message. */
  reading: boolean;
  /** True if a message was sent and has not been consumed yet. */
  waiting: boolean;
}

/** Plays the client side of watch streams, and throws if a node ignores backpressure or writes to an ended stream. */
export class MemoryWatches {
  readonly #open = new Map<WatchId, MemoryWatch>();
  readonly #dispatch: (node: string, event: Event) => void;
  #last = 0;

  constructor(dispatch: (node: string, event: Event) => void) {
    this.#dispatch = dispatch;
  }

  open(node: string, prefix: string, from: number, principal = 'addr:watcher'): MemoryWatch {
    this.#last++;
    const watch: MemoryWatch = {
      id: this.#last,
      node,
      messages: [],
      failure: undefined,
      reading: true,
      waiting: false,
    };
    this.#open.set(watch.id, watch);
    this.#dispatch(node, {
      type: 'watch',
      id: watch.id,
      principal: { name: principal, authenticated: false },
      call: { prefix, startRevision: from as Revision },
    });
    return watch;
  }

  perform(node: string, effect: WatchEffect): void {
    const watch = this.#open.get(effect.id);
    if (watch === undefined) return;
    if (watch.node !== node) throw new Error(`${node} wrote to watch ${effect.id}, which belongs to ${watch.node}`);
    if (watch.failure !== undefined || watch.messages.at(-1)?.update.type === 'compacted')
      throw new Error(`watch ${effect.id} was sent a message after it had ended`);
    if (effect.type === 'watchFailed') {
      watch.failure = effect.failure;
      this.close(watch);
      return;
    }
    if (watch.waiting) throw new Error(`watch ${effect.id} was sent a message before it had consumed the last one`);
    watch.messages.push({ header: effect.header, update: effect.update });
    watch.waiting = true;
    if (effect.update.type === 'compacted') this.close(watch);
    else if (watch.reading) this.#consume(watch);
  }

  /** Resumes or pauses reading. */
  read(watch: MemoryWatch, reading: boolean): void {
    watch.reading = reading;
    if (reading && watch.waiting) this.#consume(watch);
  }

  /** Closes the stream, as when its client disconnects. */
  close(watch: MemoryWatch): void {
    if (this.#open.delete(watch.id)) this.#dispatch(watch.node, { type: 'watchClosed', id: watch.id });
  }

  /** Drops all streams of a node that has stopped. */
  nodeGone(node: string): void {
    for (const watch of [...this.#open.values()]) if (watch.node === node) this.#open.delete(watch.id);
  }

  #consume(watch: MemoryWatch): void {
    watch.waiting = false;
    this.#dispatch(watch.node, { type: 'watchReady', id: watch.id });
  }
}

/** Returns all changes that a watch has received, in order. */
export function changesSeen({ messages }: MemoryWatch): ChangeView[] {
  return messages.flatMap(({ update }) => (update.type === 'events' ? update.events : []));
}

/** Returns the revision up to which a watch has received all changes, or 0 before its first message. */
export function seenUpTo({ messages }: MemoryWatch): number {
  return messages.at(-1)?.header.revision ?? 0;
}

/** Formats a change as one line, for comparisons. */
export function describeChange(change: ChangeView): string {
  switch (change.type) {
    case 'granted':
      return `${change.revision} granted ${change.lease.domain} to ${change.lease.holder}`;
    case 'ended': {
      const { lease, reason } = change.ended;
      return `${change.revision} ended ${lease.domain} ${lease.token} ${reason}`;
    }
    case 'queueChanged':
      return `${change.revision} queue ${change.domain} ${change.queueLength}`;
  }
}
