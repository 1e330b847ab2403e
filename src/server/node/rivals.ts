/** The alarms about members of another incarnation that have taken this node for their peer. */
import type { Log } from '../log/log.js';
import type { Hello, Time } from '../../core/replica/types.js';

/** A replaced node retires at its first contact, so the alarm must last until monitoring has seen it. */
const ALARM_MS = 600_000;
/** Without TLS, anybody can invent a node. */
const MAX_RIVALS = 16;

export class Rivals {
  readonly #log: Log;
  readonly #time: () => Time;
  /** The monotonic time of the last contact, by the alarm's text. */
  readonly #contacts = new Map<string, number>();

  constructor(log: Log, time: () => Time) {
    this.#log = log;
    this.#time = time;
  }

  get alarms(): string[] {
    const { nowMs } = this.#time();
    for (const [text, at] of this.#contacts) if (nowMs - at > ALARM_MS) this.#contacts.delete(text);
    return [...this.#contacts.keys()];
  }

  note({ node, incarnation }: Hello): void {
    const text = `node ${node} of the other incarnation ${incarnation} has contacted this node in the last ${ALARM_MS / 60_000} minutes: disable its service, and check whether it has granted leases (see docs/operations/troubleshooting.md#two-incarnations-run)`;
    const { alarms } = this;
    if (!alarms.includes(text)) {
      if (alarms.length >= MAX_RIVALS) return;
      this.#log.error(text);
    }
    this.#contacts.set(text, this.#time().nowMs);
  }
}
