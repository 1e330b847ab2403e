/** Finds out how `run` is attached to a terminal. */
import { closeSync, constants, openSync } from 'node:fs';
import { isatty } from 'node:tty';
import { readProcess } from '../../base/os/watchdog/process-table.js';

/** The relation of this process to a terminal. */
export interface Terminal {
  /** Whether the process has a controlling terminal, and so takes part in job control. */
  readonly controlling: boolean;
  /**
   * Whether no standard stream is a terminal, which `nohup` ensures. Node resets an ignored SIGHUP when it starts, so
   * this is the only trace of `nohup`.
   */
  readonly redirected: boolean;
  /** Whether the command stays in this process group. Its descendants must then be found in `/proc`. */
  readonly sharesGroup: boolean;
}

/** Inspects the standard streams and `/dev/tty`. */
export function readTerminal(): Terminal {
  const controlling = hasControllingTerminal();
  const redirected = ![0, 1, 2].some((fd) => isatty(fd));
  return { controlling, redirected, sharesGroup: controlling && !redirected && readProcess(process.pid) !== undefined };
}

function hasControllingTerminal(): boolean {
  try {
    closeSync(openSync('/dev/tty', constants.O_RDONLY | constants.O_NONBLOCK));
    return true;
  } catch {
    return false;
  }
}
