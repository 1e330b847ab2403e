/** Snapshot transfers between the nodes of an in-process cluster. */
import { digestHex } from '../../src/base/digest.js';
import type { Effect, Event, SnapshotChunk } from '../../src/core/replica/types.js';
import { sortedRecords } from '../../src/testing/memory-image.js';
import type { ClusterNode } from './cluster-node.js';

/** The connection of one transfer. */
export interface Transfer {
  readonly from: ClusterNode;
  readonly to: ClusterNode;
  /** The index of the snapshot. */
  readonly index: number;
}

/** Decides when the events of a transfer arrive. */
export interface TransferLinks {
  /** Queues an event that needs no link. */
  readonly notify: (node: ClusterNode, event: Event) => void;
  /** Returns the number of records in one chunk. */
  readonly chunkRecords: () => number;
  /** Delivers the chunks in order, or ends the transfer. */
  readonly sendChunks: (transfer: Transfer, chunks: readonly SnapshotChunk[]) => void;
}

/** Splits snapshots into chunks, and tells both ends of a transfer how it ended. */
export class MemoryTransfers {
  readonly open = new Set<Transfer>();
  readonly #links: TransferLinks;

  constructor(links: TransferLinks) {
    this.#links = links;
  }

  /** Sends the latest snapshot of `from`. */
  send(from: ClusterNode, to: ClusterNode, { term, request }: Extract<Effect, { type: 'sendSnapshot' }>): void {
    const { table } = from.disk.image;
    const { snapshot: meta, summary, count, sum } = table;
    const rest = [...sortedRecords(table)];
    const chunks: SnapshotChunk[] = [];
    do {
      const records = rest.splice(0, this.#links.chunkRecords());
      const total = rest.length === 0 ? { count, digest: digestHex(sum) } : undefined;
      chunks.push({ term, request, sequence: chunks.length, meta, summary, records, total });
    } while (rest.length > 0);
    const transfer = { from, to, index: meta.index };
    this.open.add(transfer);
    this.#links.sendChunks(transfer, chunks);
  }

  between(from: string, to: string): Transfer[] {
    return [...this.open].filter((each) => each.from.name === from && each.to.name === to);
  }

  /** Reports the outcome to the sender, unless the transfer has already ended. */
  end(transfer: Transfer, ok: boolean): void {
    const { from, to, index } = transfer;
    if (this.open.delete(transfer)) this.#links.notify(from, { type: 'snapshotSent', to: to.member, index, ok });
  }

  /** Closes the connection at the sender. As in production, only the receiver gets an event. */
  abort(transfer: Transfer): void {
    this.open.delete(transfer);
    this.#links.notify(transfer.to, { type: 'chunksEnded', from: transfer.from.member });
  }

  /** Breaks the connection. Both ends notice. */
  sever(transfer: Transfer): void {
    this.end(transfer, false);
    this.abort(transfer);
  }
}
