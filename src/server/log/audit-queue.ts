/** The dependencies of an {@link AuditQueue}. */
export interface AuditQueuePorts<Line> {
  /** Returns the text of a line with its newline. Called just before the line is written, not when it is added. */
  readonly format: (line: Line) => string;
  /** Creates the line that reports `count` dropped lines. */
  readonly dropped: (count: number) => Line;
  /** Starts writing `text`. Calls `done` once, asynchronously, with an error if the text was not written completely. */
  readonly write: (text: string, done: (error: Error | undefined) => void) => void;
  /** Runs `work` after the current turn of the event loop (`setImmediate`). */
  readonly defer: (work: () => void) => void;
}

/** The capacity of the queue: twice the lines that a mass expiry of 50 000 leases produces. */
export const MAX_AUDIT_LINES = 100_000;
/** Detail lines are dropped at this queue length, which leaves room for the lines that report lost leases. */
export const MAX_AUDIT_DETAILS = 50_000;
/** The size limit of one write. Pipe writes up to this size (PIPE_BUF) are atomic, so lines do not interleave. */
const WRITE_BYTES = 4_096;

/**
 * Buffers audit or debug lines on their way to standard error. Lines are added in the middle of a replica step, so they are
 * written later, in small asynchronous batches. If the reader stalls, lines are dropped and counted. A slow reader
 * therefore never blocks the event loop, which could cost a leader its leadership.
 */
export class AuditQueue<Line> {
  readonly #ports: AuditQueuePorts<Line>;
  #waiting: Line[] = [];
  /** The number of lines at the front of `#waiting` that have already been dequeued. */
  #head = 0;
  /** The lines dropped since the last report of dropped lines. */
  #dropped = 0;
  #busy = false;
  #idle: (() => void)[] = [];

  constructor(ports: AuditQueuePorts<Line>) {
    this.#ports = ports;
  }

  /** Queues a line, or drops it if the queue is full. A `detail` line has a lower limit. */
  add(line: Line, detail: boolean): void {
    if (this.#waiting.length - this.#head >= (detail ? MAX_AUDIT_DETAILS : MAX_AUDIT_LINES)) {
      this.#dropped++;
      return;
    }
    this.#waiting.push(line);
    if (this.#busy) return;
    this.#busy = true;
    this.#ports.defer(() => {
      this.#writeSome();
    });
  }

  /** Resolves when every queued line has been written or has failed. */
  idle(): Promise<void> {
    if (!this.#busy) return Promise.resolve();
    return new Promise((resolve) => {
      this.#idle.push(resolve);
    });
  }

  /** Removes all lines that are not being written yet and returns their text. For a process that is about to exit. */
  takeRemaining(): string {
    let text = '';
    for (let line = this.#next(); line !== undefined; line = this.#next()) text += this.#ports.format(line);
    return text;
  }

  #writeSome(): void {
    let text = '';
    let bytes = 0;
    let lines = 0;
    // A line that does not fit stays queued, and the next write formats it again.
    for (let line = this.#peek(); line !== undefined; line = this.#peek()) {
      const more = this.#ports.format(line);
      bytes += Buffer.byteLength(more);
      if (lines > 0 && bytes > WRITE_BYTES) break;
      this.#next();
      text += more;
      lines++;
    }
    if (lines === 0) {
      this.#busy = false;
      for (const resolve of this.#idle.splice(0)) resolve();
      return;
    }
    this.#ports.write(text, (error) => {
      // The loss is reported before the next line. A report now would fail just as this write did.
      if (error !== undefined) this.#dropped += lines;
      this.#writeSome();
    });
  }

  /** Returns the next line to write, or undefined if the queue is empty. */
  #peek(): Line | undefined {
    const line = this.#waiting[this.#head];
    return line !== undefined && this.#dropped > 0 ? this.#ports.dropped(this.#dropped) : line;
  }

  /** Removes and returns the next line to write. */
  #next(): Line | undefined {
    const line = this.#peek();
    if (line === undefined) return undefined;
    if (this.#dropped > 0) {
      this.#dropped = 0;
      return line;
    }
    this.#head++;
    // Compacting only when half of the array is consumed keeps the amortized cost of a dequeue constant.
    if (this.#head * 2 >= this.#waiting.length) {
      this.#waiting = this.#waiting.slice(this.#head);
      this.#head = 0;
    }
    return line;
  }
}
