/** Makes the liveness checks that the connection policy asks for, and moves the calls and watches that it names. */
import type { Call, Header } from '../../base/api.js';
import type { Domain } from '../../base/ids.js';
import { MIN_PACE_MS as TICK_MS } from '../../base/protocol-times.js';
import type { Timers } from '../runtime.js';
import type { ConnectionPolicy } from './connection-policy.js';

/** Why a moved attempt or watch has failed. */
export const MOVED = 'the node is silent or has no leader, and another node has one';

/** Checks one endpoint. `done` gets the header of a valid response. The returned function cancels the check. */
type SendCheck = (at: number, domain: Domain, done: (header: Header | undefined) => void) => () => void;

/** A call or watch on the domain or prefix `subject`. */
interface Waiting {
  readonly subject: string;
  readonly move: () => void;
}

/** The liveness checks of one client. */
export class Liveness {
  readonly #addresses: readonly string[];
  readonly #policy: ConnectionPolicy;
  readonly #timers: Timers;
  readonly #send: SendCheck;
  /** The calls and watches of each endpoint. */
  readonly #waiting: readonly Set<Waiting>[];
  /** Cancels the check in flight at each endpoint. */
  readonly #checks = new Map<number, () => void>();
  #cancelTick: (() => void) | undefined;

  constructor(addresses: readonly string[], policy: ConnectionPolicy, timers: Timers, send: SendCheck) {
    this.#addresses = addresses;
    this.#policy = policy;
    this.#timers = timers;
    this.#send = send;
    this.#waiting = addresses.map(() => new Set());
  }

  /** See {@link ConnectionPolicy.hasMetNode}. */
  get hasMetNode(): boolean {
    return this.#policy.hasMetNode();
  }

  /** See {@link ConnectionPolicy.spreadMs}. */
  get spreadMs(): number {
    return this.#policy.spreadMs();
  }

  /** Registers a call or watch on the domain or prefix `subject`, until the returned function is called. */
  track(address: string, subject: string | undefined, move: () => void): () => void {
    const at = this.#addresses.indexOf(address);
    const waiting = this.#waiting[at];
    if (waiting === undefined || subject === undefined) return () => undefined;
    const entry = { subject, move };
    waiting.add(entry);
    if (this.#policy.beganWaiting(at)) this.#scheduleTick();
    return () => {
      if (!waiting.delete(entry)) return;
      this.#policy.endedWaiting(at);
      // A pending check outlasts the gap before a retry, because its timeout replaces a dead connection.
      const isIdle = this.#checks.size === 0 && this.#waiting.every(({ size }) => size === 0);
      if (!isIdle || this.#cancelTick === undefined) return;
      // The last tick comes early, because its timer would keep the process alive.
      this.#cancelTick();
      this.#tick();
    };
  }

  /** Records the header of a response or of a watch message. */
  heard(address: string, { node, leader, paceMs = 0 }: Header): void {
    const startsTicks = this.#policy.heard(this.#addresses.indexOf(address), { node, leader: leader ?? '', paceMs });
    if (startsTicks) this.#scheduleTick();
  }

  /** Cancels the timer and the checks, which would keep the process alive. */
  stop(): void {
    this.#cancelTick?.();
    this.#cancelTick = undefined;
    for (const [at, cancel] of this.#checks) {
      cancel();
      this.#policy.checked(at, '');
    }
    this.#checks.clear();
  }

  #scheduleTick(): void {
    this.#cancelTick = this.#timers.set(TICK_MS, this.#tick);
  }

  readonly #tick = (): void => {
    this.#cancelTick = undefined;
    const checks = this.#policy.tick();
    if (checks === undefined) {
      this.stop();
      return;
    }
    for (const { at, quiet } of checks) {
      const [oldest] = this.#waiting[quiet] ?? [];
      this.#check(at, readableDomain(oldest?.subject ?? ''));
    }
    this.#scheduleTick();
  };

  #check(at: number, domain: Domain): void {
    const cancel = this.#send(at, domain, (header) => {
      this.#checks.delete(at);
      // A node without a leader must not erase the known leader.
      if (header?.leader !== undefined) this.heard(this.#addresses[at] ?? '', header);
      const moves = this.#policy.checked(at, header?.leader ?? '');
      for (const { move } of moves.flatMap((from) => [...(this.#waiting[from] ?? [])])) move();
    });
    this.#checks.set(at, cancel);
  }
}

/** Returns the domain or prefix of a call to the lease service. Every release has those calls, and all may be repeated. */
export function subjectOf(call: Call): string | undefined {
  if (call.type === 'acquire' || call.type === 'withdraw' || call.type === 'get') return call.domain;
  if (call.type === 'release' || call.type === 'verify') return call.lease.domain;
  if (call.type === 'renew') return call.leases[0]?.domain;
  return call.type === 'list' ? call.prefix : undefined;
}

/** Returns a domain that every role for `subject` may read. */
function readableDomain(subject: string): Domain {
  const [name = ''] = subject.split('#');
  return (name === '' || name.endsWith('/') ? `${name}x` : name) as Domain;
}
