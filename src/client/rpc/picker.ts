/**
 * Chooses the endpoint for the next attempt. It prefers the leader, then the endpoint that was used last, then the next
 * one that is not being avoided. It learns about the cluster from response headers, and rejects headers from an older
 * incarnation. The caller supplies the time.
 */
import type { Header } from '../../base/api.js';
import type { Reason } from '../../base/errors.js';
import type { NodeId } from '../../base/ids.js';
import {
  AVOID_SILENT_MS,
  AVOID_UNAVAILABLE_MS,
  AVOID_WRONG_CLUSTER_MS,
  MAX_AVOID_SILENT_MS,
} from '../../base/protocol-times.js';
import { type Revision, ZERO_REVISION } from '../../base/revision.js';
import { OldClusterError } from '../errors.js';
import type { Endpoint } from './endpoint.js';

/** The endpoints of one client, and its knowledge of the cluster behind them. */
export class Picker {
  readonly all: readonly Endpoint[];
  #preferred: number;
  /** The endpoint that was in use and has failed since the last choice. */
  #justFailed: Endpoint | undefined;
  #leader: NodeId | undefined;
  #incarnation = '';
  #revision: Revision = ZERO_REVISION;

  /** `first` is the index of the endpoint to start with. A random value spreads clients over the endpoints. */
  constructor(endpoints: readonly Endpoint[], first: number) {
    this.all = endpoints;
    this.#preferred = first;
  }

  /** The highest revision in any header so far, or 0 before the first header. */
  get seenRevision(): Revision {
    return this.#revision;
  }

  /**
   * Returns the endpoint for the next attempt. A client in a large fleet passes `random`. It then ignores the leader, and
   * leaves a failed endpoint for a random one, so that the other nodes share the handshakes.
   */
  choose(nowMs: number, random?: () => number): Endpoint {
    if (random !== undefined && this.#justFailed !== undefined) {
      const stepsAway = 1 + Math.floor(random() * (this.all.length - 1));
      this.#preferred = this.all.indexOf(this.#justFailed) + stepsAway;
    }
    this.#justFailed = undefined;
    const chosen = this.#best(nowMs, random === undefined ? this.#leader : undefined);
    this.#preferred = this.all.indexOf(chosen);
    return chosen;
  }

  /** Returns a random endpoint, if possible a usable one that is not known to be the leader. `random` is in [0, 1). */
  chooseFollower(nowMs: number, random: number): Endpoint {
    const usable = this.all.filter(({ avoidUntilMs }) => avoidUntilMs <= nowMs);
    const followers = usable.filter(({ node }) => node === undefined || node !== this.#leader);
    const best = followers.length > 0 ? followers : usable;
    return best[Math.floor(random * best.length)] ?? this.#at(Math.floor(random * this.all.length));
  }

  /** Whether at least one endpoint is not being avoided. */
  anyUsable(nowMs: number): boolean {
    return this.all.some((endpoint) => endpoint.avoidUntilMs <= nowMs);
  }

  /**
   * Records the header of a response. If it has a different incarnation and a lower revision than the client has seen,
   * the node belongs to a superseded cluster whose tokens are stale. The header is then ignored and an error returned.
   */
  learn(endpoint: Endpoint, header: Header, nowMs: number): OldClusterError | undefined {
    if (header.incarnation !== '') {
      const other = this.#incarnation !== '' && header.incarnation !== this.#incarnation;
      if (other && header.revision < this.#revision) {
        this.#avoid(endpoint, nowMs + AVOID_WRONG_CLUSTER_MS);
        return new OldClusterError(
          `${endpoint.address} (node ${header.node}) belongs to incarnation ${header.incarnation} at revision ${header.revision}, ` +
            `older than revision ${this.#revision} of incarnation ${this.#incarnation}, which this client has seen. ` +
            'Its response is ignored: stop that node, or remove it from the endpoints.',
        );
      }
      this.#incarnation = header.incarnation;
      if (header.revision > this.#revision) this.#revision = header.revision;
    }
    endpoint.node = header.node;
    this.#leader = header.leader;
    return undefined;
  }

  /** Records a valid response. */
  markHealthy(endpoint: Endpoint): void {
    endpoint.failures = 0;
    endpoint.avoidUntilMs = -Infinity;
  }

  /** Records an attempt that got no usable response in time. */
  markUnresponsive(endpoint: Endpoint, nowMs: number): void {
    this.#avoid(
      endpoint,
      nowMs + Math.min(AVOID_SILENT_MS * 2 ** Math.min(endpoint.failures, 10), MAX_AVOID_SILENT_MS),
    );
    endpoint.failures++;
  }

  /** Records an error response. The endpoint is avoided if another node might do better, as with a newer access file. */
  markFailed(endpoint: Endpoint, reason: Reason, nowMs: number): void {
    switch (reason) {
      case 'TIMED_OUT':
        this.markUnresponsive(endpoint, nowMs);
        return;
      case 'NO_LEADER':
      case 'LEADER_CHANGED':
      case 'SHUTTING_DOWN':
      case 'TOO_MANY_HELD_CALLS':
      case 'NOT_FORMED':
      case 'NODE_BEHIND':
      case 'KEYS_UNAVAILABLE':
      case 'UNAUTHENTICATED':
      case 'PERMISSION_DENIED':
        this.#leader = undefined;
        this.#avoid(endpoint, nowMs + AVOID_UNAVAILABLE_MS);
        return;
      // Another node would not help: it would forward the call to the same leader, or the error is not retryable.
      case 'OVERLOADED':
      case 'QUOTA_EXCEEDED':
      case 'DISK_FULL':
      case 'TRANSFER_FAILED':
      case 'INVALID_REQUEST':
      case 'REQUEST_ID_REUSED':
      case 'REQUEST_TOO_OLD':
      case 'NOT_A_VOTER':
      case 'UNKNOWN_MEMBER':
      case 'WOULD_LOSE_QUORUM':
      case 'MEMBER_REFUSED':
      case 'INTERNAL':
        return;
    }
  }

  #best(nowMs: number, wanted: NodeId | undefined): Endpoint {
    const usable = (endpoint: Endpoint): boolean => endpoint.avoidUntilMs <= nowMs;
    const leader = wanted === undefined ? undefined : this.all.find(({ node }) => node === wanted);
    if (leader !== undefined && usable(leader)) return leader;
    const inOrder = this.all.map((_, offset) => this.#at(this.#preferred + offset));
    if (wanted !== undefined && leader === undefined) {
      // The leader's endpoint is unknown, so try an endpoint whose node id is unknown too.
      const untried = inOrder.find((endpoint) => endpoint.node === undefined && usable(endpoint));
      if (untried !== undefined) return untried;
    }
    return (
      inOrder.find(usable) ?? inOrder.reduce((best, other) => (other.avoidUntilMs < best.avoidUntilMs ? other : best))
    );
  }

  #avoid(endpoint: Endpoint, untilMs: number): void {
    endpoint.avoidUntilMs = untilMs;
    if (this.#at(this.#preferred) !== endpoint) return;
    this.#justFailed = endpoint;
    this.#preferred = (this.#preferred + 1) % this.all.length;
  }

  #at(index: number): Endpoint {
    const endpoint = this.all[index % this.all.length];
    if (endpoint === undefined) throw new RangeError('a client needs at least one endpoint');
    return endpoint;
  }
}
