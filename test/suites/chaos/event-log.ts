import { appendFileSync, openSync } from 'node:fs';
import type { Applied, ClientEvent } from './events.js';

/** Appends events to a file synchronously and without fsync. An appended event survives a kill of the process. */
export class EventLog<E extends ClientEvent | Applied> {
  readonly #file: number;

  constructor(path: string) {
    this.#file = openSync(path, 'a');
  }

  append(event: E): void {
    appendFileSync(this.#file, `${JSON.stringify(event)}\n`);
  }
}
