/** Tells a signal for the whole process group from one for this process alone. */
import { type ChildProcessByStdio, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import type { Readable, Writable } from 'node:stream';

/**
 * Prints the name of each signal that arrives, and an empty line for each line of input. A signal interrupts `read`,
 * which then fails as it does at the end of the input.
 */
const SCRIPT = `for name do trap "hit=1; echo SIG$name" "$name"; done
while :; do hit=; if read -r line; then echo; elif [ -z "$hit" ]; then exit; fi; done`;

/** Signals of one kind within this many milliseconds count as one event. A hang-up, for example, sends two. */
const SAME_EVENT_MS = 250;

/** Node does not reveal who sent a signal. An idle shell in the same process group shows whether it got one too. */
export class Witness {
  readonly #child: ChildProcessByStdio<Writable, Readable, null>;
  readonly #seenAtMs = new Map<string, number>();
  readonly #questions: (() => void)[] = [];
  #gone = false;

  constructor(signals: readonly NodeJS.Signals[]) {
    const names = signals.map((signal) => signal.slice('SIG'.length));
    this.#child = spawn('/bin/sh', ['-c', SCRIPT, 'fencepost-run', ...names], {
      stdio: ['pipe', 'pipe', 'ignore'],
      env: {},
    });
    // Without a shell, every signal counts as sent to this process alone, and so is forwarded.
    this.#child.on('error', () => undefined).stdin.on('error', () => undefined);
    this.#child.once('close', (_code, signal) => {
      if (signal !== null) this.#seenAtMs.set(signal, performance.now());
      this.#gone = true;
      for (const answer of this.#questions.splice(0)) answer();
    });
    createInterface({ input: this.#child.stdout }).on('line', (line) => {
      if (line === '') this.#questions.shift()?.();
      else this.#seenAtMs.set(line, performance.now());
    });
  }

  /** Calls `then` unless the whole group got `signal`, which this process has just received. */
  unlessSeen(signal: NodeJS.Signals, then: () => void): void {
    const receivedAtMs = performance.now();
    const answer = (): void => {
      if ((this.#seenAtMs.get(signal) ?? -Infinity) <= receivedAtMs - SAME_EVENT_MS) then();
    };
    if (this.#gone) {
      answer();
      return;
    }
    this.#questions.push(answer);
    // The shell runs its traps before it responds. It cannot respond while it is suspended.
    this.#child.kill('SIGCONT');
    this.#child.stdin.write('\n');
  }

  close(): void {
    this.#child.kill('SIGKILL');
  }
}
