/** What `run` and its watchdog share. */
import type { Scope } from './members.js';

/** One line of JSON on the watchdog's standard input. It replaces the previous one. */
export interface Orders {
  /** The processes to stop. Undefined if all have exited. */
  readonly scope: Scope | undefined;
  /** The lease's safe deadline, on the clock of {@link machineMs}. The processes of a drill have none. */
  readonly deadlineMs?: number;
  readonly stopSignal: NodeJS.Signals;
  /** The delay between `stopSignal` and SIGKILL, in milliseconds. */
  readonly killAfterMs: number;
}

/** A monotonic time in milliseconds that all processes of the machine share. */
export function machineMs(): number {
  return Number(process.hrtime.bigint() / 1_000_000n);
}
