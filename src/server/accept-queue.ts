/**
 * Starts the handshakes of accepted connections, one per turn of the event loop, so that Raft's messages and the renewals
 * of established connections go first. A node that has fallen behind starts the newest first. In the kernel's order, it
 * would serve only connections whose clients have given up and dialled again, and it would never catch up.
 */
import { NODE_ACCEPT_WAIT_MS } from '../base/protocol-times.js';

/** Node.js accepts one connection per turn. While they keep coming, only one in this many turns starts a handshake. */
const ACCEPTS_PER_START = 32;
/** The node has fallen behind once a connection has waited this many milliseconds. */
const BEHIND_MS = 100;

interface Accepted {
  readonly destroyed: boolean;
  destroy(): unknown;
}

/** The connections of one port that wait for their handshake. */
export class AcceptQueue<Socket extends Accepted> {
  readonly #start: (socket: Socket) => void;
  readonly #nowMs: () => number;
  readonly #waiting: { readonly socket: Socket; readonly sinceMs: number }[] = [];
  #acceptedInTurn = false;
  #turnsWithoutStart = 0;

  constructor(start: (socket: Socket) => void, nowMs: () => number) {
    this.#start = start;
    this.#nowMs = nowMs;
  }

  add(socket: Socket): void {
    this.#acceptedInTurn = true;
    this.#waiting.push({ socket, sinceMs: this.#nowMs() });
    if (this.#waiting.length === 1) setImmediate(this.#turn);
  }

  readonly #turn = (): void => {
    this.#turnsWithoutStart++;
    const starts = !this.#acceptedInTurn || this.#turnsWithoutStart >= ACCEPTS_PER_START;
    this.#acceptedInTurn = false;
    if (starts) this.#turnsWithoutStart = 0;
    const oldestWaitedMs = (): number => this.#nowMs() - (this.#waiting[0]?.sinceMs ?? Infinity);
    let next;
    if (starts) {
      const isBehind = oldestWaitedMs() > BEHIND_MS;
      next = isBehind ? this.#waiting.pop() : this.#waiting.shift();
    }
    while (oldestWaitedMs() > NODE_ACCEPT_WAIT_MS) this.#waiting.shift()?.socket.destroy();
    if (this.#waiting.length > 0) setImmediate(this.#turn);
    if (next?.socket.destroyed === false) this.#start(next.socket);
  };
}
