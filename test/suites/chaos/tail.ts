/** Reads the event logs of several processes while they are being written, and merges the events in time order. */
import { closeSync, openSync, readSync } from 'node:fs';
import { join } from 'node:path';
import { now } from './clock.js';

interface OpenLog {
  readonly file: number;
  /** The start of a line that is not complete yet. */
  rest: string;
}

/** Follows a set of event logs. `at` is the time of an event on the shared clock. */
export class Tail<E extends { readonly at: number }> {
  readonly #home: string;
  readonly #files: OpenLog[] = [];
  readonly #buffer = Buffer.alloc(1 << 20);
  #waiting: E[] = [];

  /** `home` is the directory for the event logs. */
  constructor(home: string) {
    this.#home = home;
  }

  /**
   * Creates an empty event log for one start of a process, and returns its path. A killed process may leave half a
   * line, because the kernel writes page by page. Its next start must therefore not append to the same file.
   */
  open(name: string): string {
    const path = join(this.#home, `${name}.${this.#files.length}.jsonl`);
    this.#files.push({ file: openSync(path, 'wx+'), rest: '' });
    return path;
  }

  /**
   * Returns the new events with a time before this call. Later events are held back, because an event that caused them
   * may be in a file that was already read. `all` returns those too, for the last read of a run.
   */
  read(all = false): E[] {
    const before = now();
    for (const open of this.#files) this.#readOne(open);
    this.#waiting.sort((a, b) => a.at - b.at);
    const first = all ? -1 : this.#waiting.findIndex(({ at }) => at > before);
    return this.#waiting.splice(0, first < 0 ? this.#waiting.length : first);
  }

  close(): void {
    for (const { file } of this.#files) closeSync(file);
    this.#files.length = 0;
  }

  #readOne(open: OpenLog): void {
    for (;;) {
      const bytes = readSync(open.file, this.#buffer, 0, this.#buffer.byteLength, null);
      if (bytes === 0) return;
      const lines = (open.rest + this.#buffer.toString('utf8', 0, bytes)).split('\n');
      open.rest = lines.pop() ?? '';
      for (const line of lines) this.#waiting.push(JSON.parse(line) as E);
    }
  }
}
