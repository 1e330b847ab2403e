/**
 * One address of the cluster: its channel, its single attempts, and the decision that its node is silent.
 *
 * TCP does not report a hung node, or a middlebox that has dropped its state, and gRPC's keepalive takes longer than
 * most TTLs. An endpoint therefore acts on these signs:
 *
 * | Sign                                         | Result                                                          |
 * | -------------------------------------------- | --------------------------------------------------------------- |
 * | An attempt times out.                        | The attempt fails, and its channel becomes `quiet`.             |
 * | A renewal is overdue.                        | The caller retries, and the attempt stays open.                 |
 * | A channel stays `quiet`.                     | A new one replaces it, which a load balancer may route better.  |
 * | The only endpoint's node cannot serve.       | A new channel starts at the name's next IP address.             |
 * | `liveness.ts` finds a better endpoint.       | The open attempts fail, so that their retries go there.         |
 * | `connection.ts` cannot connect for a second. | The attempt fails unsent. The channel stays, and keeps dialing. |
 *
 * In a large fleet, silence usually means a busy node. Only a renewal then replaces a channel within a few seconds.
 */
import type { Call, Header } from '../../base/api.js';
import type { Reason } from '../../base/errors.js';
import type { Domain, NodeId } from '../../base/ids.js';
import { CHECK_TOKEN } from '../../base/limits.js';
import {
  CONNECTION_SILENCE_MS,
  CROWDED_SILENCE_MS,
  LIVENESS_CHECK_MS,
  MAX_CONNECTION_SILENCE_MS,
} from '../../base/protocol-times.js';
import type { Revision } from '../../base/revision.js';
import { timersAreFaked } from '../real-time.js';
import type { Timers } from '../runtime.js';
import { asOutage, type Channel, type OpenChannel, type Reply, timeoutReason } from './channel.js';
import { realTimeChannel } from './fake-timers.js';
import { type Liveness, MOVED, subjectOf } from './liveness.js';
import type { OneCluster } from './one-cluster.js';
import type { TokenCallback } from './token-callback.js';

/** How the endpoints of one client reach their nodes. */
export interface EndpointOptions {
  readonly open: OpenChannel;
  /** Set if a new channel may reach another node, through a load balancer or another IP address of a name. */
  readonly canReroute?: boolean;
  /** Set if the bearer tokens come from a callback, for which a call may have to wait. */
  readonly tokens?: TokenCallback | undefined;
  /** Tests that have only one cluster leave this out. */
  readonly cluster?: OneCluster;
  /** Set in a user's program, which may fake its timers, or drop its client without closing it. */
  readonly isLibrary?: boolean;
}

interface EndpointPorts extends EndpointOptions {
  /** Reads the monotonic clock. */
  readonly nowMs: () => number;
  readonly timers: Timers;
  readonly liveness: Liveness;
}

/**
 * The life of a channel. New calls use the one channel that is `responsive` or `quiet`.
 *
 *     responsive <-> quiet -> draining -> closed
 */
type State =
  /** The channel is new, or has had a response since its last renewal and its last timeout. */
  | { readonly type: 'responsive' }
  /** The node owes a response. Each field is the send time of the first such call since the last response. */
  | { readonly type: 'quiet'; timeoutSinceMs?: number; renewalSinceMs?: number }
  /** The channel is replaced. A quiet one may be merely slow, so its renewals continue. If it responds, all calls do. */
  | { readonly type: 'draining'; readonly awaits: 'openRenewals' | 'openCalls' }
  /** The last of those calls has ended, or the endpoint was closed. */
  | { readonly type: 'closed' };

const RESPONSIVE: State = { type: 'responsive' };

interface TrackedChannel {
  readonly channel: Channel;
  state: State;
  openRenewals: number;
  openCalls: number;
}

/** Asks for a call of `notify` if an attempt is still open after `afterMs`. */
export interface Overdue {
  readonly afterMs: number;
  readonly notify: () => void;
}

type Done = (reply: Reply) => void;
/** Cancels a call, and returns false only if it was certainly never sent. */
type Cancel = () => boolean;
/** Waits for a precondition of a call. `end` gets a reply if the call must fail. The result cancels the wait. */
type Wait = (end: (obstacle?: Reply) => void) => () => void;

