/** The snapshot chunks of a lease scenario. */
import type { Event, SnapshotChunk } from '../../../../src/core/replica/types.js';
import { decodeChunk } from '../../../../src/wire/peer/chunk.js';
import { chunkBytes } from '../../../support/chunks.js';
import type { ClusterNode } from '../../../support/cluster-node.js';
import type { MemoryTransfers, Transfer } from '../../../support/memory-transfers.js';
import { HOLDER } from './replica-node.js';

/** The services that the chunks need from their world. */
interface ChunkRuntime {
  reaches(from: ClusterNode, to: ClusterNode): boolean;
  print(line: string): void;
  later(node: ClusterNode, event: Event): void;
  receive(node: ClusterNode, event: Event): void;
}

/** Lets a scenario hold the chunks of a snapshot, and then deliver each one late, twice or corrupted. */
export class ScriptedTransfers {
  /** While set, new chunks are held until the scenario delivers them. */
  held = false;
  readonly #world: ChunkRuntime;
  readonly #transfers: MemoryTransfers;
  /** Every chunk that was held. A scenario calls the first one `c1`. */
  readonly #sent: { readonly transfer: Transfer; readonly chunk: SnapshotChunk }[] = [];
  /** The transfer of the held chunk that a member is processing. */
  #arriving: Transfer | undefined;

  constructor(world: ChunkRuntime, transfers: MemoryTransfers) {
    this.#world = world;
    this.#transfers = transfers;
  }

  send(transfer: Transfer, chunks: readonly SnapshotChunk[]): void {
    const { from, to, index } = transfer;
    this.#world.print(`${from.name}>${to.name} snapshot at ${index}`);
    if (!this.#world.reaches(from, to)) {
      this.#transfers.end(transfer, false);
      return;
    }
    for (const chunk of chunks) {
      if (this.held) {
        this.#sent.push({ transfer, chunk });
        this.#world.print(`${from.name}>${to.name} ${chunkText(chunk)} held c${this.#sent.length}`);
      } else this.#world.later(to, { type: 'chunk', from: from.member, chunk });
    }
  }

  /** Delivers the held chunk `name` through the wire codec, any number of times. `damaged` changes one byte. */
  deliver(name: string, damaged: boolean): void {
    const sent = this.#sent[Number(name.slice(1)) - 1];
    if (sent === undefined) throw new Error(`unknown held chunk ${name}`);
    const { from, to } = sent.transfer;
    this.#world.print(`${from.name}>${to.name} ${chunkText(sent.chunk)}`);
    const bytes = chunkBytes(sent.chunk);
    if (damaged) bytes[indexOfHolder(bytes)] = HOLDER.charCodeAt(0) + 1;
    let chunk: SnapshotChunk;
    try {
      chunk = decodeChunk(bytes);
    } catch (error) {
      this.#world.print(`${to.name} cannot read it: ${error instanceof Error ? error.message : String(error)}`);
      this.sever(from.name, to.name);
      return;
    }
    this.#arriving = sent.transfer;
    this.#world.receive(to, { type: 'chunk', from: from.member, chunk });
    this.#arriving = undefined;
  }

  /** Breaks the connection from `from` to `to`. Both ends notice. */
  sever(from: string, to: string): void {
    const open = this.#transfers.between(from, to);
    if (open.length === 0) throw new Error(`${from} is not sending a snapshot to ${to}`);
    for (const transfer of open) this.#transfers.sever(transfer);
  }

  /** Closes the connection that carried a rejected chunk. A late chunk of an earlier transfer closes no other. */
  rejected(from: string, to: string, reason: string): void {
    this.#world.print(`${to} refuses a chunk: ${reason}`);
    const carriers = this.#arriving === undefined ? this.#transfers.between(from, to) : [this.#arriving];
    for (const transfer of carriers) this.#transfers.end(transfer, false);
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
