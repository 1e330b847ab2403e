/** Serves GetStatus with `allMembers`. It waits for the network, so it stays outside the replica. */
import type { PeerStatus } from '../../base/api.js';
import { errorMessage } from '../../base/error-message.js';
import type { NodeId } from '../../base/ids.js';
import type { MemberAddress } from '../../core/raft/types.js';
import { otherNodes } from '../../core/replica/membership/current.js';
import type { ClientPort } from '../../core/replica/ports.js';
import { statusResponse } from '../../core/replica/reads/responses.js';
import { type Context, headerOf } from '../../core/replica/state.js';
import type { CallResult, Event } from '../../core/replica/types.js';
import { MEMBER_STATUS_MS, type PeerMonitor } from '../transport/monitor.js';

/** Asks the other members for their status. */
export class PeerStatuses {
  readonly #context: Readonly<Context>;
  readonly #peers: PeerMonitor;
  /** Concurrent calls share one request to each member, so clients cannot flood the peer ports with connections. */
  readonly #pending = new Map<NodeId, Promise<PeerStatus>>();

  constructor(context: Readonly<Context>, peers: PeerMonitor) {
    this.#context = context;
    this.#peers = peers;
  }

  /** Responds to a GetStatus call with the status of all members. It takes at most half of the call's time. */
  async respond({ id, timeoutMs }: Extract<Event, { type: 'call' }>, clients: ClientPort): Promise<void> {
    const waitMs = Math.min(Math.ceil(timeoutMs / 2), MEMBER_STATUS_MS);
    const peers = await Promise.all(otherNodes(this.#context).map((peer) => this.#within(waitMs, peer)));
    const status = statusResponse(this.#context);
    const result: CallResult = { type: 'answer', answer: { ...status, peers }, revision: status.appliedRevision };
    clients.answer(id, headerOf(this.#context, result), result);
  }

  async #within(waitMs: number, peer: MemberAddress): Promise<PeerStatus> {
    const { node } = peer;
    const asked = this.#pending.get(node) ?? this.#ask(peer).finally(() => this.#pending.delete(node));
    this.#pending.set(node, asked);
    const late = Promise.withResolvers<PeerStatus>();
    using _timer = setTimeout(late.resolve, waitMs, { type: 'failed', node, error: `no response within ${waitMs} ms` });
    return await Promise.race([asked, late.promise]);
  }

  async #ask(peer: MemberAddress): Promise<PeerStatus> {
    const { node } = peer;
    try {
      const { status, version } = await this.#peers.status(peer);
      return { type: 'answered', node, status, version };
    } catch (error) {
      return { type: 'failed', node, error: errorMessage(error) };
    }
  }
}
