/** Runs scripts as root on the hosts. The system's ssh brings the user's keys, known hosts and jump hosts. */
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { shellWord } from '../../../base/shell-word.js';
import type { Io } from '../../io.js';

/** ssh exits with this code if it cannot log in, or loses its connection. */
export const NO_CONNECTION = 255;

/** A terminal would corrupt the files that pass through. The time limits keep a dead host from hanging the task. */
const OPTIONS = ['-T', '-o', 'ConnectTimeout=10', '-o', 'ServerAliveInterval=5', '-o', 'ServerAliveCountMax=4'];
/** Runs its argument as root. Without `-n`, sudo would take the files on standard input for a password. */
const AS_ROOT = 'if [ "$(id -u)" = 0 ]; then exec sh -c "$1"; else exec sudo -n sh -c "$1"; fi';
/** Explains a failure. Earlier lines are usually a banner. */
const KEPT_LINES = 3;

export interface Outcome {
  readonly code: number;
  /** The last lines of standard error, without a final full stop. */
  readonly errors: string;
}

/** A running program. The caller must end its standard input, and read its standard output. */
export interface Running {
  readonly child: ChildProcessWithoutNullStreams;
  readonly outcome: Promise<Outcome>;
}

export class Remote {
  readonly #io: Io;
  readonly #user: string | undefined;

  constructor(io: Io, user: string | undefined) {
    this.#io = io;
    this.#user = user;
  }

  /** Starts a script of one line in root's home directory. */
  start(host: string, script: string): Running {
    const login = this.#user === undefined ? [] : ['-l', this.#user];
    // ssh joins its arguments, and the user's shell on the host splits them again.
    const command = ['sh', '-c', AS_ROOT, 'sh', `cd ~root && { ${script}; }`].map(shellWord).join(' ');
    return startProgram('ssh', [...OPTIONS, ...login, '--', host, command], this.#io.folder, this.#io.environment);
  }

  /** Runs a script without input. `onOutput` and `onError` get the lines of the two streams. */
  async run(
    host: string,
    script: string,
    onOutput: (line: string) => void = () => undefined,
    onError?: (line: string) => void,
  ): Promise<Outcome> {
    const { child, outcome } = this.start(host, script);
    child.stdin.end();
    createInterface({ input: child.stdout }).on('line', onOutput);
    if (onError !== undefined) createInterface({ input: child.stderr }).on('line', onError);
    return await outcome;
  }
}

/** Starts a program on this machine. Its outcome never rejects: a missing program has the exit code of a shell. */
export function startProgram(name: string, args: readonly string[], cwd: string, env: Io['environment']): Running {
  const child = spawn(name, args, { cwd, env });
  // The exit code tells why a program stopped reading.
  child.stdin.on('error', () => undefined);
  const lines: string[] = [];
  createInterface({ input: child.stderr }).on('line', (line) => {
    if (line.trim() !== '') lines.push(line.trim());
    if (lines.length > KEPT_LINES) lines.shift();
  });
  const outcome = new Promise<Outcome>((resolve) => {
    child.on('error', (error) => {
      resolve({ code: 127, errors: `${name} cannot be started on this machine (${error.message}): install it` });
    });
    child.on('close', (code, signal) => {
      const errors = lines.join(' ').replace(/\.$/, '') || (signal ?? `exit code ${code ?? 0}`);
      resolve({ code: code ?? NO_CONNECTION, errors });
    });
  });
  return { child, outcome };
}
