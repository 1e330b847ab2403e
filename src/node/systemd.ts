/** Tells systemd that a service of `Type=notify` has started. */
import { execFile } from 'node:child_process';
import type { Log } from './log.js';

const TIMEOUT_MS = 10_000;

/**
 * Sends `READY=1` if `NOTIFY_SOCKET` is set, and logs a failure. Node.js has no Unix datagram sockets, so the message
 * is sent by `systemd-notify`. The unit therefore needs `NotifyAccess=all`.
 */
export function notifyStarted(log: Log): void {
  if ((process.env['NOTIFY_SOCKET'] ?? '') === '') return;
  execFile('systemd-notify', ['--ready'], { timeout: TIMEOUT_MS }, (error) => {
    if (error === null) return;
    log.error('could not notify systemd of the start: put systemd-notify on the PATH, or give the unit Type=exec', {
      error: error.message,
    });
  });
}
