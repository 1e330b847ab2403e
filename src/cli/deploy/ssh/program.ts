/** Starts programs on this machine. */
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import type { Io } from '../../io.js';

/** ssh exits with this code if it cannot log in, or loses its connection. */
export const NO_CONNECTION = 255;
/** Explains a failure. Earlier lines are usually a banner. */
const KEPT_LINES = 4;

export interface Outcome {
  readonly code: number;
  /** The last lines of standard error, without a final full stop. */
  readonly errors: string;
}

/** A running program. The caller must end its standard input, and read `output`. */
export interface Running {
  readonly child: ChildProcessWithoutNullStreams;
  /** The standard output. For a script on a host, it lacks whatever the login has printed. */
  readonly output: Readable;
  readonly outcome: Promise<Outcome>;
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
  return { child, output: child.stdout, outcome };
}
