/**
 * Preloaded into each node of `fencepost dev`. The IPC channel closes whenever the parent exits, even on SIGKILL. The
 * node then stops, which frees its ports and data directory for the next run.
 */

function stop(): void {
  process.kill(process.pid, 'SIGTERM');
}

if (process.connected) process.once('disconnect', stop);
else stop();
// The listener alone must not keep a node alive that has failed to start.
process.channel?.unref();
