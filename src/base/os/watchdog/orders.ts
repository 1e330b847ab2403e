/** What a watchdog and its owner share. */
import type { Scope } from './descendants.js';

/** One line of JSON on the watchdog's standard input. It replaces the previous one. */
export interface Orders {
  /** The processes to stop. Undefined if all have exited. */
  readonly scope: Scope | undefined;
  /** The lease's safe deadline, on the clock of {@link machineMs}. Only a command under a lease has one. */
  readonly deadlineMs?: number;
  readonly stopSignal: NodeJS.Signals;
  /** The delay between `stopSignal` and SIGKILL, in milliseconds. */
  readonly killAfterMs: number;
  /** A temporary folder to delete once the processes are gone. */
  readonly folder?: string | undefined;
  /** The `fencepost` command that releases their lease once the processes are gone. */
  readonly release?: { readonly words: readonly string[]; readonly cwd: string } | undefined;
}

/** A monotonic time in milliseconds that all processes of the machine share. */
export function machineMs(): number {
  return Number(process.hrtime.bigint() / 1_000_000n);
}