/** A timer may fire slightly early, in milliseconds. */
const EARLY_TIMER_MS = 5;
/** A node that is cut off from its peers keeps responding with these. */
const CANNOT_SERVE = new Set<Reason>(['NO_LEADER', 'NOT_FORMED', 'NODE_BEHIND']);

/** The timers of a lease or a call keep its endpoints reachable, so only those of an idle client are collected. */
const dropped = new FinalizationRegistry<ReadonlySet<TrackedChannel>>((channels) => {
  for (const { channel } of channels) channel.close();
});

/** One configured endpoint. Only `picker.ts` writes its public fields. */
export class Endpoint {
  /** `host:port` */
  readonly address: string;
  /** The node id in the endpoint's last header. It can change, because an address may move to another node. */
  node: NodeId | undefined;
  /** Until this time on the monotonic clock, the endpoint is chosen only if all others are being avoided too. */
  avoidUntilMs = -Infinity;
  /** The number of consecutive attempts without a response. */
  failures = 0;

  readonly #ports: EndpointPorts;
  /** The current channel and the draining ones. */
  readonly #channels = new Set<TrackedChannel>();
  #current: TrackedChannel;
  #lastResponseAtMs = -Infinity;
  /** How long a channel may be quiet. Each replacement doubles it, so that a slow node is not redialled repeatedly. */
  #quietLimitMs = CONNECTION_SILENCE_MS;
  #hasSeenFakeTimers = false;
  /** How many channels were replaced. */
  #turn = 0;
  #replacedAtMs = -Infinity;

