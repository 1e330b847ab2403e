/** One address of the cluster: its channels and its single attempts. The connection policy says when a channel is replaced. */
import type { Call, Header } from '../../base/api.js';
import type { Domain } from '../../base/ids.js';
import { CHECK_TOKEN } from '../../base/limits.js';
import { LIVENESS_CHECK_MS } from '../../base/protocol-times.js';
import type { Revision } from '../../base/revision.js';
import { timersAreFaked } from '../real-time.js';
import type { Timers } from '../runtime.js';
import { asOutage, type Channel, type OpenChannel, type Reply, timeoutReason } from './channel.js';
import type { Attempt, ConnectionPolicy, Reconnect } from './connection-policy.js';
import { realTimeChannel } from './fake-timers.js';
import { type Liveness, MOVED, subjectOf } from './liveness.js';
import type { OneCluster } from './one-cluster.js';
import type { TokenCallback } from './token-callback.js';

/** How the endpoints of one client reach their nodes. */
export interface EndpointOptions {
  readonly open: OpenChannel;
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
  readonly policy: ConnectionPolicy;
}

/**
 * The life of a channel.
 *
 *     current -> draining -> closed
 */
type State =
  /** New calls use the channel. */
  | { readonly type: 'current' }
  /** The channel is replaced. A silent one may be merely slow, so its renewals continue. If it responds, all calls do. */
  | { readonly type: 'draining'; readonly awaits: 'openRenewals' | 'openCalls' }
  /** The last of those calls has ended, or the endpoint was closed. */
  | { readonly type: 'closed' };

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

/** The timers of a lease or a call keep its endpoints reachable, so only those of an idle client are collected. */
const dropped = new FinalizationRegistry<ReadonlySet<TrackedChannel>>((channels) => {
  for (const { channel } of channels) channel.close();
});

/** One configured endpoint. */
export class Endpoint {
  /** `host:port` */
  readonly address: string;
  /** The endpoint's number in the policy. */
  readonly at: number;

  readonly #ports: EndpointPorts;
  /** The current channel and the draining ones. */
  readonly #channels = new Set<TrackedChannel>();
  #current: TrackedChannel;
  #hasSeenFakeTimers = false;
  /** How many channels were replaced. */
  #turn = 0;

  constructor(address: string, at: number, ports: EndpointPorts) {
    this.address = address;
    this.at = at;
    this.#ports = ports;
    this.#current = this.#openChannel();
    ports.cluster?.add(address, this.#transmit.bind(this));
    if (ports.isLibrary === true) dropped.register(this, this.#channels, this);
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

  /** Hands a call to the current channel, and reports its outcome to the policy. */
  #transmit(call: Call, timeoutMs: number, done: Done): Cancel {
    this.#escapeFakeTimers();
    const attempt = { sentAtMs: this.#ports.nowMs(), isRenewal: call.type === 'renew' };
    const endRenewal = attempt.isRenewal ? this.#beginRenewal(attempt.sentAtMs) : undefined;
    const tracked = this.#current;
    const endCall = this.#count(tracked, 'openCalls');
    const cancel = tracked.channel.send(call, timeoutMs, (reply) => {
      endRenewal?.();
      endCall();
      if (tracked.state.type === 'current') this.#report(attempt, timeoutMs, reply);
      const isChecked = reply.type === 'answer' && !isDiagnostic(call);
      const foreign = isChecked ? this.#ports.cluster?.learn(this.address, reply.header?.cluster) : undefined;
      done(foreign ?? reply);
    });
    return () => {
      const reached = cancel();
      endRenewal?.();
      endCall();
      if (reached && tracked.state.type === 'current') this.#reportIfTimedOut(attempt, timeoutMs);
      return reached;
    };
  }

  #report(attempt: Attempt, timeoutMs: number, reply: Reply): void {
    const { policy, nowMs } = this.#ports;
    if (reply.type !== 'noResponse') {
      const code = reply.type === 'failure' ? reply.failure.reason : '';
      this.#carryOut(policy.responded(nowMs(), this.at, attempt, code), 'openCalls');
      return;
    }
    const hasTimedOut = reply.reached && this.#reportIfTimedOut(attempt, timeoutMs);
    if (!hasTimedOut) this.#carryOut(policy.broke(nowMs(), this.at), 'openRenewals');
  }

  /** A node delays its response to a long poll on purpose, but responds before the deadline. Only timeouts count. */
  #reportIfTimedOut(attempt: Attempt, timeoutMs: number): boolean {
    const nowMs = this.#ports.nowMs();
    const hasTimedOut = nowMs >= attempt.sentAtMs + timeoutMs - EARLY_TIMER_MS;
    if (hasTimedOut) this.#carryOut(this.#ports.policy.timedOut(nowMs, this.at, attempt), 'openRenewals');
    return hasTimedOut;
  }

  /** The returned function records the end of the renewal. */
  #beginRenewal(nowMs: number): () => void {
    const isConnecting = this.#current.channel.connectingPhase?.() !== undefined;
    this.#carryOut(this.#ports.policy.renewing(nowMs, this.at, { isConnecting }), 'openRenewals');
    return this.#count(this.#current, 'openRenewals');
  }

  /** Answers `Dialing.keepsHandshake` for the channel of that turn. */
  #keepsHandshake(turn: number, waitedMs: number): boolean {
    if (turn !== this.#turn) return false;
    const nowMs = this.#ports.nowMs();
    const attempt = { sentAtMs: nowMs - waitedMs, isRenewal: this.#current.openRenewals > 0 };
    return this.#ports.policy.stalled(nowMs, this.at, attempt) === 'keep';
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

  #carryOut(action: Reconnect, awaits: 'openRenewals' | 'openCalls'): void {
    if (action !== 'replace') return;
    const old = this.#current;
    old.state = { type: 'draining', awaits };
    this.#turn++;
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
    const turn = this.#turn;
    const opened = this.#ports.open(this.address, {
      turn,
      keepsHandshake: Endpoint.#handshakeRule(new WeakRef(this), turn),
    });
    const channel = this.#hasSeenFakeTimers ? realTimeChannel(opened) : opened;
    const tracked: TrackedChannel = { channel, state: { type: 'current' }, openRenewals: 0, openCalls: 0 };
    this.#channels.add(tracked);
    return tracked;
  }

  /** An open socket keeps its channel reachable, which must not keep the endpoint of a dropped client alive. */
  static #handshakeRule(weak: WeakRef<Endpoint>, turn: number): (waitedMs: number) => boolean {
    return (waitedMs) => {
      const endpoint = weak.deref();
      return endpoint !== undefined && endpoint.#keepsHandshake(turn, waitedMs);
    };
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
    for (const channel of unscoped) realTimeChannel(channel).close();
  }
}

/** An operator needs these responses from every node, also to find one of another cluster or an older incarnation. */
export function isDiagnostic(call: Call): boolean {
  return call.type === 'getStatus' || call.type === 'getStateHash';
}
