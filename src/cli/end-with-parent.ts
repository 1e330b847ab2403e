/**
 * Preloaded into each node of `fencepost dev`. The IPC channel closes however the parent ends, also by SIGKILL. The node
 * then stops, so that it does not keep its ports and data directory from the next run.
 */

function stop(): void {
  process.kill(process.pid, 'SIGTERM');
}

if (process.connected) process.once('disconnect', stop);
else stop();
// The listener alone must not keep a node alive that has failed to start.
process.channel?.unref();
