import type { Io } from '../io.js';
import { printable, printableJson } from '../output/printable.js';

const REPEAT_MS = 10_000;

/** The log of `outbox run`, on standard error. */
export class Log {
  readonly #io: Io;
  readonly #json: boolean;
  readonly #last = new Map<string, { at: number; skipped: number }>();

  constructor(io: Io, json: boolean) {
    this.#io = io;
    this.#json = json;
  }

  say(event: string, message: string): void {
    const time = new Date().toISOString();
    this.#io.err(this.#json ? printableJson({ time, event, message }) : `${time} ${event}: ${printable(message)}`);
  }

  /**
   * Writes at most one line of an event in ten seconds, because an outage repeats it for every message. Returns whether
   * it wrote this one.
   */
  sayRarely(event: string, message: string): boolean {
    const last = this.#last.get(event) ?? { at: -Infinity, skipped: 0 };
    if (performance.now() - last.at < REPEAT_MS) {
      last.skipped++;
      return false;
    }
    this.#last.set(event, { at: performance.now(), skipped: 0 });
    this.say(
      event,
      last.skipped === 0
        ? message
        : `${message} (and ${last.skipped} more since the last such line, possibly with other causes)`,
    );
    return true;
  }
}
