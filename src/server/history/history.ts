/** Serves GetHistory. It waits for the disk and the network, so it stays outside the replica. */
import { errorMessage } from '../../base/error-message.js';
import { failure } from '../../base/errors.js';
import {
  cursorOf,
  type GetHistoryAnswer,
  type GetHistoryCall,
  type HistoryCursor,
  type HistoryGap,
  pageTokenOf,
} from '../../base/history.js';
import type { MemberAddress } from '../../core/raft/types.js';
import { otherNodes } from '../../core/replica/membership/current.js';
import { timeOfRevision } from '../../core/replica/revisions/lead.js';
import { type Context, failed } from '../../core/replica/state.js';
import type { CallResult } from '../../core/replica/types.js';
import type { PeerMonitor } from '../transport/monitor.js';
import { CLOCK_STEP } from './gaps.js';
import type { LocalHistory } from './local.js';
import { readPage, type Source } from './page.js';

/** It bounds the reads that wait before a write, and the connections to each peer. */
const MAX_OPEN_CALLS = 8;
const MAX_OPEN_PEER_CALLS = 32;

/** The part of a node's own history that queries read. */
export type OwnHistory = Pick<LocalHistory, 'read' | 'earliestUnixMs' | 'latestUnixMs' | 'awaitsAdvance'>;

/** The history of the cluster, as this node can obtain it. See `docs/internals/history.md`. */
export class LeaseHistory<Own extends OwnHistory = LocalHistory> {
  readonly local: Own;
  readonly #context: Readonly<Context>;
  readonly #peers: Pick<PeerMonitor, 'history'>;
  readonly #isBehind: () => boolean;
  #openCalls = 0;
  #openPeerCalls = 0;

  constructor(context: Readonly<Context>, local: Own, peers: Pick<PeerMonitor, 'history'>, isBehind: () => boolean) {
    this.#context = context;
    this.local = local;
    this.#peers = peers;
    this.#isBehind = isBehind;
  }

  /** Reads one page. Rejects if the node is out of file descriptors. */
  async page(call: GetHistoryCall): Promise<GetHistoryAnswer> {
    const isBehind = this.#isBehind() || this.local.awaitsAdvance || call.token > this.#context.lease.revision;
    const isFirstPage = call.pageToken === '';
    const latest =
      isBehind && isFirstPage ? [{ fromUnixMs: this.local.latestUnixMs, toUnixMs: 0, reason: 'behind' }] : [];
    const peers = otherNodes(this.#context).map((peer) => this.#sourceOf(peer));
    const page = await readPage(this.#context, this.local.read, peers, call, validCursor(call.pageToken));
    const isLastPage = page.nextPageToken === '';
    const earliest = isLastPage ? this.#beforeBootstrap(call) : [];
    return { ...page, gaps: [...latest, ...page.gaps, ...earliest] };
  }

  /** Serves a client. It never rejects. */
  async serveClient(call: GetHistoryCall): Promise<CallResult> {
    if (this.#openCalls >= MAX_OPEN_CALLS)
      return failed(failure('OVERLOADED', `this node is already serving ${MAX_OPEN_CALLS} history calls; retry later`));
    this.#openCalls++;
    try {
      return { type: 'answer', answer: await this.page(call), revision: this.#context.lease.revision };
    } catch (error) {
      return failed(
        failure('OVERLOADED', `this node cannot read its history: ${errorMessage(error)}; try another node`),
      );
    } finally {
      this.#openCalls--;
    }
  }

  /** Serves a peer with one stretch of this node's own history. */
  async servePeer(call: GetHistoryCall, stopRevision: number): Promise<GetHistoryAnswer> {
    const from = validCursor(call.pageToken);
    // A read stays queued after its caller has given up.
    if (this.#openPeerCalls >= MAX_OPEN_PEER_CALLS)
      throw new Error(`it is already serving ${MAX_OPEN_PEER_CALLS} reads`);
    this.#openPeerCalls++;
    const { tenures, gap, clockGaps, next } = await this.local
      .read(call, from, stopRevision)
      .finally(() => this.#openPeerCalls--);
    return {
      type: 'getHistory',
      tenures,
      gaps: gap ? [gap, ...clockGaps] : clockGaps,
      nextPageToken: pageTokenOf(next),
    };
  }

  #sourceOf(peer: MemberAddress): Source {
    return async (call, from, stopRevision) => {
      const page = await this.#peers.history(peer, { ...call, pageToken: pageTokenOf(from) }, stopRevision);
      return {
        tenures: page.tenures,
        gap: page.gaps.find(({ reason }) => reason !== CLOCK_STEP),
        clockGaps: page.gaps.filter(({ reason }) => reason === CLOCK_STEP),
        next: validCursor(page.nextPageToken),
      };
    };
  }

  /** A new cluster may have had a past, which matters if the call asks about it. A page reads that of a restored one. */
  #beforeBootstrap({ token, sinceUnixMs, untilUnixMs }: GetHistoryCall): HistoryGap[] {
    const { numbering, stateDigest } = this.#context.genesis;
    if (stateDigest !== '') return [];
    // A Genesis record from before 0.9.0 does not tell its lead, so its base may stand for a later time.
    const toUnixMs = Math.min(timeOfRevision(this.#context.genesis, numbering.base), this.local.earliestUnixMs);
    if (token > numbering.base || sinceUnixMs > toUnixMs) return [];
    const asked = token > 0 || sinceUnixMs > 0 || (untilUnixMs > 0 && untilUnixMs <= toUnixMs);
    return asked ? [{ fromUnixMs: 0, toUnixMs, reason: 'before_bootstrap' }] : [];
  }
}

function validCursor(pageToken: string): HistoryCursor {
  const cursor = cursorOf(pageToken);
  if (cursor === undefined) throw new Error(`${JSON.stringify(pageToken)} is not a page token`);
  return cursor;
}
