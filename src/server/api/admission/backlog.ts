/**
 * Bounds the memory that client connections use on a node: unread responses, pending requests and open calls. At a soft
 * limit, calls with large messages fail. Small messages, such as renewals, still pass, so a hard limit is needed too.
 * It closes the connection.
 */
import { getHeapStatistics } from 'node:v8';

const MIB = 1024 * 1024;

/** Bytes held, by direction. */
export interface BacklogBytes {
  readonly requests: number;
  readonly responses: number;
}
/** A key of {@link BacklogBytes}. */
export type Direction = keyof BacklogBytes;

/** The limits of a {@link Backlog}, in bytes except for `nodeCalls`. */
export interface BacklogLimits {
  readonly connectionSoft: BacklogBytes;
  readonly connectionHard: number;
  readonly nodeSoft: number;
  /** A connection that holds less than this is exempt from `nodeSoft`, so that others cannot use up its share. */
  readonly guaranteed: number;
  readonly nodeHard: number;
  readonly nodeCalls: number;
}

/** The limits of a real node. */
export const BACKLOG_LIMITS: BacklogLimits = {
  // One message of 32 KiB to each of a principal's 1 000 watches fits.
  connectionSoft: { requests: 16 * MIB, responses: 32 * MIB },
  connectionHard: 64 * MIB,
  nodeSoft: 64 * MIB,
  guaranteed: MIB,
  nodeHard: 256 * MIB,
  // An open call takes some KiB of heap. The minimum leaves room for the 10 000 calls of one full connection.
  nodeCalls: Math.max(12_000, Math.floor(getHeapStatistics().heap_size_limit / (32 * 1024))),
};

/** The bytes and calls that one connection holds. Only {@link Backlog} changes them. */
export interface ConnectionAccount {
  requests: number;
  responses: number;
  calls: number;
  /** Orders connections by when they last freed bytes or began to hold some. */
  progress: number;
  readonly close: () => void;
}

/** The accounts of all client connections of a node. */
export class Backlog implements BacklogBytes {
  requests = 0;
  responses = 0;
  readonly #limits: BacklogLimits;
  readonly #accounts = new Set<ConnectionAccount>();
  #calls = 0;
  #clock = 0;

  constructor(limits: BacklogLimits) {
    this.#limits = limits;
  }

  /** Estimates the number of clients. A proxy may carry the calls and streams of many on one connection. */
  get clients(): number {
    return Math.max(this.#accounts.size, this.#calls);
  }

  /** Opens the account of a connection. `close` is called if the connection must be closed to enforce a limit. */
  open(close: () => void): ConnectionAccount {
    const account = { requests: 0, responses: 0, calls: 0, progress: 0, close };
    this.#accounts.add(account);
    return account;
  }

  /** Removes the account of a closed connection. Later changes to the account are ignored. */
  forget(account: ConnectionAccount): void {
    if (!this.#accounts.delete(account)) return;
    this.requests -= account.requests;
    this.responses -= account.responses;
    this.#calls -= account.calls;
  }

  /** Whether the connection may take on another large message. */
  hasRoom(account: ConnectionAccount, direction: Direction): boolean {
    const { connectionSoft, nodeSoft, guaranteed } = this.#limits;
    if (!this.#accounts.has(account) || account[direction] >= connectionSoft[direction]) return false;
    return account[direction] < guaranteed || bytesOf(this) < nodeSoft;
  }

  /** Adds bytes, or frees them when `bytes` is negative. May close this connection or another. */
  addBytes(account: ConnectionAccount, direction: Direction, bytes: number): void {
    if (bytes === 0 || !this.#accounts.has(account)) return;
    if (bytes < 0 || bytesOf(account) === 0) account.progress = ++this.#clock;
    account[direction] += bytes;
    this[direction] += bytes;
    if (bytesOf(account) > this.#limits.connectionHard) this.#close(account);
    while (bytesOf(this) > this.#limits.nodeHard) this.#close(this.#longestStalled() ?? account);
  }

  /** Counts a call that opens (1) or closes (-1). May close the connection with the most calls. */
  addCall(account: ConnectionAccount, change: 1 | -1): void {
    if (!this.#accounts.has(account)) return;
    account.calls += change;
    this.#calls += change;
    if (this.#calls <= this.#limits.nodeCalls) return;
    this.#close([...this.#accounts].reduce((most, each) => (each.calls > most.calls ? each : most)));
  }

  /**
   * Picks the connection with the oldest progress among those that hold at least half the average. Size alone could
   * pick a client that has just been sent a page, and age alone a client with a single paused watch.
   */
  #longestStalled(): ConnectionAccount | undefined {
    const holders = [...this.#accounts].filter((each) => bytesOf(each) > 0);
    const halfAverage = bytesOf(this) / holders.length / 2;
    let found: ConnectionAccount | undefined;
    for (const each of holders) {
      if (bytesOf(each) >= halfAverage && each.progress < (found?.progress ?? Infinity)) found = each;
    }
    return found;
  }

  #close(account: ConnectionAccount): void {
    this.forget(account);
    account.close();
  }
}

function bytesOf({ requests, responses }: BacklogBytes): number {
  return requests + responses;
}