  constructor(address: string, ports: EndpointPorts) {
    this.address = address;
    this.#ports = ports;
    this.#current = this.#openChannel();
    ports.cluster?.add(address, this.#transmit.bind(this));
    if (ports.isLibrary === true) dropped.register(this, this.#channels, this);
  }

  /**
   * Whether the next call waits for a slow handshake instead of starting another. With only one endpoint, a renewal needs
   * a new connection to leave a frozen node.
   */
  get isPatient(): boolean {
    const mustReroute = this.#ports.canReroute === true && this.#current.openRenewals > 0;
    return this.#ports.liveness.isCrowded && !mustReroute;
  }

  /** Makes one attempt, which ends early if another endpoint proves to be better. The returned function cancels it. */
  attempt(call: Call, timeoutMs: number, done: Done, overdue?: Overdue): () => void {
    const { timers, liveness } = this.#ports;
    let isOpen = true;
    const end = (reply?: Reply): void => {
      if (!isOpen) return;
      isOpen = false;
      cancelOverdue?.();
      cancelTimeout();
      untrack();
      if (reply === undefined) cancelCall();
      else done(reply);
    };
    const cancelOverdue = overdue && timers.set(overdue.afterMs, overdue.notify);
    // This timer enforces the timeout in case the channel fails to.
    const cancelTimeout = timers.set(timeoutMs, () => {
      const phase = this.#current.channel.connectingPhase?.();
      const reached = cancelCall();
      end({ type: 'noResponse', reached, why: timeoutReason(timeoutMs, reached ? undefined : phase) });
    });
    const subject = subjectOf(call);
    const cancelCall = this.send(call, timeoutMs, (reply) => {
      // An older node may lack a method outside the lease service, and no retry would help.
      const isLeaseCall = subject !== undefined;
      end(isLeaseCall && liveness.hasMetNode ? asOutage(reply) : reply);
    });
    const untrack = liveness.track(this.address, subject, () => {
      if (isOpen) end({ type: 'noResponse', reached: cancelCall(), why: MOVED });
    });
    return () => {
      end();
    };
  }

  /** Makes a liveness check. A local Verify is the cheapest call with a header. */
  check(domain: Domain, done: (header: Header | undefined) => void): Cancel {
    const call = { type: 'verify', lease: { domain, token: CHECK_TOKEN as Revision }, freshness: 'local' } as const;
    return this.send(call, LIVENESS_CHECK_MS, (reply) => {
      done(reply.type === 'answer' ? reply.header : undefined);
    });
  }

  /** Works like {@link Channel.send}. The call may first wait for a bearer token, and then for the cluster's name. */
  send(call: Call, timeoutMs: number, done: Done): Cancel {
    const { tokens } = this.#ports;
    if (tokens === undefined || tokens.poll()) return this.#sendToOwnCluster(call, timeoutMs, done);
    // The node gets the other half of the time.
    const token: Wait = (end) =>
      tokens.wait(timeoutMs / 2, (why) => {
        end(why === undefined ? undefined : { type: 'noResponse', reached: false, why });
      });
    return this.#after(token, timeoutMs, done, (leftMs) => this.#sendToOwnCluster(call, leftMs, done));
  }

  close(): void {
    this.#escapeFakeTimers();
    dropped.unregister(this);
    for (const channel of this.#takeChannels()) channel.close();
  }

  #sendToOwnCluster(call: Call, timeoutMs: number, done: Done): Cancel {
    const { cluster } = this.#ports;
    if (cluster === undefined || cluster.allows(this.address, call)) return this.#transmit(call, timeoutMs, done);
    const clusterName: Wait = (end) => cluster.identify(this.address, call, timeoutMs, end);
    return this.#after(clusterName, timeoutMs, done, (leftMs) => this.#transmit(call, leftMs, done));
  }

  /** Calls `proceed` with the time that `wait` has left over. */
  #after(wait: Wait, timeoutMs: number, done: Done, proceed: (leftMs: number) => Cancel): Cancel {
    const endsAtMs = this.#ports.nowMs() + timeoutMs;
    let cancelCall: Cancel | undefined;
    const cancelWait = wait((obstacle) => {
      if (obstacle === undefined) cancelCall = proceed(Math.max(1, endsAtMs - this.#ports.nowMs()));
      else done(obstacle);
    });
    return () => {
      if (cancelCall !== undefined) return cancelCall();
      cancelWait();
      return false;
    };
  }

  /** Hands a call to the current channel, whose state then follows the outcome. */
  #transmit(call: Call, timeoutMs: number, done: Done): Cancel {
    this.#escapeFakeTimers();
    const sentAtMs = this.#ports.nowMs();
    const endRenewal = call.type === 'renew' ? this.#beginRenewal(sentAtMs) : undefined;
    const tracked = this.#current;
    const endCall = this.#count(tracked, 'openCalls');
    const cancel = tracked.channel.send(call, timeoutMs, (reply) => {
      endRenewal?.();
      endCall();
      if (reply.type !== 'noResponse') this.#onResponse(tracked, sentAtMs);
      else if (reply.reached) this.#onNoResponse(tracked, sentAtMs, timeoutMs);
      if (reply.type === 'failure' && CANNOT_SERVE.has(reply.failure.reason)) this.#leaveNode(tracked);
      const isChecked = reply.type === 'answer' && !isDiagnostic(call);
      const foreign = isChecked ? this.#ports.cluster?.learn(this.address, reply.header?.cluster) : undefined;
      done(foreign ?? reply);
    });
    return () => {
      const reached = cancel();
      endRenewal?.();
      endCall();
      if (reached) this.#onNoResponse(tracked, sentAtMs, timeoutMs);
      return reached;
    };
  }

  #onResponse(tracked: TrackedChannel, sentAtMs: number): void {
    if (tracked.state.type === 'draining' || tracked.state.type === 'closed') return;
    tracked.state = RESPONSIVE;
    this.#lastResponseAtMs = this.#ports.nowMs();
    const wasPrompt = this.#lastResponseAtMs - sentAtMs < CONNECTION_SILENCE_MS / 2;
    if (wasPrompt) this.#quietLimitMs = CONNECTION_SILENCE_MS;
  }

  #onNoResponse(tracked: TrackedChannel, sentAtMs: number, timeoutMs: number): void {
    // A node delays its response to a long poll on purpose, but responds before the deadline. Only timeouts count.
    const hasTimedOut = this.#ports.nowMs() >= sentAtMs + timeoutMs - EARLY_TIMER_MS;
    if (!hasTimedOut) return;
    if (tracked.state.type === 'responsive') tracked.state = { type: 'quiet' };
    if (tracked.state.type !== 'quiet') return;
    tracked.state.timeoutSinceMs ??= Math.max(sentAtMs, this.#lastResponseAtMs);
    const silenceMs = this.#ports.nowMs() - tracked.state.timeoutSinceMs;
    const isNodeBusy = this.#ports.liveness.isCrowded && silenceMs < CROWDED_SILENCE_MS;
    if (!isNodeBusy) this.#replaceIfQuietSince(tracked.state.timeoutSinceMs);
  }

  /** An overdue renewal has not timed out, so its retry checks the silence. The returned function records the end. */
  #beginRenewal(nowMs: number): () => void {
    const { channel, state } = this.#current;
    const isConnecting = channel.connectingPhase?.() !== undefined;
    if (state.type === 'quiet' && state.renewalSinceMs !== undefined) {
      // The time of a connect is no silence, and has its own limit.
      if (isConnecting) state.renewalSinceMs = nowMs;
      else this.#replaceIfQuietSince(state.renewalSinceMs);
    }

    const tracked = this.#current;
    if (tracked.state.type === 'responsive') tracked.state = { type: 'quiet' };
    if (tracked.state.type === 'quiet') tracked.state.renewalSinceMs ??= nowMs;
    return this.#count(tracked, 'openRenewals');
  }

