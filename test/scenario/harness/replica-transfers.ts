/** Snapshot transfers between the members of a lease scenario. */
import { digestHex } from '../../../src/base/digest.js';
import type { Member } from '../../../src/raft/types.js';
import type { Effect, Event, SnapshotChunk } from '../../../src/replica/types.js';
import { sortedRecords } from '../../../src/testing/memory-image.js';
import { decodeChunk } from '../../../src/wire/peer/chunk.js';
import { chunkBytes } from '../../support/chunks.js';
import { HOLDER, type ReplicaNode } from './replica-node.js';

/** The services that transfers need from their world. */
export interface TransferRuntime {
  readonly isBlocked: (from: ReplicaNode, to: ReplicaNode) => boolean;
  readonly print: (line: string) => void;
  /** Queues an event for a member, after the events that are already due. */
  readonly later: (node: ReplicaNode, event: Event) => void;
  /** Delivers an event to a member now. */
  readonly arrive: (node: ReplicaNode, event: Event) => void;
}

interface SentChunk {
  readonly from: ReplicaNode;
  readonly to: ReplicaNode;
  readonly chunk: SnapshotChunk;
}

interface Connection {
  readonly from: ReplicaNode;
  readonly to: ReplicaNode;
  readonly request: number;
  /** The index of the snapshot. */
  readonly index: number;
}

/**
 * Sends snapshots in chunks, each transfer on its own connection. A scenario may hold the chunks and then deliver each
 * one late, twice or corrupted.
 */
export class Transfers {
  /** While set, new chunks are held until the scenario delivers them. */
  held = false;
  readonly #world: TransferRuntime;
  /** Every chunk that was held. A scenario calls the first one `c1`. */
  readonly #sent: SentChunk[] = [];
  readonly #open = new Set<Connection>();
  /** The chunk that a member is processing. */
  #arriving: SentChunk | undefined;

  constructor(world: TransferRuntime) {
    this.#world = world;
  }

  /** Sends the latest snapshot of `from`, with `chunkRecords` records per chunk. */
  begin(
    from: ReplicaNode,
    to: ReplicaNode,
    { term, request }: Extract<Effect, { type: 'sendSnapshot' }>,
    chunkRecords: number,
  ): void {
    const { table } = from.disk.image;
    const { snapshot: meta, summary, count, sum } = table;
    this.#world.print(`${from.name}>${to.name} snapshot at ${meta.index}`);
    const connection = { from, to, request, index: meta.index };
    this.#open.add(connection);
    if (to.running === undefined || this.#world.isBlocked(from, to)) {
      this.#end(connection, false);
      return;
    }
    const records = [...sortedRecords(table)];
    let sequence = 0;
    do {
      const part = records.splice(0, chunkRecords);
      const total = records.length === 0 ? { count, digest: digestHex(sum) } : undefined;
      this.#sendChunk({ from, to, chunk: { term, request, sequence, meta, summary, records: part, total } });
      sequence++;
    } while (records.length > 0);
  }

  /** Delivers the held chunk `name` through the wire codec, any number of times. `damaged` changes one byte. */
  deliver(name: string, damaged: boolean): void {
    const sent = this.#sent[Number(name.slice(1)) - 1];
    if (sent === undefined) throw new Error(`unknown held chunk ${name}`);
    const { from, to, chunk } = sent;
    this.#world.print(`${from.name}>${to.name} ${chunkText(chunk)}`);
    const bytes = chunkBytes(chunk);
    if (damaged) bytes[indexOfHolder(bytes)] = HOLDER.charCodeAt(0) + 1;
    let read: SnapshotChunk;
    try {
      read = decodeChunk(bytes);
    } catch (error) {
      this.#world.print(`${to.name} cannot read it: ${error instanceof Error ? error.message : String(error)}`);
      this.broken(from, to);
      return;
    }
    this.#arrive({ from, to, chunk: read });
  }

  /** Breaks the connection from `from` to `to`. Both ends notice. */
  broken(from: ReplicaNode, to: ReplicaNode): void {
    const broken = [...this.#open].filter((each) => each.from === from && each.to === to);
    if (broken.length === 0) throw new Error(`${from.name} is not sending a snapshot to ${to.name}`);
    for (const connection of broken) this.#broken(connection);
  }

  /** Breaks all connections of a crashed node. */
  ended(node: ReplicaNode): void {
    for (const connection of [...this.#open])
      if (connection.from === node || connection.to === node) this.#broken(connection);
  }

  /** Completes a transfer after `to` has staged all chunks. */
  done(to: ReplicaNode, from: Member): void {
    for (const connection of this.#between(from, to)) this.#end(connection, true);
  }

  /** Closes the connection that carried a chunk which `to` has rejected. */
  rejected(to: ReplicaNode, from: Member, reason: string): void {
    this.#world.print(`${to.name} refuses a chunk: ${reason}`);
    const request = this.#arriving?.chunk.request;
    for (const connection of this.#between(from, to)) {
      if (request === undefined || connection.request === request) this.#end(connection, false);
    }
  }

  /** Closes the connection after `from` has aborted its transfer to `to`. */
  aborted(from: ReplicaNode, to: Member): void {
    for (const connection of [...this.#open]) {
      if (connection.from !== from || connection.to.member.node !== to.node) continue;
      this.#open.delete(connection);
      this.#world.later(connection.to, { type: 'chunksEnded', from: from.member });
    }
  }

  #sendChunk(sent: SentChunk): void {
    const { from, to, chunk } = sent;
    if (!this.held) {
      this.#world.later(to, { type: 'chunk', from: from.member, chunk });
      return;
    }
    this.#sent.push(sent);
    this.#world.print(`${from.name}>${to.name} ${chunkText(chunk)} held c${this.#sent.length}`);
  }

  #arrive(sent: SentChunk): void {
    this.#arriving = sent;
    this.#world.arrive(sent.to, { type: 'chunk', from: sent.from.member, chunk: sent.chunk });
    this.#arriving = undefined;
  }

  #between(from: Member, to: ReplicaNode): Connection[] {
    return [...this.#open].filter((each) => each.from.member.node === from.node && each.to === to);
  }

  #broken(connection: Connection): void {
    this.#end(connection, false);
    this.#world.later(connection.to, { type: 'chunksEnded', from: connection.from.member });
  }

  #end(connection: Connection, ok: boolean): void {
    const { from, to, index } = connection;
    this.#open.delete(connection);
    this.#world.later(from, { type: 'snapshotSent', to: to.member, index, ok });
  }
}

/** Returns the offset of the first lease holder's name in `bytes`. */
function indexOfHolder(bytes: Uint8Array): number {
  const at = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).indexOf(HOLDER);
  if (at < 0) throw new Error('the chunk holds no lease that could be damaged');
  return at;
}

function chunkText({ sequence, term, request }: SnapshotChunk): string {
  return `chunk ${sequence} of t${term} transfer ${request}`;
}
