/** Copies the history that this node lacks from its peers, so that it outlives the members that recorded it. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { MemberAddress } from '../../core/raft/types.js';
import type { PeerMonitor } from '../transport/monitor.js';
import type { LocalHistory } from './local.js';

const CHECK_MS = 1_000;
/** A peer may be down for days, or run a release that serves no blocks. */
const MAX_RETRY_MS = 60_000;
/** Each block costs both nodes a connection and a few milliseconds of their event loops. */
const BLOCK_PAUSE_MS = 10;

/** What is known of one peer. */
interface Progress {
  /** The peer has nothing more for the ranges up to this revision. */
  askedThrough: number;
  retryMs: number;
  /** On the clock of `performance.now`. */
  retryAtMs: number;
}

export class HistoryFetcher {
  readonly #local: LocalHistory;
  readonly #peers: () => readonly MemberAddress[];
  readonly #monitor: Pick<PeerMonitor, 'historyBlock'>;
  readonly #progress = new Map<string, Progress>();
  readonly #stopped = new AbortController();

  constructor(local: LocalHistory, peers: () => readonly MemberAddress[], monitor: Pick<PeerMonitor, 'historyBlock'>) {
    this.#local = local;
    this.#peers = peers;
    this.#monitor = monitor;
  }

  start(): void {
    // Only the stop ends the loop.
    this.#keepFetching().catch(() => undefined);
  }

  stop(): void {
    this.#stopped.abort();
  }

  async #keepFetching(): Promise<never> {
    for (;;) {
      await this.#pause(CHECK_MS);
      await this.fetch();
    }
  }

  /** Asks each peer for the wanted ranges that are new to it. It never rejects. */
  async fetch(): Promise<void> {
    for (const peer of this.#peers()) {
      const progress = this.#progress.get(peer.node) ?? { askedThrough: 0, retryMs: CHECK_MS, retryAtMs: 0 };
      this.#progress.set(peer.node, progress);
      if (performance.now() < progress.retryAtMs) continue;
      try {
        progress.askedThrough = await this.#fetchFrom(peer, progress.askedThrough);
        progress.retryMs = CHECK_MS;
      } catch {
        // Meanwhile, queries report the gap with its reason.
        progress.retryAtMs = performance.now() + progress.retryMs;
        progress.retryMs = Math.min(2 * progress.retryMs, MAX_RETRY_MS);
      }
    }
  }

  /** Goes from the newest wanted range down to `askedThrough`, and returns the revision at which it has begun. */
  async #fetchFrom(peer: MemberAddress, askedThrough: number): Promise<number> {
    const [newest] = await this.#local.wanted();
    if (newest === undefined || newest.through <= askedThrough) return askedThrough;
    for (let cursor = newest.through; ;) {
      const range = (await this.#local.wanted()).find(({ after }) => after < cursor);
      if (range === undefined || range.through <= askedThrough) break;
      const revision = Math.min(cursor, range.through);
      const bytes = await this.#monitor.historyBlock(peer, revision);
      if (bytes === undefined) break;
      const { after } = await this.#local.adopt(bytes);
      if (after >= revision) throw new Error(`${peer.node} has sent a block above the revision ${revision}`);
      cursor = after;
      await this.#pause(BLOCK_PAUSE_MS);
    }
    return newest.through;
  }

  #pause(ms: number): Promise<void> {
    return sleep(ms, undefined, { ref: false, signal: this.#stopped.signal });
  }
}
