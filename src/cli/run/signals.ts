/** The signals that `run` receives. */
import type { Terminal } from './terminal.js';
import { Witness } from './witness.js';

/** The signals that are forwarded to the command. Many programs treat SIGUSR1 and SIGUSR2 as "reload". */
export const FORWARDED = ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT', 'SIGUSR1', 'SIGUSR2'] as const;

/** The forwarded signals that ask a program to stop. */
const STOPPING: readonly NodeJS.Signals[] = ['SIGINT', 'SIGTERM', 'SIGQUIT'];

type Handler = (signal: NodeJS.Signals) => void;

/** Routes the signals of this process to the current phase: the wait for the lease, the command, or the release. */
export class Signals {
  /** The last signal that was routed. */
  last: NodeJS.Signals = 'SIGTERM';
  /** Whether a signal has asked this process to stop, even one that was not routed because the command got it too. */
  askedToStop = false;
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
    this.askedToStop ||= STOPPING.includes(signal);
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