  /** Counts a call until the returned function records its end. */
  #count(tracked: TrackedChannel, kind: 'openRenewals' | 'openCalls'): () => void {
    tracked[kind]++;
    let isOpen = true;
    return () => {
      if (!isOpen) return;
      isOpen = false;
      tracked[kind]--;
      this.#closeIfDrained(tracked);
    };
  }

  #replaceIfQuietSince(sinceMs: number): void {
    if (this.#ports.nowMs() - sinceMs < this.#quietLimitMs) return;
    this.#quietLimitMs = Math.min(2 * this.#quietLimitMs, MAX_CONNECTION_SILENCE_MS.typescript);
    this.#replace('openRenewals');
  }

  /** An election fails the calls of a whole fleet, so the handshakes are spaced out. */
  #leaveNode(tracked: TrackedChannel): void {
    const isInUse = tracked === this.#current && tracked.state.type !== 'closed';
    const isDue = this.#ports.nowMs() - this.#replacedAtMs >= CONNECTION_SILENCE_MS;
    if (this.#ports.canReroute === true && isInUse && isDue) this.#replace('openCalls');
  }

  #replace(awaits: 'openRenewals' | 'openCalls'): void {
    const old = this.#current;
    old.state = { type: 'draining', awaits };
    this.#turn++;
    this.#replacedAtMs = this.#ports.nowMs();
    this.#current = this.#openChannel();
    this.#closeIfDrained(old);
  }

  #closeIfDrained(tracked: TrackedChannel): void {
    if (tracked.state.type !== 'draining' || tracked[tracked.state.awaits] > 0) return;
    tracked.state = { type: 'closed' };
    this.#channels.delete(tracked);
    tracked.channel.close();
  }

  #openChannel(): TrackedChannel {
    // An open socket keeps its channel reachable, which must not keep the endpoint of a dropped client alive.
    const self = new WeakRef(this);
    const isPatient = (): boolean => self.deref()?.isPatient === true;
    const opened = this.#ports.open(this.address, { turn: this.#turn, isPatient });
    const channel = this.#hasSeenFakeTimers ? realTimeChannel(opened) : opened;
    const tracked = { channel, state: RESPONSIVE, openRenewals: 0, openCalls: 0 };
    this.#channels.add(tracked);
    return tracked;
  }

  /** Marks all channels as closed before the caller closes them, so that their failing calls replace none. */
  #takeChannels(): Channel[] {
    const taken = [...this.#channels];
    this.#channels.clear();
    for (const tracked of taken) tracked.state = { type: 'closed' };
    return taken.map(({ channel }) => channel);
  }

  /** Replaces the channels once a test fakes the timers, because their callbacks do not descend from a real-time scope. */
  #escapeFakeTimers(): void {
    if (this.#ports.isLibrary !== true || this.#hasSeenFakeTimers || !timersAreFaked()) return;
    this.#hasSeenFakeTimers = true;
    const unscoped = this.#takeChannels();
    this.#current = this.#openChannel();
    this.#quietLimitMs = CONNECTION_SILENCE_MS;
    for (const channel of unscoped) realTimeChannel(channel).close();
  }
}

/** An operator needs these responses from every node, also to find one of another cluster or an older incarnation. */
export function isDiagnostic(call: Call): boolean {
  return call.type === 'getStatus' || call.type === 'getStateHash';
}
