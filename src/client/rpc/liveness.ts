/**
 * Moves the calls and watches of an endpoint that is frozen or partitioned. Silence is only a suspicion: nothing moves
 * until another endpoint proves to be better. Time is counted in ticks, so a pause of the client is not a silence.
 * The nodes set the pace of the checks, because only they know how many clients they have.
 * `docs/other-languages.md` states the rule for all clients.
 */
import type { Call, Header } from '../../base/api.js';
import type { Domain, NodeId } from '../../base/ids.js';
import { MIN_PACE_MS as TICK_MS } from '../../base/protocol-times.js';
import type { Timers } from '../runtime.js';

/** After this many quiet ticks, and at least one pace, the endpoint is checked. Each further pace checks the next one. */
const CHECK_TICKS = 2;
/** After this many times as long, an endpoint that responds promptly is better even if it names the same leader. */
const SILENT_FACTOR = 3;
/** Each tick that the other endpoint took adds this many, because the client's own link may be slow. */
const SLOW_FACTOR = 4;
/**
 * From this pace on, a client makes no checks, which would be no faster than its timeouts. It also stays at a
 * follower, because a fleet that followed each new leader would flood it with handshakes.
 */
const CROWDED_PACE = 8;

/** Why a moved attempt or watch has failed. */
export const MOVED = 'the node is silent or has no leader, and another node has one';

/** Checks one endpoint. `done` gets the header of a valid response. The returned function cancels the check. */
type Check = (address: string, domain: Domain, done: (header: Header | undefined) => void) => () => void;

interface Health {
  readonly address: string;
  readonly open: Set<{ readonly subject: string; readonly move: () => void }>;
  /** The ticks with open calls since the endpoint last named a leader. */
  quiet: number;
  /** The index of the endpoint that this one's silence checks next. */
  turn: number;
  /** The last header that named a leader. */
  header?: Header;
  cancelCheck?: (() => void) | undefined;
}

/** The liveness checks of one client. */
export class Liveness {
  readonly #health: ReadonlyMap<string, Health>;
  readonly #timers: Timers;
  readonly #send: Check;
  #ticks = 0;
  /** The ticks between two checks. */
  #pace = 1;
  #cancelTick: (() => void) | undefined;
  #hasMetNode = false;

  constructor(addresses: readonly string[], timers: Timers, send: Check) {
    this.#health = new Map(addresses.map((address) => [address, { address, open: new Set(), quiet: 0, turn: 0 }]));
    this.#timers = timers;
    this.#send = send;
  }

  /** Whether any node has responded. A response that is not a node's then means a restarting proxy, not a mistake. */
  get hasMetNode(): boolean {
    return this.#hasMetNode;
  }

  /** The time over which the clients of a node spread their reconnections, in milliseconds. It is 0 if they are few. */
  get spreadMs(): number {
    return (this.#pace - 1) * TICK_MS;
  }

  /** Whether the nodes have too many clients for all to follow the leader. */
  get isCrowded(): boolean {
    return this.#pace >= CROWDED_PACE;
  }

  /** Registers a call or watch on the domain or prefix `subject`, until the returned function is called. */
  track(address: string, subject: string | undefined, move: () => void): () => void {
    const open = this.#health.get(address)?.open;
    if (open === undefined || subject === undefined || this.#health.size === 1) return () => undefined;
    const entry = { subject, move };
    open.add(entry);
    this.#startTicking();
    return () => {
      open.delete(entry);
      // A pending check outlasts the gap before a retry, because its timeout replaces a dead connection.
      if (open.size === 0 && [...this.#health.values()].every(isIdle)) this.stop();
    };
  }

  /** Records the header of a response or of a watch message. */
  heard(address: string, header: Header): void {
    this.#hasMetNode = true;
    const health = this.#health.get(address);
    if (health === undefined || header.leader === undefined) return;
    health.quiet = 0;
    health.header = header;
    const statedPace = Math.ceil((header.paceMs ?? 0) / TICK_MS);
    const wasCrowded = this.isCrowded;
    // The pace falls gradually, because a node that has few clients may be about to get all of them.
    this.#pace = Math.max(statedPace, Math.ceil(this.#pace / 2));
    if (wasCrowded && this.#hasOpenCalls()) this.#startTicking();
  }

  /** Cancels the timer and the checks, which would keep the process alive. */
  stop(): void {
    this.#cancelTick?.();
    this.#cancelTick = undefined;
    for (const health of this.#health.values()) {
      health.quiet = 0;
      health.cancelCheck?.();
      health.cancelCheck = undefined;
    }
  }

  #hasOpenCalls(): boolean {
    return [...this.#health.values()].some(({ open }) => open.size > 0);
  }

  #startTicking(): void {
    if (!this.isCrowded) this.#cancelTick ??= this.#timers.set(TICK_MS, this.#tick);
  }

  readonly #tick = (): void => {
    if (this.isCrowded || !this.#hasOpenCalls()) {
      this.stop();
      return;
    }
    this.#ticks++;
    const all = [...this.#health.values()];
    for (const [index, health] of all.entries()) {
      const [oldest] = health.open;
      health.quiet = oldest === undefined ? 0 : health.quiet + 1;
      const ticksSinceFirstCheck = health.quiet - this.#checkTicks;
      const isCheckDue = ticksSinceFirstCheck >= 0 && ticksSinceFirstCheck % this.#pace === 0;
      if (oldest === undefined || !isCheckDue) continue;
      const candidates = ticksSinceFirstCheck === 0 ? [health] : [...all.slice(health.turn), ...all];
      const next = candidates.find(({ cancelCheck }) => cancelCheck === undefined);
      health.turn = (next === undefined ? index : all.indexOf(next)) + 1;
      if (next !== undefined) this.#check(next, oldest.subject);
    }
    this.#cancelTick = this.#timers.set(TICK_MS, this.#tick);
  };

  get #checkTicks(): number {
    return Math.max(CHECK_TICKS, this.#pace);
  }

  #check(health: Health, subject: string): void {
    const { address } = health;
    const sentAt = this.#ticks;
    health.cancelCheck = this.#send(address, readableDomain(subject), (header) => {
      health.cancelCheck = undefined;
      if (header?.leader === undefined) return;
      this.heard(address, header);
      this.#moveSuspects(header.leader, this.#ticks - sentAt);
    });
  }

  #moveSuspects(leader: NodeId, tookTicks: number): void {
    for (const health of this.#health.values()) {
      const { header, quiet, open } = health;
      const isOutdated = header !== undefined && leader !== header.leader && leader !== header.node;
      const silentTicks = SILENT_FACTOR * this.#checkTicks + SLOW_FACTOR * tookTicks;
      const limitTicks = isOutdated ? this.#checkTicks + 1 : silentTicks;
      if (quiet < limitTicks) continue;
      health.quiet = 0;
      for (const { move } of [...open]) move();
    }
  }
}

function isIdle({ open, cancelCheck }: Health): boolean {
  return open.size === 0 && cancelCheck === undefined;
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
