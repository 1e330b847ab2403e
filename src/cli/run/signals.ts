/** The signals that `run` receives. */
import type { Terminal } from './terminal.js';
import { Witness } from './witness.js';

/** The signals that are forwarded to the command. Many programs treat SIGUSR1 and SIGUSR2 as "reload". */
export const FORWARDED = ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT', 'SIGUSR1', 'SIGUSR2'] as const;

/** The forwarded signals that ask a program to stop. */
const STOPPING: readonly NodeJS.Signals[] = ['SIGINT', 'SIGTERM', 'SIGQUIT'];

/** The signals by which this process may end. SIGQUIT would dump its core, and SIGUSR1 belongs to Node's debugger. */
const FATAL: readonly NodeJS.Signals[] = ['SIGINT', 'SIGTERM', 'SIGHUP'];

type Handler = (signal: NodeJS.Signals) => void;

/** Routes the signals of this process to the current phase: the wait for the lease, the command, or the release. */
export class Signals {
  /** The last signal that was routed. */
  last: NodeJS.Signals = 'SIGTERM';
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
