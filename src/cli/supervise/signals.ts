/** The signals that `run` receives. */
import { type ChildProcessByStdio, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import type { Readable, Writable } from 'node:stream';
import type { Terminal } from './terminal.js';

/** The signals that are forwarded to the command. Many programs treat SIGUSR1 and SIGUSR2 as "reload". */
export const FORWARDED = ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT', 'SIGUSR1', 'SIGUSR2'] as const;

/** The forwarded signals that ask a program to stop. */
const STOPPING: readonly NodeJS.Signals[] = ['SIGINT', 'SIGTERM', 'SIGQUIT'];

/** The signals by which this process may end. SIGQUIT would dump its core, and SIGUSR1 belongs to Node's debugger. */
const FATAL: readonly NodeJS.Signals[] = ['SIGINT', 'SIGTERM', 'SIGHUP'];

/** Whether `signal` asks a program to reload. Under a terminal, SIGHUP is a hang-up. */
export function asksToReload(signal: NodeJS.Signals, { controlling }: Terminal): boolean {
  return !STOPPING.includes(signal) && !(signal === 'SIGHUP' && controlling);
}

type Handler = (signal: NodeJS.Signals) => void;

/** Routes the signals of this process to the current phase: the wait for the lease, the command, or the release. */
export class Signals {
  /** The last signal that was routed. */
  last: NodeJS.Signals = 'SIGTERM';
  /** Whether more than one signal has arrived. */
  repeated = false;
  /** Includes the signals that were not routed, because the command got them too. */
  readonly #received = new Set<NodeJS.Signals>();
  readonly #terminal: Terminal;
  readonly #witness = new Witness(FORWARDED);
  #interrupt: Handler | undefined;
  /** Set while the command runs. */
  #send: Handler | undefined;

  constructor(terminal: Terminal) {
    this.#terminal = terminal;
    for (const signal of FORWARDED) process.on(signal, this.#listener);
    // In a shared group, Ctrl-Z suspends this process and the command without any help.
    if (!terminal.sharesGroup) process.on('SIGTSTP', this.#suspend);
  }

  /** Whether a signal has asked this process to stop. */
  get askedToStop(): boolean {
    return STOPPING.some((signal) => this.#received.has(signal));
  }

  /**
   * Makes this process die of `signal` after its clean-up, if it has received that signal. Bash leaves a loop or a script
   * at Ctrl-C only if its child died of SIGINT. The exit code applies where the signal has no effect, as for process 1.
   */
  raiseAtExit(signal: NodeJS.Signals): void {
    // On Windows, a process that signals itself exits with 1.
    if (!FATAL.includes(signal) || process.platform === 'win32') return;
    process.once('exit', () => {
      if (!this.#received.has(signal)) return;
      // Node makes an inherited pipe non-blocking, and undoes that only at a normal exit.
      for (const stream of [process.stdout, process.stderr])
        (stream as { _handle?: { setBlocking?(on: boolean): void } })._handle?.setBlocking?.(true);
      process.kill(process.pid, signal);
    });
  }

  /** Forwards signals to the command from now on, unless it has received them itself. */
  forward(send: Handler): void {
    this.#send = send;
  }

  /** Stops forwarding, and passes signals to `handler` from now on. */
  interrupt(handler: Handler): void {
    this.#send = undefined;
    this.#interrupt = handler;
  }

  close(): void {
    for (const signal of FORWARDED) process.off(signal, this.#listener);
    process.off('SIGTSTP', this.#suspend);
    this.#witness.close();
  }

  readonly #listener = (signal: NodeJS.Signals): void => {
    this.repeated = this.#received.size > 0;
    this.#received.add(signal);
    const { sharesGroup, redirected } = this.#terminal;
    // A signal for the group, such as Ctrl-C, has reached a command in that group. A second one often means "abort".
    const mayBeDelivered = sharesGroup && this.#send !== undefined;
    // A hang-up goes to the group, whereas a request to reload goes to this process.
    const mayBeHangUp = redirected && signal === 'SIGHUP';
    const route = (): void => {
      this.last = signal;
      (this.#send ?? this.#interrupt)?.(signal);
    };
    if (mayBeDelivered || mayBeHangUp) this.#witness.unlessSeen(signal, route);
    else route();
  };

  /** Suspends a command in another session together with this process. Without a terminal, SIGTSTP is ignored. */
  readonly #suspend = (): void => {
    if (!this.#terminal.controlling) return;
    // The kernel discards SIGTSTP for a process group whose parent is in another session.
    this.#send?.('SIGSTOP');
    process.off('SIGTSTP', this.#suspend);
    // This call returns when the job is continued.
    process.kill(process.pid, 'SIGTSTP');
    process.on('SIGTSTP', this.#suspend);
    this.#send?.('SIGCONT');
  };
}

/**
 * Prints the name of each signal that arrives, and an empty line for each line of input. A signal interrupts `read`,
 * which then fails as it does at the end of the input.
 */
const SCRIPT = `for name do trap "hit=1; echo SIG$name" "$name"; done
while :; do hit=; if read -r line; then echo; elif [ -z "$hit" ]; then exit; fi; done`;

/** Signals of one kind within this many milliseconds count as one event. A hang-up, for example, sends two. */
const SAME_EVENT_MS = 250;

/**
 * Tells a signal for the whole process group from one for this process alone. Node does not reveal who sent a signal. An
 * idle shell in the same process group shows whether it got one too.
 */
class Witness {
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
