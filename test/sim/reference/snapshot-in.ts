/** The reference model of receiving a snapshot. */
import type { Message } from '../../../src/raft/types.js';
import type { Event, SnapshotChunk } from '../../../src/replica/types.js';
import { keyOf } from './members.js';
import { installing } from './raft-roles.js';
import type { RaftModel } from './raft-state.js';

interface Incoming {
  readonly from: string;
  readonly first: SnapshotChunk;
  readonly sender: Extract<Event, { readonly type: 'chunk' }>['from'];
  next: number;
  records: number;
  last: number | undefined;
}

/** A snapshot may be installed only after all its chunks arrived in order from one sender and the last is staged. */
export class SnapshotIn {
  #incoming: Incoming | undefined;
  /** The accepted chunks that have not yet been submitted to the disk. */
  readonly #accepted: SnapshotChunk[] = [];

  /** Records an incoming chunk. The member must stage it if it is the expected one, and must not otherwise. */
  chunk(model: RaftModel, event: Extract<Event, { readonly type: 'chunk' }>): void {
    if (this.#accepts(model, event)) this.#accepted.push(event.chunk);
    // A rejected chunk ends the transfer.
    else this.ended(keyOf(event.from));
  }

  /** Whether `chunk` is the next to be staged. */
  stages(chunk: SnapshotChunk): boolean {
    return this.#accepted.shift() === chunk;
  }

  #accepts(model: RaftModel, { from, chunk }: Extract<Event, { readonly type: 'chunk' }>): boolean {
    if (chunk.term < model.term || installing(model)) return false;
    const sender = keyOf(from);
    if (chunk.sequence === 0) {
      this.#incoming = { from: sender, first: chunk, sender: from, next: 0, records: 0, last: undefined };
    }
    const incoming = this.#incoming;
    if (incoming?.from !== sender || incoming.last !== undefined) return false;
    const { first } = incoming;
    if (first.term !== chunk.term || first.request !== chunk.request || first.meta.index !== chunk.meta.index) {
      return false;
    }
    if (incoming.next !== chunk.sequence) return false;
    incoming.next++;
    incoming.records += chunk.records.length;
    if (chunk.total === undefined) return true;
    if (chunk.total.count !== incoming.records) {
      this.#incoming = undefined;
      return false;
    }
    incoming.last = chunk.sequence;
    return true;
  }

  /** Records that the sender's connection ended. A completely received snapshot may still be installed. */
  ended(from: string): void {
    if (this.#incoming?.from === from && this.#incoming.last === undefined) this.#incoming = undefined;
  }

  /** Records that a chunk is durable. After the last chunk, returns the message that asks the core to install. */
  staged(model: RaftModel, request: number, sequence: number): Message | undefined {
    const incoming = this.#incoming;
    if (incoming?.first.request !== request || incoming.last !== sequence) return undefined;
    const { term, meta } = incoming.first;
    // If the sender's term is stale by now, the core ignores the message and the staged snapshot is dropped.
    this.#incoming = undefined;
    return { type: 'installSnapshot', from: incoming.sender, to: model.self, term, meta, request };
  }
}
